/** A disk on which one operation fails with an input/output error, or all from that one on. */

import type { Disk, DiskFile } from '../../src/storage/disk/disk.ts';

export class FailingDisk implements Disk {
  readonly #disk: Disk;
  readonly #failsAt: number;
  readonly #isLasting: boolean;
  /** The operations so far. */
  operations = 0;

  /** The operations are counted from 1. */
  constructor(disk: Disk, failsAt: number, isLasting: boolean) {
    this.#disk = disk;
    this.#failsAt = failsAt;
    this.#isLasting = isLasting;
  }

  async create(path: string): Promise<DiskFile> {
    this.#count();
    return this.#file(await this.#disk.create(path));
  }

  async open(path: string): Promise<DiskFile> {
    this.#count();
    return this.#file(await this.#disk.open(path));
  }

  async rename(from: string, to: string): Promise<void> {
    this.#count();
    await this.#disk.rename(from, to);
  }

  async remove(path: string): Promise<void> {
    this.#count();
    await this.#disk.remove(path);
  }

  async list(directory: string): Promise<readonly string[]> {
    this.#count();
    return await this.#disk.list(directory);
  }

  async makeDirectory(directory: string): Promise<void> {
    this.#count();
    await this.#disk.makeDirectory(directory);
  }

  async syncDirectory(directory: string): Promise<void> {
    this.#count();
    await this.#disk.syncDirectory(directory);
  }

  async freeBytes(directory: string): Promise<number> {
    this.#count();
    return await this.#disk.freeBytes(directory);
  }

  #count(): void {
    this.operations++;
    const fails = this.#isLasting ? this.operations >= this.#failsAt : this.operations === this.#failsAt;
    if (fails) throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
  }

  #file(file: DiskFile): DiskFile {
    const counted = async <T>(work: () => Promise<T>): Promise<T> => {
      this.#count();
      return await work();
    };
    return {
      write: (bytes, position) => {
        this.#count();
        file.write(bytes, position);
      },
      read: (into, position) => counted(() => file.read(into, position)),
      sync: () => counted(() => file.sync()),
      truncate: (sizeBytes) => counted(() => file.truncate(sizeBytes)),
      sizeBytes: () => counted(() => file.sizeBytes()),
      close: async () => {
        // The system closes a file even if it reports an error.
        await file.close();
        this.#count();
      },
    };
  }
}
