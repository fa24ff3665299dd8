/** The steps of an import without `--replace`: compare, copy the function libraries, and store each key. */

import { OmnikvError, reasonOf } from '../../base/errors.js';
import type { OwnedLibrary } from '../../logic/kv/redis/libraries.js';
import type { Client } from '../../runtime/client/index.js';
import { clusterExchange, lacksRedisReads, RejectionError } from '../redis-transfer/index.js';
import { compareNames, findCollections, findExisting, type KeyTally } from './compare.js';
import type { ImportData } from './import-data.js';
import { compareLibraries, storeLibraries } from './libraries.js';
import { PlainImport, type PlainOptions } from './plain-import.js';

export type ImportEvent =
  | { readonly kind: 'notCompared'; readonly keys: 'existing' | 'extra'; readonly reason: string }
  | {
      readonly kind: 'libraries';
      readonly action: 'add' | 'replace' | 'keep';
      readonly libraries: readonly OwnedLibrary[];
    }
  | { readonly kind: 'librariesSkipped'; readonly reason: string };

export interface ImportOptions extends PlainOptions {
  readonly isDryRun: boolean;
  /** Copies the keys even if the cluster rejects the function libraries. */
  readonly skipsUnsupported: boolean;
  /**
   * Is called before the first write if keys will be overwritten, and may throw to prevent that.
   * `collections` are those among them that a source without Redis types cannot replace.
   */
  readonly onExisting: (existing: KeyTally, collections: KeyTally | undefined) => void;
  /** Runs a step that may take long. `share` says how much is done, from 0 to 1. */
  readonly step: <Result>(
    step: 'comparing' | 'importing',
    work: () => Promise<Result>,
    share?: () => number,
  ) => Promise<Result>;
  readonly report: (event: ImportEvent) => void;
}

/** A tally is undefined if the cluster was not asked, or did not tell. */
interface Comparison {
  /** The keys of the source that the cluster had. */
  readonly existing?: KeyTally | undefined;
  /** The keys that only the cluster has. */
  readonly extra?: KeyTally | undefined;
}

export interface ImportOutcome extends Comparison {
  readonly imported: number;
  /** `hasBegun` says whether keys may have been written. */
  readonly failure?: { readonly cause: unknown; readonly hasBegun: boolean };
}

/** The errors with which a working cluster rejects function libraries. */
const REJECTIONS = ['OMNIKV_UPGRADE_PENDING', 'OMNIKV_NOT_ALLOWED', 'OMNIKV_OPERATIONS_FAILED'];

/** Returns a failure instead of throwing it, because the caller must report the stored keys with it. */
export async function importKeys(
  client: Client,
  data: ImportData,
  options: ImportOptions,
): Promise<ImportOutcome & { readonly warning?: string | undefined }> {
  const copy = new PlainImport(client, options);
  let hasBegun = false;
  try {
    const comparison = await compare(client, data, options);
    await copyLibraries(client, data, options);
    if (options.isDryRun) return { imported: 0, ...comparison };
    hasBegun = true;
    await options.step(
      'importing',
      () => copy.store(data),
      () => copy.doneWork / data.work,
    );
    return {
      imported: copy.keyCount,
      existing: options.keepsExisting === true ? copy.kept : comparison.existing,
      extra: comparison.extra,
      warning: await data.changeWarning(),
    };
  } catch (cause) {
    return { imported: copy.keyCount, failure: { cause, hasBegun } };
  }
}

async function compare(
  client: Client,
  data: ImportData,
  options: ImportOptions,
): Promise<Comparison> {
  const cluster = clusterExchange(client, sendOptionsOf(options));
  const attempt = (keys: 'existing' | 'extra', search: () => Promise<KeyTally>) =>
    options.step('comparing', search).catch((error: unknown) => {
      if (!(error instanceof RejectionError || lacksRedisReads(error))) throw error;
      options.report({ kind: 'notCompared', keys, reason: reasonOf(error) });
      return undefined;
    });
  const existing = await attempt('existing', () => findExisting(cluster, data.keys()));
  if (existing !== undefined && existing.count > 0 && options.keepsExisting !== true) {
    const collections = data.scope.isNativeOnly
      ? await findCollections(cluster, data.keys())
      : undefined;
    options.onExisting(existing, collections);
  }
  if (!data.isStore) return { existing };
  const extra = await attempt('extra', async () => (await compareNames(cluster, data)).extra);
  return { existing, extra };
}

/** A prefix puts a copy beside the live keys, so it must not replace the live code either. */
async function copyLibraries(
  client: Client,
  { libraries, scope }: ImportData,
  options: ImportOptions,
): Promise<void> {
  const sendOptions = sendOptionsOf(options);
  const keeps = options.keepsExisting === true || scope.prefix !== '';
  try {
    const cluster = clusterExchange(client, sendOptions);
    const { add, replace } = await compareLibraries(cluster, { libraries });
    if (add.length > 0) options.report({ kind: 'libraries', action: 'add', libraries: add });
    if (replace.length > 0)
      options.report({ kind: 'libraries', action: keeps ? 'keep' : 'replace', libraries: replace });
    if (options.isDryRun) return;
    await storeLibraries(client, { libraries: keeps ? add : [...add, ...replace] }, sendOptions);
  } catch (error) {
    const isRejected = error instanceof OmnikvError && REJECTIONS.includes(error.code);
    if (!isRejected || !options.skipsUnsupported) throw error;
    options.report({ kind: 'librariesSkipped', reason: error.message });
  }
}

function sendOptionsOf({ deadlineMs, signal }: ImportOptions) {
  return { ...(deadlineMs !== undefined && { deadlineMs }), signal };
}
