/**
 * Reads the names in a directory in order. A year of an archive has 100,000 files. As strings, their
 * names would outlive several garbage collections, and V8 would keep a much larger heap from then on.
 */

import { opendir, readdir } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';

import { codeOf } from '../../../core/base/errors.ts';

const NAMES_PER_READ = 256;
const SLAB_BYTES = 65_536;

type Filter = (name: string) => boolean;

export async function namesIn(path: string, isWanted: Filter): Promise<Iterable<string>> {
  const directory = await opendir(path, { bufferSize: NAMES_PER_READ });
  const names = new PackedNames();
  try {
    for (let count = 1, entry; (entry = directory.readSync()) !== null; count++) {
      if (isWanted(entry.name)) names.add(entry.name);
      if (count % NAMES_PER_READ === 0) await setImmediate();
    }
    return names.sorted();
  } catch (error) {
    // If a file system reports no types, Node.js inspects each file, and fails for one that has vanished.
    if (codeOf(error) !== 'ENOENT') throw error;
    return (await readdir(path)).filter(isWanted).sort();
  } finally {
    await directory.close();
  }
}

/** Each name is stored as two bytes of length and its UTF-8, and is known by its position among all slabs. */
class PackedNames {
  readonly #slabs: Buffer[] = [];
  readonly #positions: number[] = [];
  #usedBytes = SLAB_BYTES;

  add(name: string): void {
    const length = Buffer.byteLength(name);
    if (this.#usedBytes + 2 + length > SLAB_BYTES) {
      this.#slabs.push(Buffer.allocUnsafe(SLAB_BYTES));
      this.#usedBytes = 0;
    }
    const slab = this.#slabs.at(-1)!;
    this.#positions.push((this.#slabs.length - 1) * SLAB_BYTES + this.#usedBytes);
    slab.write(name, slab.writeUInt16LE(length, this.#usedBytes));
    this.#usedBytes += 2 + length;
  }

  *sorted(): Generator<string, void> {
    this.#positions.sort((a, b) => this.#compare(a, b));
    for (const position of this.#positions) {
      const [slab, at] = [this.#slabOf(position), position % SLAB_BYTES];
      yield slab.toString('utf8', at + 2, at + 2 + slab.readUInt16LE(at));
    }
  }

  /** A loop is faster here than `Buffer.compare`, which checks its arguments in each call. */
  #compare(a: number, b: number): number {
    const left = this.#slabOf(a);
    const right = this.#slabOf(b);
    const leftAt = a % SLAB_BYTES;
    const rightAt = b % SLAB_BYTES;
    const lengthDifference = left.readUInt16LE(leftAt) - right.readUInt16LE(rightAt);
    const end = 2 + left.readUInt16LE(leftAt) - Math.max(0, lengthDifference);
    for (let at = 2; at < end; at++) {
      const difference = left[leftAt + at]! - right[rightAt + at]!;
      if (difference !== 0) return difference;
    }
    return lengthDifference;
  }

  #slabOf(position: number): Buffer {
    return this.#slabs[Math.floor(position / SLAB_BYTES)]!;
  }
}
