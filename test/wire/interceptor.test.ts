import { beforeEach, expect, test } from 'vitest';
import { type Bytes, bytesOf, keyOf, RequestError, Status } from '../../src/base/index.ts';
import {
  type CallContext,
  type DuplexStream,
  handlerOf,
  type Interceptor,
  intercept,
  type Method,
  type SendStream,
  whenReady,
} from '../../src/wire/index.ts';

const context: CallContext = {
  method: '/test/Method',
  metadata: new Map(),
  peer: '',
  commonName: undefined,
  cancelled: false,
  onCancelled: () => undefined,
  onEnded: () => undefined,
};

let log: string[];
let clientSends: (message: Bytes) => void;
beforeEach(() => {
  log = [];
});

const client: DuplexStream = {
  write: (message) => log.push(`client got ${keyOf(message as Bytes)}`) > 0,
  onWritable: () => undefined,
  end: () => undefined,
  fail: () => undefined,
  onMessage: (listener) => {
    clientSends = listener;
  },
  onHalfClose: () => undefined,
  pause: () => undefined,
  resume: () => undefined,
};

const audited = (stream: SendStream): SendStream => ({
  write: (message) => log.push(`sent ${keyOf(message as Bytes)}`) > 0 && stream.write(message),
  onWritable: (listener) => stream.onWritable(listener),
  end: (status) => {
    log.push(`status ${status?.code ?? Status.ok}`);
    stream.end(status);
  },
});

const audit: Interceptor = (next) => async (call) => {
  if (call.request !== undefined) log.push(`request ${keyOf(call.request)}`);
  try {
    const response = await next(call.kind === 'serverStream' ? { ...call, stream: audited(call.stream) } : call);
    if (response !== undefined) log.push(`response ${keyOf(response as Bytes)}`);
    return response;
  } catch (error) {
    log.push(`error ${(error as RequestError).code}`);
    throw error;
  }
};

const echo: Method = { kind: 'unary', handler: (request) => request };
const callUnary = (method: Method): unknown =>
  handlerOf(method)({ context, kind: 'unary', request: bytesOf('a'), stream: undefined });

test('the first interceptor is the outermost, and a synchronous response stays synchronous', () => {
  const named =
    (label: string): Interceptor =>
    (next, { name, kind }) =>
    (call) => {
      log.push(`${label} ${name} ${kind}`);
      return next(call);
    };
  expect(callUnary(intercept('/m', echo, named('outer'), named('inner')))).toEqual(bytesOf('a'));
  expect(log).toEqual(['outer /m unary', 'inner /m unary']);
});

test('an interceptor sees the request, and the response or the error of an inner one', async () => {
  const reject: Interceptor = () => () => {
    throw new RequestError('noLeader');
  };
  await callUnary(intercept('/m', echo, audit));
  await expect(callUnary(intercept('/m', echo, audit, reject))).rejects.toMatchObject({ code: 'noLeader' });
  expect(log).toEqual(['request a', 'response a', 'request a', 'error noLeader']);
});

test('an interceptor sees the messages and the status of a stream', async () => {
  const method: Method = {
    kind: 'serverStream',
    handler(request, stream) {
      stream.write(request);
      stream.end();
    },
  };
  const handle = handlerOf(intercept('/m', method, audit));
  await handle({ context, kind: 'serverStream', request: bytesOf('a'), stream: client });
  expect(log).toEqual(['request a', 'sent a', 'client got a', 'status 0']);
});

test('messages that arrive while an interceptor waits reach the handler afterwards', async () => {
  const method: Method = { kind: 'duplex', handler: (stream) => stream.onMessage((bytes) => stream.write(bytes)) };
  const waiting: Interceptor = (next) => (call) => whenReady(Promise.resolve(), call, next);
  const handle = handlerOf(intercept('/m', method, waiting));
  const handled = handle({ context, kind: 'duplex', request: undefined, stream: client });
  clientSends(bytesOf('a'));
  expect(log).toEqual([]);
  await handled;
  clientSends(bytesOf('b'));
  expect(log).toEqual(['client got a', 'client got b']);
});
