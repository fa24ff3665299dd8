/**
 * Reads a whole store before anything is written, to name what cannot be copied. A file is read again
 * for the copy. A server is read only once, because its clients wait, so its keys are spooled.
 */

import { bytesOfText, type ByteString } from '../../base/codec/byte-string.js';
import { printable } from '../../base/text.js';
import { MAX_REDIS_KEY_BYTES } from '../../logic/kv/model/format-constants.js';
import { checkKey } from '../../logic/kv/model/validate.js';
import {
  describeKey,
  workOf,
  type Finding,
  type ImportSource,
  type KeyPlace,
  type Unfinished,
} from '../redis-transfer/index.js';
import type { OwnedLibrary } from '../../logic/kv/redis/libraries.js';
import { checkLibrary } from '../../logic/redis-commands/functions/library.js';
import {
  endsKey,
  placeOf,
  sizeOf,
  type ImportData,
  type ImportItem,
  type ImportScope,
} from './import-data.js';
import { pack } from './packed-key.js';
import { PlaceSpool, Spool } from './spool.js';

export interface CheckOptions {
  readonly format: string;
  /** The text to put before every key. */
  readonly prefix: string;
  /** The values are not spooled, so `read` would ask a server again. */
  readonly isDryRun?: boolean | undefined;
  readonly signal: AbortSignal;
  readonly note: (text: string) => void;
}

/** Further obstacles are only counted, so that the output stays bounded. */
const MAX_NAMED_OBSTACLES = 1_000;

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
  if (count > 0) options.note(`cannot copy ${count} further ${count === 1 ? 'key' : 'keys'}`);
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

  constructor(source: ImportSource, options: CheckOptions) {
    this.format = options.format;
    this.scope = {
      databases: source.databases,
      prefix: bytesOfText(options.prefix),
      isNativeOnly: false,
    };
    this.#source = source;
    this.#options = options;
    this.#items = source.isLive && options.isDryRun !== true ? new Spool() : undefined;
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

  changeWarning(): Promise<string | undefined> {
    return this.#source.changeWarning();
  }

  close(): void {
    for (const each of [this.#source, this.#items, this.#keys, this.#skipped]) each?.close();
  }

  #addLibrary(library: OwnedLibrary): void {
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

  async *#readAgain(): AsyncGenerator<readonly ImportItem[], void> {
    for await (const findings of this.#source.read()) {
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
      this.#options.note(printable(`cannot copy ${obstacle}`));
  }
}

function idOf({ db, key }: KeyPlace): ByteString {
  return `${db} ${key}`;
}
