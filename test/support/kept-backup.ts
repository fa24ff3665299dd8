/** Watches the archiver of `--backup` as a user does, through `status --json`. */

import type { BackupOverview } from '../../src/features/backup/admin/backup-overview.ts';
import type { TempCluster } from './temp-cluster.ts';
import { pace, until } from './until.ts';

export async function backupIn(cluster: TempCluster): Promise<BackupOverview> {
  return (await cluster.json('status', '--timeout', '5s')).backup as BackupOverview;
}

/** Waits until an archiver other than `oldPid` is in that state, and returns its process. */
export async function untilArchiver(
  cluster: TempCluster,
  state: string,
  oldPid?: number,
): Promise<number> {
  let seen: BackupOverview['archiver'] = null;
  const ask = async () => {
    await pace();
    seen = (await backupIn(cluster)).archiver;
    return seen?.state === state && seen.osPid !== oldPid && (seen.osPid ?? Number.NaN);
  };
  return await until(ask, () => `an archiver that is ${state}: ${JSON.stringify(seen)}`, 120_000);
}
