/** Tries new settings on the store, before they replace those of a working archiver. */

import { errorIdOf } from '../../base/errors.js';
import type { BackupConfig } from '../../io/config/backup-config.js';
import { openStore, withKey } from '../object-store/index.js';
import { failureOf } from '../object-store/store.js';
import { readBackupAccess, setVariables } from './backup-access.js';
import { Catalog } from './read/catalog.js';
import { archiveStoreOf, runTask } from './real-store.js';
import { hasArchive, placeBelow } from './successor-places.js';

const TRIAL_MS = 10_000;

/** Only reads. Throws if the store rejects the settings or the key does not fit, but not for an outage. */
export async function tryBackup(config: BackupConfig, clusterId: string): Promise<void> {
  const { key, variables } = await readBackupAccess(config);
  const signal = AbortSignal.timeout(TRIAL_MS);
  const resetVariables = setVariables(variables);
  try {
    const below = placeBelow(config.location, clusterId);
    // A policy may allow the listing of the location alone.
    const isContinued = await hasArchive(below, { signal }).catch(() => false);
    const store = await openStore(isContinued ? below : config.location);
    await runTask(new Catalog(archiveStoreOf(withKey(store, key), signal)).open());
  } catch (error) {
    if (failureOf(error) === 'rejected' || errorIdOf(error) === 'OMNIKV_KEY_FILE') throw error;
  } finally {
    resetVariables();
  }
}
