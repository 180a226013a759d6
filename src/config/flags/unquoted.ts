/**
 * Values as people paste them. Docker and others read files of variables literally, and manifests pass arguments so:
 * quotes around a value, and the CR of a Windows line end, become part of it. Word processors turn quotes into others.
 */

const QUOTED = /^(?:(["']).*\1|[“”„«].*[“”»]|[‘’‚].*[‘’])$/s;

/** `given` without the quotes around it. No flag's value begins and ends with quotes. */
export function unquoted(given: string): string {
  const text = given.trim();
  return text.length > 1 && QUOTED.test(text) ? text.slice(1, -1) : text;
}
