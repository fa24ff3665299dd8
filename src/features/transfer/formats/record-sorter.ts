/**
 * Sorts any number of records by key in bounded memory: an external merge sort.
 *
 * Records are collected until they fill a run, which is sorted and appended to a temporary file.
 * The sort is stable, so records with the same key keep the order in which they were added.
 */

import { compareKeys } from '../../../core/base/codec/utf8.ts';
import { TemporaryFile } from '../../../core/files/index.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';
import { textOfValue, type KeyRecord } from './record.ts';

/** A record in a form that JSON keeps. A record without times, the usual case, has three fields. */
type Entry = readonly [key: string, kind: Value['kind'], text: string, times?: object];

/** The offsets of the blocks of one sorted run, followed by the offset of its end. */
type Run = readonly number[];

const RUN_BYTES = 8 * 1024 * 1024;
/** Roughly what the engine needs for an entry in addition to its characters. */
const ENTRY_BYTES = 96;
/** A merge holds one block of each run in memory. */
const BLOCK_LENGTH = 32 * 1024;
const MAX_MERGED_RUNS = 32;
const SURROGATE = /[\uD800-\uDFFF]/;

export class RecordSorter {
  readonly #runBytes: number;
  #entries: Entry[] = [];
  #heldBytes = 0;
  #count = 0;
  /** The engine's order differs from that of UTF-8 only for surrogates, and is much faster. */
  #compare = byCodeUnits;
  #runs: Run[] = [];
  #file: TemporaryFile | undefined;

  constructor(runBytes = RUN_BYTES) {
    this.#runBytes = runBytes;
  }

  get count(): number {
    return this.#count;
  }

  add({ key, value, ttlMs, expiresAtMs }: KeyRecord): void {
    const text = textOfValue(value);
    const isTimed = ttlMs !== undefined || expiresAtMs !== undefined;
    this.#entries.push(
      isTimed ? [key, value.kind, text, { ttlMs, expiresAtMs }] : [key, value.kind, text],
    );
    if (SURROGATE.test(key)) this.#compare = byCodePoints;
    this.#count += 1;
    this.#heldBytes += key.length + text.length + ENTRY_BYTES;
    if (this.#heldBytes >= this.#runBytes) this.#spill();
  }

  /** In the order of the keys' UTF-8 bytes. Can be iterated more than once. */
  *sorted(): Generator<KeyRecord, void> {
    while (this.#runs.length > MAX_MERGED_RUNS) {
      const runs = this.#runs;
      this.#runs = [];
      while (runs.length > 0) this.#writeRun(this.#merge(runs.splice(0, MAX_MERGED_RUNS)));
    }
    // The last run stays in memory.
    const last = this.#entries.sort(this.#compare).values();
    const entries =
      this.#runs.length > 0 ? mergeTwo(this.#merge(this.#runs), last, this.#compare) : last;
    for (const [key, kind, text, times] of entries) {
      const record = { key, value: parseValue(kind, text) };
      yield times === undefined ? record : { ...record, ...times };
    }
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  #spill(): void {
    this.#writeRun(this.#entries.sort(this.#compare));
    this.#entries = [];
    this.#heldBytes = 0;
  }

  /** A block is a JSON array of entries. */
  #writeRun(entries: Iterable<Entry>): void {
    const file = (this.#file ??= new TemporaryFile());
    const offsets = [file.sizeBytes];
    let block: Entry[] = [];
    let length = 0;
    const flush = (): void => {
      file.append(Buffer.from(JSON.stringify(block)));
      offsets.push(file.sizeBytes);
      [block, length] = [[], 0];
    };
    for (const entry of entries) {
      block.push(entry);
      length += entry[0].length + entry[2].length + ENTRY_BYTES;
      if (length >= BLOCK_LENGTH) flush();
    }
    if (block.length > 0) flush();
    this.#runs.push(offsets);
  }

  *#readRun(run: Run): Generator<Entry, void> {
    for (let block = 1; block < run.length; block += 1) {
      const from = run[block - 1]!;
      const bytes = this.#file!.read(from, run[block]! - from);
      yield* JSON.parse(bytes.toString()) as Entry[];
    }
  }

  #merge(runs: readonly Run[]): Generator<Entry, void> {
    if (runs.length === 1) return this.#readRun(runs[0]!);
    const half = runs.length >> 1;
    return mergeTwo(this.#merge(runs.slice(0, half)), this.#merge(runs.slice(half)), this.#compare);
  }
}

function* mergeTwo(
  earlier: Generator<Entry, void>,
  later: Iterator<Entry, unknown>,
  compare: (a: Entry, b: Entry) => number,
): Generator<Entry, void> {
  let other = later.next();
  for (const entry of earlier) {
    for (; other.done !== true && compare(other.value, entry) < 0; other = later.next()) {
      yield other.value;
    }
    yield entry;
  }
  for (; other.done !== true; other = later.next()) yield other.value;
}

function byCodePoints(a: Entry, b: Entry): number {
  return compareKeys(a[0], b[0]);
}

function byCodeUnits(a: Entry, b: Entry): number {
  return a[0] < b[0] ? -1 : Number(a[0] !== b[0]);
}

function parseValue(kind: Value['kind'], text: string): Value {
  if (kind === 'u64') return { kind, value: BigInt(text) };
  return kind === 'text' ? { kind, value: text } : { kind, value: Buffer.from(text, 'base64') };
}
