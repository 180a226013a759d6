/**
 * The built pages, as src/console/vite.config.ts leaves them. The names of assets contain a hash of their content, so
 * browsers cache them for good. Each file has precompressed variants.
 *
 *     dist/console/index.html  index.html.br  index.html.gz  assets/index-B1x0Ya3f.js  assets/index-B1x0Ya3f.js.br  ...
 */

import { readdir, readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import type { Bytes } from '../../../base/index.ts';
import type { HttpExchange } from '../../../wire/index.ts';

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
  '.woff2': 'font/woff2',
};

/** The smaller first. */
const ENCODINGS = [
  ['br', '.br'],
  ['gzip', '.gz'],
] as const;

export interface ConsoleFile {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Bytes;
}

export class ConsoleFiles {
  readonly #directory: string;
  /** Paths below the directory; looked up at the first request. */
  #names: Promise<ReadonlySet<string>> | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * In the smallest form that the client takes. Undefined: there is no such file. Rejects if the console was not built.
   */
  async find(name: string, exchange: HttpExchange): Promise<ConsoleFile | undefined> {
    const names = await (this.#names ??= this.#list());
    const type = TYPES[extname(name)];
    if (type === undefined || !names.has(name)) return undefined;
    const accepted = exchange.header('accept-encoding') ?? '';
    const encoding = ENCODINGS.find(([coding, suffix]) => accepted.includes(coding) && names.has(name + suffix));
    return {
      headers: {
        'Content-Type': type,
        'Cache-Control': name.startsWith('assets/') ? 'public, max-age=31536000, immutable' : 'no-cache',
        Vary: 'Accept-Encoding',
        ...(encoding === undefined ? {} : { 'Content-Encoding': encoding[0] }),
      },
      body: await readFile(join(this.#directory, name + (encoding?.[1] ?? ''))),
    };
  }

  async #list(): Promise<ReadonlySet<string>> {
    try {
      const entries = await readdir(this.#directory, { recursive: true });
      return new Set(entries.map((name) => name.replaceAll('\\', '/')));
    } catch (error) {
      // The cause may be temporary, such as too many open files.
      this.#names = undefined;
      throw error;
    }
  }
}
