/**
 * Reads the keys and libraries that a merge is about to overwrite, as an export. It uses no snapshot,
 * because a user who may only write some keys can merge too.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_KEYS_PER_READ, MAX_VALUE_BYTES } from '../../../core/base/limits.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { fitsNativeValue, nativeKeyOf } from '../../../core/store/kv/redis/native-keys.ts';
import { nameOfLibrary } from '../../redis/engine/functions/library.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import { PieceSorter, RecordSorter, writeExport } from '../formats/index.ts';
import {
  clusterExchange,
  DatabaseReader,
  describeKey,
  readKeys,
  withFieldTtls,
  type KeyPiece,
  type KeyPlace,
  type Unfinished,
  type WallClock,
} from '../../redis/key-readers/index.ts';
import { mapFieldTimes, type Times } from '../../redis/key-readers/key-piece.ts';
import { groupsOf } from './compare.ts';

export class OverwrittenKeys {
  keyCount = 0;
  readonly libraries: readonly OwnedLibrary[];
  readonly #client: Pick<Client, 'send'>;
  readonly #clock: WallClock;
  readonly #options: SendOptions;
  readonly #records = new RecordSorter();
  readonly #pieces = new PieceSorter();
  /** The number of pieces of each key that a client deleted while it was read. */
  readonly #vanished = new Map<string, number>();
  /** The latest piece of the current key, until a further page shows whether it is the last. */
  #held: KeyPiece | undefined;

  /** `clock` is the leader's. The caller must close the result. */
  constructor(
    client: Pick<Client, 'send'>,
    libraries: readonly OwnedLibrary[],
    clock: WallClock,
    options: SendOptions,
  ) {
    this.#client = client;
    this.libraries = libraries;
    this.#clock = clock;
    this.#options = options;
  }

  /** Adds those of the keys that the cluster has. */
  async read(keys: Iterable<KeyPlace>): Promise<void> {
    const cluster = clusterExchange(this.#client, this.#options);
    for (const { db, names } of groupsOf(keys)) {
      const reader = new DatabaseReader(cluster, db, this.#clock);
      for await (const run of readKeys(reader, names)) {
        const natives: KeyPiece[][] = [[]];
        let sizeBytes = 0;
        for (const found of await withFieldTtls(reader, run)) {
          if ('reason' in found) this.#leaveOut(found);
          else if (!isNative(found)) this.#addPage(found);
          else {
            sizeBytes += found.content.value.length;
            if (sizeBytes > MAX_VALUE_BYTES || natives.at(-1)!.length === MAX_KEYS_PER_READ) {
              natives.push([]);
              sizeBytes = found.content.value.length;
            }
            natives.at(-1)!.push(found);
          }
        }
        for (const group of natives) if (group.length > 0) await this.#addNatives(group);
      }
    }
  }

  /** Yields JSON Lines. */
  lines(): Iterable<string> {
    const vanished = this.#vanished;
    const pieces = this.#pieces.sorted().filter((piece) => !vanished.has(idOf(piece)));
    const pieceCount = vanished.values().reduce((rest, each) => rest - each, this.#pieces.count);
    const libraries = this.libraries.map((each) => ({ ...each, name: nameOfLibrary(each.code) }));
    const count = libraries.length + pieceCount + this.#records.count;
    return writeExport({ count, libraries, pieces, records: this.#records.sorted() }, 'jsonl');
  }

  close(): void {
    this.#records.close();
    this.#pieces.close();
  }

  /** A page of a collection can be empty, even the last one, but a part in an export cannot. */
  #addPage(page: KeyPiece): void {
    if (page.content.type === 'string' || page.content.value.length > 0) {
      const previous = this.#held;
      if (previous !== undefined) this.#addPiece(previous);
      this.#held = { ...page, part: previous === undefined ? 0 : previous.part + 1 };
    }
    const held = this.#held;
    if (!page.isLast || held === undefined) return;
    this.#held = undefined;
    this.#addPiece({ ...page, part: held.part, content: held.content });
  }

  #addPiece(piece: KeyPiece): void {
    const content = mapFieldTimes(piece.content, (times) => this.#withTtl(times));
    this.#pieces.add({ ...piece, ...this.#withTtl(piece), content });
    if (piece.isLast) this.keyCount += 1;
  }

  /** Only a native read tells the kind of a value, such as the text "5" from the number. */
  async #addNatives(pieces: readonly KeyPiece[]): Promise<void> {
    const keys = pieces.map(({ db, key }) => nativeKeyOf(db, key)!);
    const { found } = await this.#client.send(
      { kind: 'getMany', keys, consistency: 'linearizable', omitsValues: false },
      this.#options,
    );
    for (const [at, piece] of pieces.entries()) {
      const value = found[at]?.value;
      if (value === undefined) continue;
      this.#records.add({ key: keys[at]!, value, ...this.#withTtl(piece) });
      this.keyCount += 1;
    }
  }

  #leaveOut(found: Unfinished): void {
    const pieceCount = this.#held?.part ?? 0;
    this.#held = undefined;
    if (found.reason === undefined) this.#vanished.set(idOf(found), pieceCount);
    else
      throw new OmnikvError(
        'OMNIKV_OPERATIONS_FAILED',
        `cannot save ${describeKey(found)}: ${found.reason}`,
        { suggestions: ['Stop the clients that change this key, and run the same command again.'] },
      );
  }

  /** An export states a deadline together with the time that is left. */
  #withTtl({ expiresAtMs }: Times): Times {
    if (expiresAtMs === undefined) return { ttlMs: undefined };
    return { ttlMs: Math.max(1, Math.round(expiresAtMs - this.#clock())), expiresAtMs };
  }
}

function isNative({ db, key, content }: KeyPiece): boolean {
  const isSmallString = content.type === 'string' && fitsNativeValue(content.value);
  return isSmallString && nativeKeyOf(db, key) !== undefined;
}

function idOf({ db, key }: KeyPlace): string {
  return `${db} ${key}`;
}
