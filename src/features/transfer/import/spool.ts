import { deserialize, serialize } from 'node:v8';

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { TemporaryFile } from '../../../core/files/index.ts';
import type { KeyPlace } from '../../redis/key-readers/index.ts';

const RUN_BYTES = 256 * 1_024;
const MEMORY_BYTES = 24 * 1_024 * 1_024;
const STRING_BYTES = 32;

/** Keeps a sequence for later: its beginning in memory, and the rest in a temporary file. */
export class Spool<Item> {
  /** These runs are serialised too: objects take several times their size, and slices keep whole reads. */
  readonly #held: Uint8Array[] = [];
  /** Where each run in the file ends. */
  readonly #ends: number[] = [];
  #file: TemporaryFile | undefined;
  #freeBytes: number;
  #run: Item[] = [];
  #runBytes = 0;

  constructor(memoryBytes = MEMORY_BYTES) {
    this.#freeBytes = memoryBytes;
  }

  add(item: Item, sizeBytes: number): void {
    this.#run.push(item);
    this.#runBytes += sizeBytes;
    if (this.#runBytes < RUN_BYTES) return;
    const bytes = serialize(this.#run);
    this.#freeBytes -= bytes.length;
    if (this.#freeBytes >= 0) this.#held.push(bytes);
    else {
      this.#file ??= new TemporaryFile();
      this.#file.append(bytes);
      this.#ends.push(this.#file.sizeBytes);
    }
    this.#run = [];
    this.#runBytes = 0;
  }

  *runs(): Generator<readonly Item[], void> {
    for (const bytes of this.#held) yield deserialize(bytes) as Item[];
    for (const [at, end] of this.#ends.entries()) {
      const start = this.#ends[at - 1] ?? 0;
      yield deserialize(this.#file!.read(start, end - start)) as Item[];
    }
    yield this.#run;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}

/** Keeps the names of keys. Each is one string after its database, because objects serialise much slower. */
export class PlaceSpool {
  readonly #spool = new Spool<ByteString>();

  add({ db, key }: KeyPlace): void {
    this.#spool.add(String.fromCharCode(db) + key, STRING_BYTES + key.length);
  }

  *places(): Generator<KeyPlace, void> {
    for (const run of this.#spool.runs())
      for (const place of run) yield { db: place.charCodeAt(0), key: place.slice(1) };
  }

  close(): void {
    this.#spool.close();
  }
}
