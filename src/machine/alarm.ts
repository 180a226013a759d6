/**
 * Alarms: problems of single members that all members know, so that all reject the same requests.
 *
 * NOSPACE: a member's store has reached its quota. Until it is disarmed, requests that add data are rejected. CORRUPT:
 * the stores of members differ. Until it is disarmed, keys and their leases cannot be changed.
 */

import { assert, type Bytes, RequestError } from '../base/index.ts';

export type AlarmType = 'nospace' | 'corrupt';

export interface Alarm {
  readonly memberId: bigint;
  readonly type: AlarmType;
}

/**
 * The number of alarms. Clients may raise alarms for members that do not exist; beyond the limit these are rejected.
 * Alarms of existing members always fit.
 */
export const ALARMS_MAX = 1024;

const RECORD_BYTES = 9;

export class Alarms {
  #alarms: readonly Alarm[] = [];

  /** All alarms, or those of one type. */
  list(type?: AlarmType): readonly Alarm[] {
    return type === undefined ? this.#alarms : this.#alarms.filter((alarm) => alarm.type === type);
  }

  has(type: AlarmType): boolean {
    return this.#alarms.length > 0 && this.#alarms.some((alarm) => alarm.type === type);
  }

  /** Returns whether the alarm is new. `isOfMember` says that the member exists. Throws RequestError tooManyAlarms. */
  activate(alarm: Alarm, isOfMember: boolean): boolean {
    if (this.#find(alarm) !== undefined) return false;
    if (!isOfMember && this.#alarms.length >= ALARMS_MAX) throw new RequestError('tooManyAlarms');
    this.#alarms = [...this.#alarms, alarm];
    return true;
  }

  /** Returns whether the alarm was on. */
  deactivate(alarm: Alarm): boolean {
    const found = this.#find(alarm);
    if (found === undefined) return false;
    this.#alarms = this.#alarms.filter((other) => other !== found);
    return true;
  }

  #find(alarm: Alarm): Alarm | undefined {
    return this.#alarms.find((other) => other.memberId === alarm.memberId && other.type === alarm.type);
  }

  /**
   * For the machine's state on disk: a record an alarm, 8 bytes of member id (big endian) and one of type (etcd's
   * number).
   */
  encode(): Bytes {
    const bytes = new Uint8Array(this.#alarms.length * RECORD_BYTES);
    const view = new DataView(bytes.buffer);
    this.#alarms.forEach((alarm, i) => {
      view.setBigUint64(i * RECORD_BYTES, alarm.memberId);
      view.setUint8(i * RECORD_BYTES + 8, alarm.type === 'nospace' ? 1 : 2);
    });
    return bytes;
  }

  static decode(bytes: Bytes): Alarms {
    assert(bytes.length % RECORD_BYTES === 0, `alarms of ${bytes.length} bytes`);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const found: Alarm[] = [];
    for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
      const type = view.getUint8(at + 8);
      assert(type === 1 || type === 2, `an alarm of type ${type}`);
      found.push({ memberId: view.getBigUint64(at), type: type === 1 ? 'nospace' : 'corrupt' });
    }
    const alarms = new Alarms();
    alarms.#alarms = found;
    return alarms;
  }
}
