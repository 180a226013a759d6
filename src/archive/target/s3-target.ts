/**
 * An archive below a prefix of an S3 bucket. It uses PutObject, GetObject, DeleteObject and ListObjectsV2 only, which
 * every compatible server has. aws4fetch signs the requests; it has no credential chain and sends nothing itself.
 */

import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsV4Signer } from 'aws4fetch';
import { type Bytes, EMPTY_BYTES, messageOf } from '../../base/index.ts';
import { type AwsSources, awsCredentials, type BucketAddress, bucketAddress } from './aws-settings.ts';
import type { Listed, Target } from './target.ts';

/** The deadline of one request. A file of the usual maximum of 4 MiB needs 70 kB per second. */
const REQUEST_MS_MAX = 60_000;
/** The pauses before a request is repeated after a network error, a 5xx or a 429. */
const RETRY_PAUSES_MS = [100, 400, 1600];

interface Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** The encoded key, or a query for the bucket. */
  readonly path: string;
  readonly body?: Bytes;
}

interface Response {
  readonly status: number;
  readonly body: Buffer;
}

export class S3Target implements Target {
  readonly location: string;
  readonly #sources: AwsSources;
  readonly #address: BucketAddress;
  /** Empty, or ends with '/'. */
  readonly #prefix: string;
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  /** `location` is s3://bucket/prefix. Throws if it is invalid, or if there are no credentials. */
  constructor(location: string, sources: AwsSources) {
    const [bucket = '', ...parts] = location.slice('s3://'.length).split('/');
    if (!/^[a-z0-9][\w.-]*$/i.test(bucket) || parts.some((part) => part === '.' || part === '..')) {
      throw new Error(`${JSON.stringify(location)} is not of the form s3://bucket/prefix`);
    }
    this.location = location;
    this.#sources = sources;
    this.#address = bucketAddress(bucket, sources);
    this.#prefix = parts.map((part) => part && `${part}/`).join('');
    awsCredentials(sources);
  }

  async put(name: string, body: Bytes): Promise<void> {
    this.#expectSuccess(`writing ${name}`, await this.#send({ method: 'PUT', path: this.#pathOf(name), body }));
  }

  async get(name: string): Promise<Bytes | undefined> {
    const response = await this.#send({ method: 'GET', path: this.#pathOf(name) });
    return isMissing(response) ? undefined : this.#expectSuccess(`reading ${name}`, response);
  }

  async remove(name: string): Promise<void> {
    const response = await this.#send({ method: 'DELETE', path: this.#pathOf(name) });
    if (!isMissing(response)) this.#expectSuccess(`deleting ${name}`, response);
  }

  async *list(): AsyncIterable<Listed> {
    let token: string | undefined;
    do {
      const next = token === undefined ? '' : `continuation-token=${encoded(token)}&`;
      const path = `?${next}list-type=2&prefix=${encoded(this.#prefix)}`;
      const page = this.#expectSuccess('listing', await this.#send({ method: 'GET', path })).toString();
      if (!page.includes('<ListBucketResult')) throw new Error(`${this.#address.url} does not respond like S3`);
      for (const [entry] of page.matchAll(/<Contents>.*?<\/Contents>/gs)) {
        const name = (element(entry, 'Key') ?? '').slice(this.#prefix.length);
        // Web consoles create an empty object for each folder.
        if (name !== '' && !name.endsWith('/')) yield { name, bytes: Number(element(entry, 'Size')) };
      }
      token = element(page, 'IsTruncated') === 'true' ? element(page, 'NextContinuationToken') : undefined;
    } while (token !== undefined);
  }

  #pathOf(name: string): string {
    return (this.#prefix + name).split('/').map(encoded).join('/');
  }

  #expectSuccess(action: string, { status, body }: Response): Buffer {
    if (status >= 200 && status < 300) return body;
    const text = body.toString();
    const region = element(text, 'Region');
    const details = [element(text, 'Code'), element(text, 'Message')].filter((part) => part !== undefined).join(': ');
    const hint = status === 301 || region !== undefined ? `. Set AWS_REGION to ${region ?? "the bucket's region"}` : '';
    throw new Error(`${this.location}: ${action} failed with HTTP ${status} ${details}`.trim() + hint);
  }

  async #send(request: Request): Promise<Response> {
    for (let attempt = 0; ; attempt++) {
      const pauseMs = RETRY_PAUSES_MS[attempt];
      const headers = await this.#sign(request);
      try {
        const response = await this.#sendOnce(request, headers);
        if (pauseMs === undefined || (response.status < 500 && response.status !== 429)) return response;
      } catch (error) {
        // fetch only says "fetch failed"; the reason is in the cause.
        const reason = messageOf((error instanceof Error ? error.cause : undefined) ?? error);
        if (pauseMs === undefined) throw new Error(`${this.#address.url} is unreachable: ${reason}`, { cause: error });
      }
      await sleep(pauseMs);
    }
  }

  /** Reads the credentials each time, so that a file with temporary ones can be renewed. */
  async #sign({ method, path, body = EMPTY_BYTES }: Request): Promise<Headers> {
    const { sessionToken, ...keys } = awsCredentials(this.#sources);
    // One key is derived per day and secret.
    if (this.#signingKeys.size > 1) this.#signingKeys.clear();
    const signer = new AwsV4Signer({
      ...keys,
      ...(sessionToken === undefined ? {} : { sessionToken }),
      method,
      url: this.#address.url + path,
      // With this the server rejects a body that changed on the way.
      headers: { 'x-amz-content-sha256': createHash('sha256').update(body).digest('hex') },
      service: 's3',
      region: this.#address.region,
      cache: this.#signingKeys,
    });
    return (await signer.sign()).headers;
  }

  async #sendOnce({ method, path, body }: Request, headers: Headers): Promise<Response> {
    const response = await fetch(this.#address.url + path, {
      method,
      headers,
      body: body ?? null,
      // Only the configured endpoint is ever contacted.
      redirect: 'manual',
      signal: AbortSignal.timeout(REQUEST_MS_MAX),
    });
    return { status: response.status, body: Buffer.from(await response.arrayBuffer()) };
  }
}

const isMissing = ({ status, body }: Response): boolean => status === 404 && !body.includes('NoSuchBucket');

/** Percent-encodes as Signature Version 4 does. */
function encoded(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The text of the first XML element with this name. */
function element(xml: string, name: string): string | undefined {
  const text = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1];
  return text?.replace(/&(#?)(\w+);/g, (entity, hash: string, code: string) =>
    hash === '' ? (ENTITIES[code] ?? entity) : String.fromCodePoint(Number(`0${code}`)),
  );
}
