/**
 * Calls the member that serves the page. The token of a logged-in visitor is kept in memory only: a reload forgets it,
 * and no other page can read it.
 */

import { type Signal, signal } from '@preact/signals';

/** The user of the token. */
export const user: Signal<string> = signal('');

/** Somebody must log in before anything is shown. */
export const needsLogIn: Signal<boolean> = signal(false);

let token = '';

/** The gRPC status codes that the page handles. */
export const PERMISSION_DENIED = 7;
const UNAUTHENTICATED = 16;

export class ApiError extends Error {
  override readonly name = 'ApiError';
  /** 0: the member has not responded. */
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

const NO_RESPONSE = 'This member does not respond.';

export async function call<T>(path: string, fields: object = {}, signal?: AbortSignal): Promise<T> {
  const response = await send(path, fields, signal);
  const text = await response.text();
  if (response.ok) return JSON.parse(text) as T;
  throw errorOf(response, text);
}

/** Yields the responses of a streaming call. Ends when the member ends it or `signal` is aborted. */
export async function* callStream<T>(path: string, fields: object, signal: AbortSignal): AsyncGenerator<T, void> {
  const response = await send(path, fields, signal);
  if (!response.ok || response.body === null) throw errorOf(response, await response.text());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    // A lost connection ends the stream. The caller reports an end that it has not caused.
    const { done, value } = await reader.read().catch(() => ({ done: true, value: undefined }));
    if (done || value === undefined) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { result, error } = JSON.parse(line) as { result?: T; error?: { code: number; message: string } };
      if (error !== undefined) throw new ApiError(error.code, error.message);
      if (result !== undefined) yield result;
    }
  }
}

async function send(path: string, fields: object, signal?: AbortSignal): Promise<Response> {
  const headers: Record<string, string> = { 'Content-Type': 'application/json' };
  if (token !== '') headers['Authorization'] = token;
  try {
    return await fetch(`api/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(fields),
      // A client certificate is a credential, too.
      credentials: 'same-origin',
      ...(signal === undefined ? {} : { signal }),
    });
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') throw error;
    throw new ApiError(0, NO_RESPONSE);
  }
}

function errorOf(response: Response, text: string): ApiError {
  let error = new ApiError(response.status, text.trim() || response.statusText);
  if (response.headers.get('content-type')?.startsWith('application/json') === true) {
    const { code, message } = JSON.parse(text) as { code: number; message: string };
    error = new ApiError(code, message.replace(/^etcdserver: /, ''));
  }
  if (error.code === UNAUTHENTICATED || wantsNewToken(error.message)) needsLogIn.value = true;
  return error;
}

/** Whether a rejection says that the call had no token, or one that is of no use any more. */
export function wantsNewToken(reason: string): boolean {
  // A change of users or roles outdates a JWT for good. With a simple token only the call in flight fails.
  if (reason.endsWith('revision of auth store is old')) return token.split('.').length === 3;
  return reason.endsWith('user name is empty') || reason.endsWith('invalid auth token');
}

/** Throws ApiError if name or password are wrong. */
export async function logIn(name: string, password: string): Promise<void> {
  const response = await call<{ token: string }>('v3/auth/authenticate', { name, password });
  token = response.token;
  user.value = name;
  needsLogIn.value = false;
}

export function logOut(): void {
  token = '';
  user.value = '';
  needsLogIn.value = true;
}

/** The text of an error for visitors. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof ApiError && error.code === PERMISSION_DENIED) return 'Your user may not do this.';
  return error.message.charAt(0).toUpperCase() + error.message.slice(1);
}
