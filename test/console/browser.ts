/** Debian's Chromium, without a window. */

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

/** For whatever a test waits for: a slow machine takes long. */
const WITHIN_MS = 120_000;

/** Where it is on the PATH. */
function pathOf(program: string): string {
  return spawnSync('which', [program], { encoding: 'utf8' }).stdout.trim();
}

const AXE = readFileSync(fileURLToPath(import.meta.resolve('axe-core/axe.min.js')), 'utf8');
const FAULTS = `axe.run().then(({ violations }) =>
  violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`;

/** Problems for keyboards, screen readers and weak eyes that axe finds. */
export async function faultsOf(page: Page): Promise<unknown> {
  await page.evaluate(`${AXE};undefined`);
  return await page.evaluate(FAULTS);
}

export class Chromium implements AsyncDisposable {
  readonly #browser: Browser;
  /** Errors of pages: a script that failed, or something that the page's policy forbids. */
  readonly pageErrors: string[] = [];

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  /** Further arguments of the program may follow. */
  static async start(...args: readonly string[]): Promise<Chromium> {
    const options = { executablePath: pathOf('chromium'), args: ['--no-sandbox', ...args] };
    return new Chromium(await chromium.launch(options));
  }

  /** Shows a page to a visitor who has never been here. */
  async open(url: string, options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.#browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
    context.setDefaultTimeout(WITHIN_MS);
    const page = await context.newPage();
    page.on('pageerror', (error) => this.pageErrors.push(error.message));
    page.on('dialog', (dialog) => {
      this.pageErrors.push(`a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on('console', (message) => {
      const isOfNetwork = message.text().startsWith('Failed to load resource');
      if (message.type() === 'error' && !isOfNetwork) this.pageErrors.push(message.text());
    });
    await page.goto(url);
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}
