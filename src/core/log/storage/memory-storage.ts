/**
 * A storage that keeps everything in memory, and reports a batch as durable when it is submitted.
 */

import type {
  FlushOutcome,
  ReportedState,
  Sharing,
  Storage,
  StorageBatch,
  StoredState,
} from '../omnipaxos/model/storage-port.ts';
import { isBytes } from '../../base/bytes.ts';
import { utf8ByteLength } from '../../base/text.ts';
import { rejectUnknownOptions } from '../../base/unknown-options.ts';
import { copyUnsharedEntry, copyValue } from './format/copy-value.ts';
import { applyBatch, EMPTY_STATE, isUsedState } from './format/stored-state.ts';

/** How entries are measured and copied. */
export interface MemoryStorageOptions<T> {
  /** Returns the encoded size of an entry in bytes. By default the size is estimated. */
  readonly sizeOf?: (entry: T) => number;
  /**
   * Returns a deep copy of an entry. The default copies plain objects, arrays, bytes, dates, maps,
   * sets and instances of classes without methods. A copy of any other instance would lose its private
   * fields, so the default rejects one with OMNIKV_INVALID_ENTRY, unless it is deeply frozen.
   */
  readonly copyEntry?: (entry: T) => T;
}

/** The estimated size of an entry in addition to its strings and bytes. */
const ENTRY_OVERHEAD_BYTES = 64;
const FIELD_OVERHEAD_BYTES = 8;

/**
 * Estimates the encoded size of an entry, so that the size limits of the log and of messages also
 * apply to this storage (R2).
 */
function defaultSizeOf(entry: unknown): number {
  if (isBytes(entry)) return entry.byteLength;
  return ENTRY_OVERHEAD_BYTES + contentBytes(entry);
}

function contentBytes(value: unknown, outer?: Set<unknown>): number {
  if (typeof value === 'string') return Math.max(value.length, utf8ByteLength(value));
  if (typeof value !== 'object' || value === null) return 0;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  let sizeBytes = 0;
  let seen = outer;
  // V8 reads fields much faster in `for…in` than through `Object.keys`.
  for (const field in value) {
    if (!Object.prototype.hasOwnProperty.call(value, field)) continue;
    const inner: unknown = value[field as keyof typeof value];
    sizeBytes += FIELD_OVERHEAD_BYTES + field.length;
    if (typeof inner === 'object' && inner !== null) {
      // An entry in memory may contain itself.
      seen ??= new Set([value]);
      if (seen.has(inner)) continue;
      seen.add(inner);
    }
    sizeBytes += contentBytes(inner, seen);
  }
  return sizeBytes;
}

/**
 * A log in memory, for tests and for programs that can afford to lose it. Each server needs its own.
 *
 * A server that returns under its old pid with an empty storage has forgotten its promises, so it stops
 * with OMNIKV_DATA_MISSING. Use `PersistentStorage` for servers that restart.
 */
export class MemoryStorage<T> implements Storage<T> {
  /** Always undefined, because there is no disk that could fail. */
  readonly failure: Error | undefined = undefined;
  readonly #sizeOf: (entry: T) => number;
  readonly #copyEntry: (entry: T) => T;
  /** The entries from `compactedIdx` on. */
  #entries: T[] = [];
  #state: StoredState = EMPTY_STATE;
  #position = 0;
  #logId: string | undefined;

  /** Creates an empty log. */
  constructor(options: MemoryStorageOptions<T> = {}) {
    rejectUnknownOptions('MemoryStorage', options, ['sizeOf', 'copyEntry']);
    this.#sizeOf = options.sizeOf ?? defaultSizeOf;
    this.#copyEntry = options.copyEntry ?? copyUnsharedEntry;
  }

  get isUsed(): boolean {
    return isUsedState(this.#state);
  }

  get durablePosition(): number {
    return this.#position;
  }

  get logId(): string | undefined {
    return this.#logId;
  }

  setLogId(logId: string): void {
    this.#logId = logId;
  }

  state(): ReportedState {
    return copyValue(this.#state);
  }

  copyEntry(entry: T): T {
    return this.#copyEntry(entry);
  }

  sizeOf(entry: T): number {
    return this.#sizeOf(entry);
  }

  entries(fromIdx: number, toIdx: number, maxBytes = Infinity, sharing?: Sharing): readonly T[] {
    const { compactedIdx, acceptedIdx } = this.#state;
    checkRange({ fromIdx, toIdx, compactedIdx, acceptedIdx });
    const from = fromIdx - compactedIdx;
    const to = toIdx - compactedIdx;
    let end = maxBytes === Infinity ? to : from;
    let bytes = 0;
    while (end < to) {
      bytes += this.#sizeOf(this.#entries[end] as T);
      if (bytes > maxBytes && end > from) break;
      end += 1;
    }
    const entries = this.#entries.slice(from, end);
    return sharing === 'byReference' ? entries : entries.map((entry) => this.#copyEntry(entry));
  }

  submit(operations: StorageBatch<T>, sharing?: Sharing): number {
    const batch = sharing === 'byReference' ? operations : this.#copyBatch(operations);
    let { compactedIdx } = this.#state;
    this.#state = applyBatch(this.#state, batch);
    for (const operation of batch) {
      if (operation.kind === 'appendOnPrefix') {
        const keptCount = operation.fromIdx - compactedIdx;
        if (keptCount < this.#entries.length) this.#entries.length = keptCount;
        for (const entry of operation.entries) this.#entries.push(entry);
      } else if (operation.kind === 'setSnapshot' && operation.compactedIdx > compactedIdx) {
        this.#entries = this.#entries.slice(operation.compactedIdx - compactedIdx);
        ({ compactedIdx } = operation);
      }
    }
    this.#position += 1;
    return this.#position;
  }

  startFlush(done: (outcome: FlushOutcome) => void): void {
    const position = this.#position;
    // Defer the callback, as a flush to disk usually does. Callbacks still run in order.
    void Promise.resolve().then(() => {
      done({ kind: 'durable', position });
    });
  }

  flush(): Promise<number> {
    return Promise.resolve(this.#position);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #copyBatch(batch: StorageBatch<T>): StorageBatch<T> {
    return batch.map((operation) => {
      if (operation.kind !== 'appendOnPrefix') return copyValue(operation);
      return { ...operation, entries: operation.entries.map((entry) => this.#copyEntry(entry)) };
    });
  }
}

interface EntryRange {
  readonly fromIdx: number;
  readonly toIdx: number;
  readonly compactedIdx: number;
  readonly acceptedIdx: number;
}

/** Throws a RangeError unless the range is within [compactedIdx, acceptedIdx]. */
export function checkRange({ fromIdx, toIdx, compactedIdx, acceptedIdx }: EntryRange): void {
  const isInside = fromIdx >= compactedIdx && fromIdx <= toIdx && toIdx <= acceptedIdx;
  if (isInside && Number.isInteger(fromIdx) && Number.isInteger(toIdx)) return;
  throw new RangeError(`entries ${fromIdx}..${toIdx} outside ${compactedIdx}..${acceptedIdx}`);
}
