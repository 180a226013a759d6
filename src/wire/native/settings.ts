/** SETTINGS frames: ours, and those of the other end. */

import {
  ConnectionError,
  Http2Code,
  readUint32,
  SettingId,
  WINDOW_BYTES_INITIAL,
  WINDOW_BYTES_MAX,
  writeUint32,
} from './frame.ts';
import { TABLE_BYTES_MAX } from './header-table.ts';
import { HEADER_LIST_BYTES_MAX, STREAM_WINDOW_BYTES, STREAMS_MAX } from './limits.ts';

const SETTING_BYTES = 6;

/** The payload of SETTINGS to a client. */
export function ownSettings(streamsMax: number): Buffer {
  return settingsPayload([
    [SettingId.streamsMax, Math.min(streamsMax, STREAMS_MAX)],
    [SettingId.initialWindowSize, STREAM_WINDOW_BYTES],
    [SettingId.headerListBytesMax, HEADER_LIST_BYTES_MAX],
  ]);
}

/** The payload of SETTINGS to a server. */
export function clientSettings(): Buffer {
  return settingsPayload([
    [SettingId.enablePush, 0],
    [SettingId.initialWindowSize, STREAM_WINDOW_BYTES],
    [SettingId.headerListBytesMax, HEADER_LIST_BYTES_MAX],
  ]);
}

function settingsPayload(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.alloc(settings.length * SETTING_BYTES);
  settings.forEach(([id, value], index) => {
    payload[index * SETTING_BYTES + 1] = id;
    writeUint32(payload, index * SETTING_BYTES + 2, value);
  });
  return payload;
}

/** What the other end's SETTINGS require of us. */
export interface PeerSettings {
  /** The window of its streams. */
  readonly streamWindow: number;
  /** The most streams that we may have open at a time. */
  readonly streamsMax: number;
  /** It has once allowed less than HPACK's default table, so we must announce that header blocks use none. */
  readonly wantsTableSize: boolean;
}

export const INITIAL_SETTINGS: PeerSettings = {
  streamWindow: WINDOW_BYTES_INITIAL,
  streamsMax: Infinity,
  wantsTableSize: false,
};

/**
 * What these SETTINGS change. Nothing else in them matters here: frames are never larger than every client accepts, and
 * nothing is pushed. Throws ConnectionError.
 */
export function settingsAfter(payload: Buffer, before: PeerSettings): PeerSettings {
  if (payload.length % SETTING_BYTES !== 0) throw new ConnectionError(Http2Code.frameSizeError, 'SETTINGS cut off');
  let { streamWindow, streamsMax, wantsTableSize } = before;
  for (let at = 0; at < payload.length; at += SETTING_BYTES) {
    const id = payload.readUInt16BE(at);
    const value = readUint32(payload, at + 2);
    if (id === SettingId.enablePush && value > 1)
      throw new ConnectionError(Http2Code.protocolError, 'ENABLE_PUSH is 0 or 1');
    if (id === SettingId.frameBytesMax && (value < 2 ** 14 || value >= 2 ** 24)) {
      throw new ConnectionError(Http2Code.protocolError, `MAX_FRAME_SIZE of ${value}`);
    }
    if (id === SettingId.headerTableSize && value < TABLE_BYTES_MAX) wantsTableSize = true;
    if (id === SettingId.streamsMax) streamsMax = value;
    if (id !== SettingId.initialWindowSize) continue;
    if (value > WINDOW_BYTES_MAX) throw new ConnectionError(Http2Code.flowControlError, `a window of ${value}`);
    streamWindow = value;
  }
  return { streamWindow, streamsMax, wantsTableSize };
}

/** What is added to the window of the connection at the beginning. */
export const windowAdded = (windowBytes: number): number => windowBytes - WINDOW_BYTES_INITIAL;
