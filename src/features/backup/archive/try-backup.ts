/** Tries settings on the store, before their archiver replaces a working one. */

import { randomBytes } from 'node:crypto';

import { readBackupConfig, type BackupConfig } from '../cluster/backup-config.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { openStore, withKey, type EncryptionKey } from '../object-store/index.ts';
import { failureOf, readAll, StoreError } from '../object-store/store.ts';
import { checkBackup, setVariables } from './backup-access.ts';
import { idsOf, isArchiveOf, readLineage } from './inherit-archive.ts';
import { pointersIn } from './model/names.ts';
import type { ArchiveStore } from './model/ports.ts';
import { mountGuardFor } from './mount-guard.ts';
import { Catalog } from './read/catalog.ts';
import { archiveStoreOf, runTask } from './real-store.ts';
import { hasArchive, placeBelow } from './successor-places.ts';
import { ForeignArchiveError, rejectForeign } from './write/archiver.ts';

const RETRY_MS = 2_000;

/**
 * Throws unless an archiver could work now. Only the newest objects show whether the key fits, so this
 * lists the whole archive. The caller must bound the time between two calls of `onProgress`.
 * Resolves to the id of the cluster whose archive is there, or to undefined for an empty place.
 */
export async function tryBackup(
  cluster: Cluster,
  config: BackupConfig,
  onProgress: () => void,
): Promise<string | undefined> {
  const { key, variables } = await checkBackup(cluster.layout, config);
  await mountGuardFor(cluster, config.location)?.check({ isTrial: true });
  const resetVariables = setVariables(variables);
  try {
    const fullError = await tryWriting(config).catch((error: unknown) => {
      if (error instanceof StoreError && error.failure === 'full') return error;
      throw error;
    });
    const owner = await tryReading(cluster, config.location, key, onProgress);
    // The archiver can prune its own archive, and new settings may let it delete more. In any other
    // full store, it could not even begin.
    const isInUse =
      owner === cluster.clusterId && readBackupConfig(cluster)?.location === config.location;
    if (fullError !== undefined && !isInUse) throw fullError;
    return owner;
  } finally {
    resetVariables();
  }
}

async function tryWriting({ location, appendOnly = false }: BackupConfig): Promise<undefined> {
  const store = await openStore(location, { retryMs: RETRY_MS });
  // Every reader of an archive ignores a name that begins with a dot.
  const name = `.trial-${randomBytes(8).toString('hex')}`;
  try {
    await store.put(name, new Uint8Array(1), { ifAbsent: true });
  } catch (error) {
    // A repeated request may find the object of the first one.
    if (failureOf(error) !== 'exists') throw error;
  }
  try {
    await readAll(store.get(name));
  } finally {
    // An archiver that may not delete still stores every write.
    if (!appendOnly) await store.delete(name).catch(() => undefined);
  }
}

async function tryReading(
  cluster: Cluster,
  location: string,
  key: EncryptionKey | undefined,
  onProgress: () => void,
): Promise<string | undefined> {
  const below = placeBelow(location, cluster.clusterId);
  const isContinued = await hasArchive(below, {}, onProgress).catch((error: unknown) => {
    if (failureOf(error) === 'unavailable') throw error;
    // A policy may allow the listing of the location alone.
    return false;
  });
  const store = await openStore(isContinued ? below : location, { retryMs: RETRY_MS });
  const catalog = new Catalog(withProgress(archiveStoreOf(withKey(store, key)), onProgress));
  await runTask(catalog.open());
  rejectForeign(store.location, catalog.names);
  const pointers = pointersIn(catalog.otherNames);
  const owner = catalog.clusterId ?? pointers[0]?.clusterId;
  if (owner === undefined || owner === cluster.clusterId) return owner;
  const foreign = new ForeignArchiveError(catalog, owner, cluster.clusterId);
  // The archiver itself checks that the earlier cluster no longer writes.
  if (isArchiveOf(foreign, idsOf(await readLineage(cluster, {})))) return owner;
  throw foreign;
}

function withProgress(store: ArchiveStore, onProgress: () => void): ArchiveStore {
  return {
    ...store,
    get(name) {
      onProgress();
      return store.get(name);
    },
    scan: (visit, from) =>
      store.scan((object) => {
        onProgress();
        visit(object);
      }, from),
  };
}
