/** Prints figures of a saved snapshot, in the formats of `etcdutl snapshot status`. */

import { SERVER_VERSION } from '../../base/index.ts';
import { type SnapshotFile, summarizeEtcd, summarizePeerSnapshot, withSnapshotFile } from '../../snapshot/index.ts';
import { sizeText } from '../text.ts';
import { replicaCopy } from './replica-copy.ts';

type StatusFormat = 'simple' | 'table' | 'json' | 'fields';

/** Rejects if the file cannot be read, is corrupt, or has changed since it was saved. */
export async function snapshotStatus(path: string, format: StatusFormat): Promise<string> {
  return withSnapshotFile(path, replicaCopy, async (file) => {
    // etcd's own database has no hash.
    if (file.hasHash) await file.checkHash();
    return formatted(await statusOf(file), format);
  });
}

interface SnapshotStatus {
  readonly hash: number;
  readonly revision: number;
  readonly totalKey: number;
  readonly totalSize: number;
  readonly version: string;
}

async function statusOf(file: SnapshotFile): Promise<SnapshotStatus> {
  if (file.format === 'etcd') {
    const { revision, keys, crc, version } = summarizeEtcd(file.database());
    return { hash: crc, revision, totalKey: keys, totalSize: file.bytes, version };
  }
  const { revision, records, crc } = await summarizePeerSnapshot(file.chunks());
  return { hash: crc, revision, totalKey: records, totalSize: file.bytes, version: SERVER_VERSION };
}

function formatted(status: SnapshotStatus, format: StatusFormat): string {
  const { hash, revision, totalKey, totalSize, version } = status;
  switch (format) {
    case 'simple':
      return `${hash.toString(16)}, ${revision}, ${totalKey}, ${sizeText(totalSize)}, ${version}\n`;
    case 'json':
      return `${JSON.stringify(status)}\n`;
    case 'fields':
      return `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKey}\n"Size" : ${totalSize}\n"Version" : "${version}"\n`;
    case 'table':
      return boxed(
        ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'STORAGE VERSION'],
        [hash.toString(16), String(revision), String(totalKey), sizeText(totalSize), version],
      );
    default:
      return format satisfies never;
  }
}

function boxed(head: readonly string[], row: readonly string[]): string {
  const widths = head.map((title, i) => Math.max(title.length, row[i]?.length ?? 0));
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+`;
  const centred = (text: string, width: number): string => {
    const left = Math.floor((width - text.length) / 2);
    return ' '.repeat(left) + text + ' '.repeat(width - text.length - left);
  };
  const titles = `|${head.map((title, i) => ` ${centred(title, widths[i] ?? 0)} `).join('|')}|`;
  const cells = `|${row.map((text, i) => ` ${text.padStart(widths[i] ?? 0)} `).join('|')}|`;
  return [rule, titles, rule, cells, rule, ''].join('\n');
}
