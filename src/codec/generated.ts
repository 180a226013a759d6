/**
 * Encodes and decodes with the generated classes, for messages that are not worth code of their own. Ids are bigints;
 * malformed bytes throw ProtocolError.
 */

import { type Bytes, messageOf } from '../base/index.ts';
import { ProtocolError } from './proto-reader.ts';

/** What all generated classes have. */
interface MessageClass<T> {
  decode(bytes: Bytes): T;
  fromObject(fields: Readonly<Record<string, unknown>>): T;
  encode(message: T): { finish(): Bytes };
}

/** Fields that are missing or undefined are left out. Integers of 64 bits may be numbers or bigints. */
export function encodeMessage<T>(messageClass: MessageClass<T>, fields: Readonly<Record<string, unknown>>): Bytes {
  return messageClass.encode(messageClass.fromObject(fields)).finish();
}

/** Throws ProtocolError if the bytes cannot be decoded. */
export function decodeMessage<T>(messageClass: Pick<MessageClass<T>, 'decode'>, bytes: Bytes): T {
  try {
    return messageClass.decode(bytes);
  } catch (cause) {
    throw new ProtocolError(messageOf(cause), { cause });
  }
}

/** A 64-bit id from a generated class: a number, or an object that prints as decimal digits. Missing: 0n. */
export function uint64Of(value: { toString(): string } | null | undefined): bigint {
  return BigInt.asUintN(64, BigInt((value ?? 0).toString()));
}

/** An int64 from a generated class. Missing: 0n. */
export function int64Of(value: { toString(): string } | null | undefined): bigint {
  return BigInt((value ?? 0).toString());
}

/** An integer from a generated class, rounded above 2^53. Missing: 0. */
export function numberOf(value: { toString(): string } | null | undefined): number {
  return Number(value ?? 0);
}
