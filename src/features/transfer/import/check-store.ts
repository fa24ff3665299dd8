/**
 * Reads a whole store before anything is written, to name what cannot be copied. A file is read again
 * for the copy. The keys of a server are spooled, because its clients wait, and may change them.
 */

import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { errorIdOf } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import { checkKey } from '../../../core/store/kv/model/validate.ts';
import {
  describeKey,
  MAX_SKEW_MS,
  workOf,
  type Finding,
  type ImportSource,
  type KeyPlace,
  type Unfinished,
  type WallClock,
} from '../../redis/key-readers/index.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { checkLibrary } from '../../redis/engine/functions/library.ts';
import { NameIndex } from './compare.ts';
import {
  endsKey,
  placeOf,
  sizeOf,
  type ImportData,
  type ImportItem,
  type ImportScope,
} from './import-data.ts';
import {
  DEADLINE_TOLERANCE_MS,
  digestAt,
  isSameDeadline,
  summariesOf,
  type KeySummary,
} from './key-summary.ts';
import { pack } from './packed-key.ts';
import { PlaceSpool, Spool } from './spool.ts';

export interface CheckOptions {
  readonly format: string;
  /** The text to put before every key. */
  readonly prefix: string;
  /** Lets `hasChanged` return false without asking the source. */
  readonly allowsChanges?: boolean;
  /** The leader's clock. Default: this host's. */
  readonly clock?: WallClock | undefined;
  readonly signal: AbortSignal;
  readonly note: (text: string) => void;
}

/** Further obstacles are only counted, so that the output stays bounded. */
const MAX_NAMED_OBSTACLES = 1_000;
const SUMMARY_BYTES = 128;
const FIELD_BYTES = 48;

/** Closing the result closes the source, and so does a failure. */
export async function checkStore(source: ImportSource, options: CheckOptions): Promise<ImportData> {
  const data = new CheckedStore(source, options);
  try {
    for await (const findings of source.read()) {
      options.signal.throwIfAborted();
      for (const finding of findings) data.add(finding);
    }
  } catch (error) {
    data.close();
    throw error;
  }
  const count = data.obstacleCount - MAX_NAMED_OBSTACLES;
  if (count > 0) options.note(`cannot import ${count} further ${count === 1 ? 'key' : 'keys'}`);
  return data;
}

class CheckedStore implements ImportData {
  readonly format: string;
  readonly scope: ImportScope;
  readonly isStore = true;
  readonly duplicateCount = 0;
  readonly libraries: OwnedLibrary[] = [];
  keyCount = 0;
  work = 0;
  obstacleCount = 0;
  isDamaged = false;
  isPartial = false;
  readonly #source: ImportSource;
  readonly #options: CheckOptions;
  readonly #items: Spool<ImportItem> | undefined;
  readonly #keys = new PlaceSpool();
  readonly #skipped = new PlaceSpool();
  /** The keys that have some pieces, but no last one. */
  readonly #unfinished = new Set<ByteString>();
  /** The code of all libraries, including those that cannot be copied. */
  readonly #codes: ByteString[] = [];
  #isConsistent = false;

  constructor(source: ImportSource, options: CheckOptions) {
    this.format = options.format;
    this.scope = {
      databases: source.databases,
      prefix: bytesOfText(options.prefix),
      isNativeOnly: false,
    };
    this.#source = source;
    this.#options = options;
    this.#items = source.writes && new Spool();
  }

  add(finding: Finding): void {
    if ('note' in finding) this.#options.note(printable(finding.note));
    else if ('obstacle' in finding) this.#report(finding.obstacle);
    else if ('isPartial' in finding) this.isPartial = true;
    else if ('reason' in finding) this.#skip(finding);
    else if ('code' in finding) this.#addLibrary(finding);
    else this.#addItem(finding);
  }

  async *read(): AsyncGenerator<readonly ImportItem[], void> {
    const unfinished = this.#unfinished;
    for await (const run of this.#items?.runs() ?? this.#readAgain()) {
      yield unfinished.size === 0
        ? run
        : run.filter((item) => !unfinished.has(idOf(placeOf(item))));
    }
  }

  keys(): Iterable<KeyPlace> {
    return this.#keys.places();
  }

  skippedKeys(): Iterable<KeyPlace> {
    return this.#skipped.places();
  }

  readonly hasChanged = async (isSelected?: (place: KeyPlace) => boolean): Promise<boolean> => {
    if (this.#options.allowsChanges === true) return false;
    try {
      const hasChanged = await this.#findChange(isSelected);
      this.#isConsistent = !hasChanged;
      return hasChanged;
    } catch (error) {
      // A server may be stopped as soon as it has been read consistently.
      if (this.#isConsistent && errorIdOf(error) === 'OMNIKV_UNREACHABLE') return false;
      throw error;
    }
  };

  close(): void {
    for (const each of [this.#source, this.#items, this.#keys, this.#skipped]) each?.close();
  }

  /** The counters of a server cover all its keys, so they prove a change only if all keys are selected. */
  async #findChange(isSelected: ((place: KeyPlace) => boolean) | undefined): Promise<boolean> {
    const writes = (await this.#source.writes?.()) ?? 'none';
    if (writes === 'none') return false;
    if (writes === 'some' && isSelected === undefined) return true;
    const codes: ByteString[] = [];
    const clock = this.#options.clock ?? Date.now;
    if (!(await isSameRead(this, this.#readAgain(codes), clock, isSelected))) return true;
    const [now, before] = [codes, this.#codes].map((list) => JSON.stringify(list.sort()));
    return isSelected === undefined && now !== before;
  }

  #addLibrary(library: OwnedLibrary): void {
    this.#codes.push(library.code);
    const obstacle = checkLibrary(library.code);
    if (obstacle === undefined) this.libraries.push(library);
    else this.#report(obstacle);
  }

  #addItem(found: ImportItem): void {
    const item = this.#prefixed(found);
    const isLast = endsKey(found);
    if (item === undefined) {
      if (isLast)
        this.#skip({ ...placeOf(found), reason: 'the prefix makes it too long', pieceCount: 0 });
      return;
    }
    if (this.#items !== undefined) {
      const spooled = ('content' in item ? pack(item) : undefined) ?? item;
      this.#items.add(spooled, sizeOf(spooled));
    }
    this.work += 'db' in item ? workOf(item) : 1;
    if (!isLast) return;
    this.keyCount += 1;
    this.#keys.add(placeOf(item));
  }

  #skip(found: Unfinished): void {
    const place = { db: found.db, key: this.scope.prefix + found.key };
    if (found.pieceCount > 0) this.#unfinished.add(idOf(place));
    if (found.reason === undefined) return;
    this.isDamaged ||= found.isDamaged === true;
    this.#report(`${describeKey(found)}: ${found.reason}`);
    if (place.key.length <= MAX_REDIS_KEY_BYTES) this.#skipped.add(place);
  }

  /** Adds the code of each library to `codes`. */
  async *#readAgain(codes: ByteString[] = []): AsyncGenerator<readonly ImportItem[], void> {
    for await (const findings of this.#source.read()) {
      for (const finding of findings) if ('code' in finding) codes.push(finding.code);
      yield findings
        .map((each) =>
          'leaf' in each || 'content' in each || 'value' in each ? this.#prefixed(each) : undefined,
        )
        .filter((item) => item !== undefined);
    }
  }

  /** Returns undefined if the name becomes too long. */
  #prefixed(item: ImportItem): ImportItem | undefined {
    if (this.scope.prefix === '') return item;
    const isPiece = 'db' in item;
    const key = (isPiece ? this.scope.prefix : this.#options.prefix) + item.key;
    const fits = isPiece ? key.length <= MAX_REDIS_KEY_BYTES : checkKey(key) === undefined;
    return fits ? { ...item, key } : undefined;
  }

  #report(obstacle: string): void {
    this.obstacleCount += 1;
    if (this.obstacleCount <= MAX_NAMED_OBSTACLES)
      this.#options.note(printable(`cannot import ${obstacle}`));
  }
}

function idOf({ db, key }: KeyPlace): ByteString {
  return `${db} ${key}`;
}

/**
 * Tells whether two reads of a server have found the same keys. A key or a field that has expired
 * meanwhile is no change.
 */
async function isSameRead(
  first: Pick<ImportData, 'keyCount' | 'keys' | 'read'>,
  second: AsyncIterable<readonly ImportItem[]>,
  clock: WallClock,
  isSelected: (place: KeyPlace) => boolean = () => true,
): Promise<boolean> {
  // What may have expired is known only when the second read has ended.
  const later = new Spool<KeySummary>();
  try {
    for await (const run of summariesOf(second)) {
      for (const key of run.filter(isSelected))
        later.add(key, SUMMARY_BYTES + key.key.length + FIELD_BYTES * key.fields.size);
    }
    const endMs = clock() + MAX_SKEW_MS + DEADLINE_TOLERANCE_MS;
    const index = new NameIndex(first.keyCount, first.keys());
    const digests = new Float64Array(index.size);
    const deadlines = new Float64Array(index.size);
    const isAwaited = new Uint8Array(index.size);
    for await (const run of summariesOf(first.read())) {
      for (const key of run.filter(isSelected)) {
        const at = index.positionOf(key);
        digests[at] = digestAt(key, endMs);
        deadlines[at] = key.expiresAtMs ?? Infinity;
        isAwaited[at] = Number(key.endsAtMs > endMs);
      }
    }
    for (const run of later.runs()) {
      for (const key of run) {
        const at = index.positionOf(key);
        if (at < 0 || digests[at] !== digestAt(key, endMs)) return false;
        if (!isSameDeadline(deadlines[at]!, key.expiresAtMs ?? Infinity, endMs)) return false;
        isAwaited[at] = 0;
      }
    }
    return !isAwaited.includes(1);
  } finally {
    later.close();
  }
}
