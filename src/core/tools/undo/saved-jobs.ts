/** Finds the jobs that an undo has taken out of the cluster, without the help of a past. */

import { setImmediate } from 'node:timers/promises';

import { KvStateMachine } from '../../logic/kv/kv-state-machine.js';
import { openBackup } from '../backup/open-backup.js';
import { readOpenSnapshot } from '../backup/read-snapshot.js';
import type { EncryptionKey } from '../object-store/index.js';
import { ALL_DATABASES } from '../redis-transfer/index.js';
import { listState } from './plan-carrying.js';

/** Counts the jobs in a file of replaced keys that no worker has started. */
export async function countSavedJobs(
  location: string,
  key: EncryptionKey | undefined,
): Promise<number> {
  const state = new KvStateMachine();
  const { file, name } = await openBackup(location, key);
  try {
    for (const { part, snapshotIdx } of readOpenSnapshot(file, name)) {
      if (part.kind === 'end') state.endLoading(snapshotIdx);
      else state.load(part);
      await setImmediate();
    }
  } finally {
    file.close();
  }
  const { jobs } = await listState(state, ALL_DATABASES);
  return jobs.filter((job) => job.state !== 'running').length;
}
