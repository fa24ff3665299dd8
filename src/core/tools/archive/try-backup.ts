/** Tries settings on the store, before their archiver replaces a working one. */

import { randomBytes } from 'node:crypto';

import type { BackupConfig } from '../../io/config/backup-config.js';
import type { Cluster } from '../../management/cluster/directory/find-cluster.js';
import { openStore, withKey, type EncryptionKey } from '../object-store/index.js';
import { failureOf, readAll } from '../object-store/store.js';
import { checkBackup, setVariables } from './backup-access.js';
import { readPredecessors } from './continue-archive.js';
import { pointersIn } from './model/names.js';
import { Catalog } from './read/catalog.js';
import { archiveStoreOf, runTask } from './real-store.js';
import { hasArchive, placeBelow } from './successor-places.js';
import { ForeignArchiveError, rejectForeign } from './write/archiver.js';

const RETRY_MS = 2_000;
/** A large archive takes longer to list, which is no fault of the settings. */
const READING_MS = 8_000;

/** Throws if an archiver could not work now. The caller must bound the time. */
export async function tryBackup(cluster: Cluster, config: BackupConfig): Promise<void> {
  const { key, variables } = await checkBackup(cluster.layout, config);
  const resetVariables = setVariables(variables);
  try {
    await tryWriting(config);
    const signal = AbortSignal.timeout(READING_MS);
    await tryReading(cluster, config.location, key, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  } finally {
    resetVariables();
  }
}

async function tryWriting({ location, appendOnly = false }: BackupConfig): Promise<void> {
  const store = await openStore(location, { retryMs: RETRY_MS });
  // Every reader of an archive ignores a name that begins with a dot.
  const name = `.trial-${randomBytes(8).toString('hex')}`;
  try {
    await store.put(name, new Uint8Array(1), { ifAbsent: true });
  } catch (error) {
    // An archiver prunes a full store, and the new settings may let it delete more.
    if (failureOf(error) === 'full') return;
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
  signal: AbortSignal,
): Promise<void> {
  const below = placeBelow(location, cluster.clusterId);
  // A policy may allow the listing of the location alone.
  const isContinued = await hasArchive(below, { signal }).catch(() => false);
  const store = await openStore(isContinued ? below : location, { retryMs: RETRY_MS });
  const catalog = new Catalog(archiveStoreOf(withKey(store, key), signal));
  await runTask(catalog.open());
  rejectForeign(store.location, catalog.names);
  const pointers = pointersIn(catalog.otherNames);
  const owner = catalog.clusterId ?? pointers[0]?.clusterId;
  if (owner === undefined || owner === cluster.clusterId) return;
  if (!(await readPredecessors(cluster, { signal })).includes(owner))
    throw new ForeignArchiveError(store.location, { owner, pointers }, cluster.clusterId);
}
