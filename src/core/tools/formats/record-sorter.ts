/**
 * Sorts any number of records by key in bounded memory: an external merge sort.
 *
 * Records are collected until they fill a run, which is sorted and appended to a temporary file.
 * The sort is stable, so records with the same key keep the order in which they were added.
 */

import { compareKeys } from '../../base/codec/utf8.js';
import { TemporaryFile } from '../files/index.js';
import type { Value } from '../../logic/kv/model/value.js';
import { textOfValue, type KeyRecord } from './record.js';

/** A record with everything but its key serialised. */
interface Entry {
  readonly key: string;
  readonly rest: string;
}

/** The offsets of the blocks of one sorted run, followed by the offset of its end. */
type Run = readonly number[];

const RUN_BYTES = 8 * 1024 * 1024;
/** Roughly what the engine needs for an entry in addition to its characters. */
const ENTRY_BYTES = 96;
/** A merge holds one block of each run in memory. */
const BLOCK_LENGTH = 32 * 1024;
const MAX_MERGED_RUNS = 32;

export class RecordSorter {
  readonly #runBytes: number;
  #entries: Entry[] = [];
  #heldBytes = 0;
  #count = 0;
  #runs: Run[] = [];
  #file: TemporaryFile | undefined;

  constructor(runBytes = RUN_BYTES) {
    this.#runBytes = runBytes;
  }

  get count(): number {
    return this.#count;
  }

  add({ key, value, ...others }: KeyRecord): void {
    const rest = JSON.stringify([value.kind, textOfValue(value), others]);
    this.#entries.push({ key, rest });
    this.#count += 1;
    this.#heldBytes += key.length + rest.length + ENTRY_BYTES;
    if (this.#heldBytes >= this.#runBytes) this.#spill();
  }

  /** In the order of the keys' UTF-8 bytes. Can be iterated more than once. */
  *sorted(): Generator<KeyRecord, void> {
    if (this.#runs.length > 0 && this.#entries.length > 0) this.#spill();
    while (this.#runs.length > MAX_MERGED_RUNS) {
      const runs = this.#runs;
      this.#runs = [];
      while (runs.length > 0) this.#writeRun(this.#merge(runs.splice(0, MAX_MERGED_RUNS)));
    }
    const entries = this.#runs.length > 0 ? this.#merge(this.#runs) : this.#entries.sort(byKey);
    for (const { key, rest } of entries) {
      const [kind, text, others] = JSON.parse(rest) as [Value['kind'], string, object];
      yield { key, value: parseValue(kind, text), ...others };
    }
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  #spill(): void {
    this.#writeRun(this.#entries.sort(byKey));
    this.#entries = [];
    this.#heldBytes = 0;
  }

  /** A block is lines of JSON, alternating between a key and the rest of its record. */
  #writeRun(entries: Iterable<Entry>): void {
    const file = (this.#file ??= new TemporaryFile());
    const offsets = [file.sizeBytes];
    let block = '';
    const flush = (): void => {
      file.append(Buffer.from(block));
      offsets.push(file.sizeBytes);
      block = '';
    };
    for (const { key, rest } of entries) {
      block += `${JSON.stringify(key)}\n${rest}\n`;
      if (block.length >= BLOCK_LENGTH) flush();
    }
    if (block !== '') flush();
    this.#runs.push(offsets);
  }

  *#readRun(run: Run): Generator<Entry, void> {
    for (let block = 1; block < run.length; block += 1) {
      const from = run[block - 1]!;
      const bytes = this.#file!.read(from, run[block]! - from);
      const lines = bytes.toString().split('\n');
      for (let at = 1; at < lines.length; at += 2) {
        yield { key: JSON.parse(lines[at - 1]!) as string, rest: lines[at]! };
      }
    }
  }

  #merge(runs: readonly Run[]): Generator<Entry, void> {
    if (runs.length === 1) return this.#readRun(runs[0]!);
    const half = runs.length >> 1;
    return mergeTwo(this.#merge(runs.slice(0, half)), this.#merge(runs.slice(half)));
  }
}

function* mergeTwo(
  earlier: Generator<Entry, void>,
  later: Generator<Entry, void>,
): Generator<Entry, void> {
  let other = later.next();
  for (const entry of earlier) {
    for (; other.done !== true && byKey(other.value, entry) < 0; other = later.next()) {
      yield other.value;
    }
    yield entry;
  }
  for (; other.done !== true; other = later.next()) yield other.value;
}

function byKey(a: Entry, b: Entry): number {
  return compareKeys(a.key, b.key);
}

function parseValue(kind: Value['kind'], text: string): Value {
  if (kind === 'u64') return { kind, value: BigInt(text) };
  return kind === 'text' ? { kind, value: text } : { kind, value: Buffer.from(text, 'base64') };
}
