/** A small file system, for tests that fill it. Mounting one needs root: see `hasMounts`. */

import { spawnSync } from 'node:child_process';
import { truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { makeTemporaryDirectory, removeDirectory } from './temporary-directory.ts';

export class SmallFileSystem {
  readonly path: string;
  readonly #sizeBytes: number;

  private constructor(path: string, sizeBytes: number) {
    this.path = path;
    this.#sizeBytes = sizeBytes;
  }

  static async mount(sizeBytes: number): Promise<SmallFileSystem> {
    const path = await makeTemporaryDirectory();
    const { status, stderr } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', path]);
    if (status === 0) return new SmallFileSystem(path, sizeBytes);
    await removeDirectory(path);
    throw new Error(`cannot mount a file system: ${stderr?.toString().trim()}`);
  }

  /** Leaves hardly more than this free, by a file that takes up the rest. */
  async leaveFree(bytes: number): Promise<void> {
    const file = join(this.path, 'ballast');
    await writeFile(file, '');
    const used = spawnSync('df', ['--block-size=1', '--output=used', this.path], { encoding: 'utf8' });
    await writeFile(file, Buffer.alloc(this.#sizeBytes - Number(used.stdout.split('\n')[1]) - bytes, 1));
  }

  async free(): Promise<void> {
    await truncate(join(this.path, 'ballast'));
  }

  async unmount(): Promise<void> {
    spawnSync('umount', ['--lazy', this.path]);
    await removeDirectory(this.path);
  }
}
