/**
 * A call of the console's own API: JSON in, JSON out, as the user of its token. Errors look like those of the JSON
 * gateway.
 */

import { type Clock, RequestError } from '../../../base/index.ts';
import { nextTick } from '../../../scheduler/index.ts';
import {
  type CallContext,
  type ExchangeHandler,
  type HttpExchange,
  reportedStatusOf,
  uncancelled,
} from '../../../wire/index.ts';
import type { Callers } from '../../auth/callers.ts';
import { errorBody, httpStatusOf } from '../gateway/json-response.ts';
import { respond } from './response.ts';

const REQUEST_BYTES_MAX: number = 64 * 1024;

export type JsonFields = Readonly<Record<string, unknown>>;

/** Resolves to any JSON value, or rejects with a RequestError. */
export type JsonHandler = (fields: JsonFields, call: CallContext) => unknown;

export interface JsonCallOptions {
  readonly callers: Pick<Callers, 'identify'>;
  readonly clock: Clock;
  readonly onError: (path: string, error: unknown) => void;
}

export function jsonCall({ callers, clock, onError }: JsonCallOptions, handler: JsonHandler): ExchangeHandler {
  /**
   * Reads, handles and sends in separate event-loop iterations: the first call takes over 10 ms, because its code is
   * not compiled yet.
   */
  const serve = async (exchange: HttpExchange): Promise<string> => {
    const metadata = new Map(
      [...exchange.headers].filter(([name]) => name === 'authorization' || name === 'user-agent'),
    );
    // It gets its response at once, so its end is not reported.
    const call = uncancelled({ method: exchange.path, metadata, peer: exchange.peer, commonName: undefined });
    const fields = await fieldsOf(exchange);
    await callers.identify(call, false);
    await nextTick(clock);
    const text = JSON.stringify(await handler(fields, call));
    await nextTick(clock);
    return text;
  };
  return (exchange) => {
    serve(exchange).then(
      (text) => respond(exchange, 200, JSON_TYPE, text),
      (error: unknown) => {
        const status = reportedStatusOf(error, exchange.path, onError);
        respond(exchange, httpStatusOf(status), JSON_TYPE, errorBody(status));
      },
    );
  };
}

const JSON_TYPE = { 'Content-Type': 'application/json' };

async function fieldsOf(exchange: HttpExchange): Promise<JsonFields> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of exchange.body) {
    bytes += chunk.length;
    if (bytes > REQUEST_BYTES_MAX) throw new RequestError('requestTooLarge');
    chunks.push(chunk);
  }
  return fieldsIn(Buffer.concat(chunks).toString('utf8'));
}

/** A text that is not an object has no fields. */
export function fieldsIn(text: string): JsonFields {
  try {
    const value: unknown = JSON.parse(text || '{}');
    return typeof value === 'object' && value !== null ? (value as JsonFields) : {};
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}
