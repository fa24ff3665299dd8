/** What every source of an import becomes once it has been read and validated. */

import { advice, again } from '../../../core/base/advice/index.ts';
import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { valueSizeBytes } from '../../../core/store/kv/model/value.ts';
import { checkLibrary } from '../../redis/engine/functions/library.ts';
import type { Shortfall, StagedImport } from '../formats/index.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import {
  ALL_DATABASES,
  bytesIn,
  type KeyPiece,
  type KeyPlace,
  type NativeKey,
  type PackedKey,
} from '../../redis/key-readers/index.ts';

export type ImportItem = KeyPiece | PackedKey | NativeKey;

/** The keys that a source can describe. The source says nothing about any other key. */
export interface ImportScope {
  readonly databases: readonly number[];
  readonly prefix: ByteString;
  /** Whether the format lacks the types of Redis. */
  readonly isNativeOnly: boolean;
}

/** All names are those in the cluster, so they begin with the scope's prefix. */
export interface ImportData {
  readonly format: string;
  readonly scope: ImportScope;
  /** Whether the source is a whole store, rather than a text file with some keys. */
  readonly isStore: boolean;
  /** Whether the source is a file of replaced keys, which states its own scope. */
  readonly isSaved?: boolean | undefined;
  /** Whether the source lacks keys that `skippedKeys` cannot name, as a node of a Redis Cluster does. */
  readonly isPartial?: boolean | undefined;
  /** Set if the source is an export that has lost records. */
  readonly shortfall?: Shortfall | undefined;
  /** Set by an undo, whose source is the cluster's own state before this entry. */
  readonly undo?: {
    readonly history: number;
    readonly index: number;
    /** Set if the history is not the archive's last one. */
    readonly isOfEarlierLog?: boolean | undefined;
  };
  readonly keyCount: number;
  /** The number of native keys, plus `workOf` for each piece. */
  readonly work: number;
  /** The records of a text file that a later one with the same key replaces. */
  readonly duplicateCount: number;
  readonly libraries: readonly OwnedLibrary[];
  /** The source has all libraries of these owners, even if it has none. */
  readonly libraryOwners?: readonly ByteString[] | undefined;
  /** What cannot be copied: keys, and other things such as databases. */
  readonly obstacleCount: number;
  /** Whether one of those is a key with an invalid value. */
  readonly isDamaged?: boolean;
  /**
   * Yields whole keys in runs of bounded size, as often as it is called. The pieces of a key are
   * adjacent. The scan of a running Redis may repeat a key.
   */
  read(): AsyncIterable<readonly ImportItem[]> | Iterable<readonly ImportItem[]>;
  keys(): Iterable<KeyPlace>;
  /** The keys that the source has, but that cannot be copied. */
  skippedKeys(): Iterable<KeyPlace>;
  /** Says whether a server has changed the keys, or the selected ones, since they were read (G100). */
  readonly hasChanged?:
    | ((isSelected?: (place: KeyPlace) => boolean) => Promise<boolean>)
    | undefined;
  close(): void;
}

const RUN_BYTES = 1_024 * 1_024;
const ITEM_BYTES = 128;

/** Whether the keys depend on each other, as those of a Redis do and those of a file of settings do not. */
export function isCopy({ isStore, scope }: ImportData): boolean {
  return isStore || !scope.isNativeOnly;
}

export function placeOf(item: ImportItem): KeyPlace {
  return 'db' in item ? { db: item.db, key: item.key } : { db: 0, key: bytesOfText(item.key) };
}

/** Whether the item is a whole key, or its last piece. */
export function endsKey(item: ImportItem): boolean {
  return !('isLast' in item) || item.isLast;
}

/** Estimates the memory that the item uses. */
export function sizeOf(item: ImportItem): number {
  if ('leaf' in item) return ITEM_BYTES + item.key.length + item.leaf.length;
  const valueBytes = 'content' in item ? bytesIn(item.content.value) : valueSizeBytes(item.value);
  return ITEM_BYTES + item.key.length + valueBytes;
}

/** Throws `OMNIKV_SOURCE_CHANGED`. `outcome` says what that means for the cluster. */
export async function rejectChanged(data: ImportData, outcome?: string): Promise<void> {
  if ((await data.hasChanged?.()) !== true) return;
  const problem =
    'the Redis has changed while it was read, so the import could lack some data and have other data twice';
  throw new OmnikvError('OMNIKV_SOURCE_CHANGED', outcome ? `${problem}; ${outcome}` : problem, {
    suggestions: [
      'Stop the programs that write to the Redis, and run the same command again.',
      'Or use a dump, which is one consistent state: redis-cli --rdb dump.rdb writes one, and omnikv import reads it.',
      advice`If an inexact import will do, as for a cache: ${again({ 'allow-changes': true })}`,
    ],
  });
}

/** Closing the result closes `staged`. */
export function dataOfText(staged: StagedImport, prefix: string): ImportData {
  const { format, keyCount, work, duplicateCount, hasPieces } = staged;
  const [problem] = staged.libraries.flatMap(({ code }) => checkLibrary(code) ?? []);
  if (problem !== undefined) {
    staged.close();
    throw new OmnikvError('OMNIKV_INVALID_VALUE', `${problem}; nothing was imported`, {
      suggestions: ['Correct the file, then import it again.'],
    });
  }
  return {
    format,
    scope: {
      databases: hasPieces ? ALL_DATABASES : [0],
      prefix: bytesOfText(prefix),
      isNativeOnly: !hasPieces,
    },
    isStore: false,
    keyCount,
    work,
    duplicateCount,
    libraries: staged.libraries,
    obstacleCount: staged.obstacleCount,
    isPartial: staged.isPartial,
    shortfall: staged.shortfall,
    *read() {
      yield* runsOf(staged.records());
      yield* runsOf(staged.pieces());
    },
    keys: () => staged.keys(),
    skippedKeys: () => staged.skippedKeys,
    close: () => staged.close(),
  };
}

function* runsOf(items: Iterable<ImportItem>): Generator<ImportItem[], void> {
  let run: ImportItem[] = [];
  let sizeBytes = 0;
  for (const item of items) {
    run.push(item);
    sizeBytes += sizeOf(item);
    if (sizeBytes < RUN_BYTES) continue;
    yield run;
    [run, sizeBytes] = [[], 0];
  }
  yield run;
}
