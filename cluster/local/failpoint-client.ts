/**
 * Sets the failpoints of one member over gofail's HTTP interface (docs/failpoints.md). Every server built with gofail
 * has it.
 */

/** A live member responds within this time, unless a failpoint holds it up. */
const RESPONSE_WITHIN_MS = 5_000;

export class FailpointClient {
  readonly #url: string;

  /** `address` is the member's GOFAIL_HTTP. */
  constructor(address: string) {
    this.#url = `http://${address}`;
  }

  /** Rejects if the member does not respond, or does not know the failpoint or the terms. */
  async arm(name: string, terms: string): Promise<void> {
    await this.#send('PUT', name, terms);
  }

  async disarm(name: string): Promise<void> {
    await this.#send('DELETE', name);
  }

  /** Turns off all failpoints. */
  async disarmAll(): Promise<void> {
    const armed = (await this.#send('GET', '')).split('\n').filter((line) => /=./.test(line));
    for (const line of armed) await this.disarm(line.slice(0, line.indexOf('=')));
  }

  /** How often the failpoint was carried out since it was set. */
  async count(name: string): Promise<number> {
    return Number(await this.#send('GET', `${name}/count`));
  }

  async #send(method: string, path: string, body?: string): Promise<string> {
    const signal = AbortSignal.timeout(RESPONSE_WITHIN_MS);
    const response = await fetch(`${this.#url}/${path}`, { method, signal, ...(body === undefined ? {} : { body }) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${this.#url}/${path}: ${response.status} ${text.trim()}`);
    return text;
  }
}
