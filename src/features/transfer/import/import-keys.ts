/** The steps of an import without `--replace`: compare, save what it overwrites, and store the libraries and keys. */

import { advice, again, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  clusterExchange,
  errorOfRejection,
  RejectionError,
  type Exchange,
} from '../../redis/key-readers/index.ts';
import { compareNames, findCollections, findExisting, KeyTally, ownPrefixes } from './compare.ts';
import { compareValues } from './compare-values.ts';
import { isCopy, type ImportData } from './import-data.ts';
import { isRecorded, keyToRecord, recordImport } from './import-record.ts';
import { compareLibraries, findOtherVersions, storeLibraries } from './libraries.ts';
import { OverwrittenKeys } from './overwritten-keys.ts';
import { PlainImport, type PlainOptions } from './plain-import.ts';

export type ImportEvent =
  | { readonly kind: 'notCompared'; readonly keys: 'existing' | 'extra'; readonly reason: string }
  | {
      readonly kind: 'libraries';
      readonly action: 'add' | 'replace' | 'keep';
      readonly libraries: readonly OwnedLibrary[];
    }
  | { readonly kind: 'librariesSkipped'; readonly reason: string };

/**
 * `copy` writes only if the source's scope is empty, and its keys were not imported before (G101).
 * `merge` overwrites the keys that both have, and `keep` leaves them alone.
 */
export type ImportMode = 'copy' | 'merge' | 'keep';

/** What a cluster has that would mix with a copy. */
export interface Mixture {
  readonly different: KeyTally;
  readonly extra: KeyTally;
  readonly libraries: readonly OwnedLibrary[];
  /** The keys that an earlier import has not reached, or that clients have deleted since. */
  readonly missing: KeyTally;
}

export interface ImportOptions extends Omit<PlainOptions, 'keepsExisting'> {
  readonly mode: ImportMode;
  readonly isDryRun: boolean;
  /** Copies the keys even if the cluster rejects the function libraries. */
  readonly skipsUnsupported: boolean;
  /**
   * Is called before the first write if keys will be overwritten, and may throw to prevent that.
   * `collections` are those among them that a source without Redis types cannot replace.
   */
  readonly onExisting: (existing: KeyTally, collections: KeyTally | undefined) => void;
  /** Stores what a merge will overwrite, unless that is nothing. No key is written until this resolves (G101). */
  readonly save?: ((overwritten: OverwrittenKeys) => Promise<void>) | undefined;
  /** Returns the error with which a copy is refused. */
  readonly refuse: (mixture: Mixture) => OmnikvError;
  /** Runs a step that may take long. `share` says how much is done, from 0 to 1. */
  readonly step: <Result>(
    step: 'comparing' | 'saving' | 'importing',
    work: () => Promise<Result>,
    share?: () => number,
  ) => Promise<Result>;
  readonly report: (event: ImportEvent) => void;
}

/** A count is undefined if the cluster was not asked, or did not tell. */
interface Comparison {
  /** The keys of the source that the cluster had, apart from those in `equalCount`. */
  readonly existing?: KeyTally | undefined;
  readonly equalCount?: number | undefined;
  /** The keys that only the cluster has. */
  readonly extra?: KeyTally | undefined;
  /** Why a copy must not be written. */
  readonly refusal?: OmnikvError | undefined;
}

export interface ImportOutcome extends Comparison {
  readonly imported: number;
  /** `isHalfDone` says whether some keys may have been written, and others not. */
  readonly failure?: { readonly cause: unknown; readonly isHalfDone: boolean };
}

/** Removes `--merge` from an advised command, together with the flags that need it. */
const WITHOUT_MERGE = {
  merge: false,
  save: false,
  'no-encrypt': false,
  sse: false,
  'sse-kms-key-id': false,
} as const;

/** The errors with which a working cluster rejects function libraries. */
const REJECTIONS = ['OMNIKV_UPGRADE_PENDING', 'OMNIKV_NOT_ALLOWED', 'OMNIKV_OPERATIONS_FAILED'];

/** Returns a failure instead of throwing it, because the caller must report the stored keys with it. */
export async function importKeys(
  client: Client,
  data: ImportData,
  options: ImportOptions,
): Promise<ImportOutcome> {
  const { mode, step } = options;
  const cluster = clusterExchange(client, sendOptionsOf(options));
  let copy: PlainImport | undefined;
  let isHalfDone = false;
  try {
    const comparison = await (mode === 'copy'
      ? step('comparing', () => checkTarget(cluster, data, options))
      : compare(cluster, data, options));
    if (comparison.refusal !== undefined) return { imported: 0, ...comparison };
    if (!options.isDryRun) await saveOverwritten(client, data, comparison, options);
    await copyLibraries(client, data, options);
    if (options.isDryRun) return { imported: 0, ...comparison };
    // The record comes first, because a killed import cannot add it later.
    if (isCopy(data)) await recordImport(client, await keyToRecord(data), sendOptionsOf(options));
    const evictedCount = await countEvicted(cluster);
    const keepsExisting = mode === 'keep';
    const writer = (copy = new PlainImport(client, { ...options, keepsExisting }));
    isHalfDone = true;
    // A copy with one equal key has only equal ones. They can be fewer than `keyCount`, because each
    // read of an RDB file leaves out the keys that have expired by then.
    if ((comparison.equalCount ?? 0) === 0)
      await step(
        'importing',
        () => writer.store(data),
        () => writer.doneWork / data.work,
      );
    isHalfDone = false;
    await step('comparing', () => checkResult(cluster, data, evictedCount, options));
    const existing = mode === 'keep' ? copy.kept : comparison.existing;
    return { ...comparison, imported: copy.keyCount, existing };
  } catch (error) {
    const cause =
      error instanceof RejectionError ? errorOfRejection('cannot compare', error) : error;
    return { imported: copy?.keyCount ?? 0, failure: { cause, isHalfDone } };
  }
}

async function checkTarget(
  cluster: Exchange,
  data: ImportData,
  options: ImportOptions,
): Promise<Comparison> {
  const { clock = Date.now } = options;
  const prefixes = await ownPrefixes(cluster, data.scope.prefix);
  const { extra, exists } = await compareNames(cluster, data, { ignoresPassing: true, prefixes });
  // `exists` also knows the keys that the source has to skip.
  const hasKeys = exists !== undefined && Iterator.from(data.keys()).some(exists);
  const isRepeat = hasKeys || (await isRecorded(cluster, data));
  const { different, missing, equalCount } = isRepeat
    ? await compareValues(cluster, data, clock, exists ?? (() => false))
    : { different: new KeyTally(), missing: new KeyTally(), equalCount: 0 };
  const libraries = await librariesToReplace(cluster, data);
  const isMixed = different.count + extra.count + missing.count + libraries.length > 0;
  const refusal = isMixed ? options.refuse({ different, extra, missing, libraries }) : undefined;
  return { existing: different, equalCount, extra, refusal };
}

/** A copy under a prefix replaces none, and `copyLibraries` deals with a cluster that rejects libraries. */
async function librariesToReplace(
  cluster: Exchange,
  { libraries, scope }: ImportData,
): Promise<OwnedLibrary[]> {
  try {
    return scope.prefix === '' ? await findOtherVersions(cluster, { libraries }) : [];
  } catch (error) {
    if (isRejection(error)) return [];
    throw error;
  }
}

async function saveOverwritten(
  client: Client,
  data: ImportData,
  { existing }: Comparison,
  options: ImportOptions,
): Promise<void> {
  const { save, clock = Date.now } = options;
  if (save === undefined) return;
  const sendOptions = sendOptionsOf(options);
  const libraries = await librariesToReplace(clusterExchange(client, sendOptions), data);
  const overwritten = new OverwrittenKeys(client, libraries, clock, sendOptions);
  await options
    .step('saving', async () => {
      if (existing?.count !== 0) await overwritten.read(data.keys());
      if (overwritten.keyCount + libraries.length > 0) await save(overwritten);
    })
    .finally(() => overwritten.close());
}

async function compare(
  cluster: Exchange,
  data: ImportData,
  options: ImportOptions,
): Promise<Comparison> {
  const { clock = Date.now, step } = options;
  const attempt = (keys: 'existing' | 'extra', search: () => Promise<KeyTally>) =>
    step('comparing', search).catch((error: unknown) => {
      if (!(error instanceof RejectionError)) throw error;
      options.report({ kind: 'notCompared', keys, reason: reasonOf(error) });
      return undefined;
    });
  let existing = await attempt('existing', () => findExisting(cluster, data));
  let equalCount: number | undefined;
  if (existing !== undefined && existing.count > 0 && options.mode === 'merge') {
    if (options.isDryRun) {
      const { different } = await step('comparing', () => compareValues(cluster, data, clock));
      [existing, equalCount] = [different, existing.count - different.count];
    }
    const collections =
      data.scope.isNativeOnly && options.replacesAnyType !== true
        ? await findCollections(cluster, data.keys())
        : undefined;
    if (existing.count > 0) options.onExisting(existing, collections);
  }
  if (!data.isStore) return { existing, equalCount };
  const extra = await attempt('extra', async () => (await compareNames(cluster, data)).extra);
  return { existing, equalCount, extra };
}

/** Returns undefined if the cluster does not tell. */
async function countEvicted(cluster: Exchange): Promise<number | undefined> {
  const [answer] = await cluster(0, [HIDDEN.eviction.encode([])]);
  return HIDDEN.eviction.tryDecode(answer)?.evictedKeyCount;
}

/** Throws if the cluster lacks keys or writes of the source, although every write has succeeded. */
async function checkResult(
  cluster: Exchange,
  data: ImportData,
  evictedCount: number | undefined,
  { clock = Date.now }: ImportOptions,
): Promise<void> {
  if ((await countEvicted(cluster)) !== evictedCount) {
    const { missing } = await compareValues(cluster, data, clock);
    if (missing.count > 0) {
      throw new OmnikvError(
        'OMNIKV_PARTLY_DONE',
        `the cluster is full, and has evicted ${missing.count} of them`,
        {
          suggestions: [
            advice`Give the cluster more space. To see its limit and its eviction policies: ${omnikv`quota`}`,
            advice`Then add the missing keys: ${again({ ...WITHOUT_MERGE, 'keep-existing': true })}`,
          ],
        },
      );
    }
  }
  if ((await data.hasChanged?.()) !== true) return;
  throw new OmnikvError(
    'OMNIKV_PARTLY_DONE',
    'the Redis has changed since it was read, and the cluster lacks those writes',
    {
      suggestions: [
        advice`Stop the programs that write to the Redis. Then see what differs: ${again({ ...WITHOUT_MERGE, compare: true, 'keep-existing': false })}`,
      ],
    },
  );
}

function isRejection(error: unknown): error is OmnikvError {
  return error instanceof OmnikvError && REJECTIONS.includes(error.code);
}

/** A prefix puts a copy beside the live keys, so it must not replace the live code either. */
async function copyLibraries(
  client: Client,
  { libraries, scope }: ImportData,
  options: ImportOptions,
): Promise<void> {
  const sendOptions = sendOptionsOf(options);
  const keeps = options.mode !== 'merge' || scope.prefix !== '';
  try {
    const cluster = clusterExchange(client, sendOptions);
    const { add, replace } = await compareLibraries(cluster, { libraries });
    if (add.length > 0) options.report({ kind: 'libraries', action: 'add', libraries: add });
    if (replace.length > 0)
      options.report({ kind: 'libraries', action: keeps ? 'keep' : 'replace', libraries: replace });
    if (options.isDryRun) return;
    await storeLibraries(client, { libraries: keeps ? add : [...add, ...replace] }, sendOptions);
  } catch (error) {
    if (!isRejection(error) || !options.skipsUnsupported) throw error;
    options.report({ kind: 'librariesSkipped', reason: error.message });
  }
}

function sendOptionsOf({ deadlineMs, signal }: ImportOptions) {
  return { ...(deadlineMs !== undefined && { deadlineMs }), signal };
}
