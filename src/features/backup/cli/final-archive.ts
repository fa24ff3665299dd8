/** Lets the archive get the last writes before `destroy` removes the nodes, and tells whether it has (Y70). */

import { OmnikvError } from '../../../core/base/errors.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { nodesThatAre } from '../../../core/admin/index.ts';
import { savedReportsOf } from '../cluster/archive-writer.ts';
import { readArchiverRecord } from '../cluster/archiver-record.ts';
import { awaitArchiver, startArchiver } from '../cluster/archiver-process.ts';
import {
  configuredLocation,
  findArchiver,
  isBackupConfigured,
} from '../cluster/archiver-record.ts';
import {
  identifyCluster,
  isForeignArchive,
  type LocalCluster,
  type StopReport,
} from '../../../core/cluster/index.ts';
import type { KeptArchive } from '../../../core/cluster/destroy-cluster.ts';
import { hasQuorum } from '../../hosts/cluster/with-credential.ts';
import { checkStoppedArchive, countLaterWrites } from './stopped-archive.ts';

/** A slower archive costs only the disk space of the data that is moved aside. */
const CATCH_UP_MS = 60_000;
/** A running archiver reports several times within this. */
const SILENT_MS = 15_000;
/** A report that is slow on its way makes the archive look more recent than it is. */
const TRANSIT_MS = 250;
const POLL_MS = 200;

/** Call this while the nodes run. Resolves to undefined if the cluster has no archive. */
export async function completeArchive(cluster: LocalCluster): Promise<KeptArchive | undefined> {
  const isConfigured = isBackupConfigured(cluster);
  // The members on other hosts keep the data, and an archiver elsewhere follows them.
  const hasReports = cluster.network.remotePids.length === 0 && savedReportsOf(cluster).length > 0;
  // A copy has the reports of its original's archive.
  const isReported = hasReports && identifyCluster(cluster).copy?.archives.length !== 0;
  if (!isConfigured && !isReported) return undefined;
  const archivedIdx = await catchUp(cluster, isConfigured).catch((error: unknown) => {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  });
  const location = await configuredLocation(cluster);
  const isForeign =
    readArchiverRecord(cluster)?.failure?.code === 'OMNIKV_IDENTITY_MISMATCH' ||
    (location !== undefined &&
      location === identifyCluster(cluster).archive &&
      isForeignArchive(cluster, location));
  if (isConfigured && isForeign) return undefined;
  const isComplete = async (stopped: StopReport): Promise<boolean> => {
    const record = isConfigured ? readArchiverRecord(cluster) : undefined;
    if (record && (await checkStoppedArchive(cluster, record, stopped)).kind === 'complete')
      return true;
    return (await countLaterWrites(cluster, stopped, archivedIdx ?? 0)) === 0;
  };
  return { location, isComplete };
}

/** This directory's archiver says at its stop where it has ended. For another one, this resolves to that index. */
async function catchUp(cluster: LocalCluster, isConfigured: boolean): Promise<number | undefined> {
  if ((await nodesThatAre(cluster, 'running')).length === 0 || !(await hasQuorum(cluster)))
    return undefined;
  if (isConfigured) {
    if ((await findArchiver(cluster)) === undefined) await startArchiver(cluster, {});
    if ((await awaitArchiver(cluster, CATCH_UP_MS)).state !== 'standby') return undefined;
  }
  return await awaitReport(cluster);
}

/** Waits until an archiver reports that it has every write which was acknowledged before this call. */
async function awaitReport(cluster: LocalCluster): Promise<number | undefined> {
  const client = await cluster.connect();
  const status = async () => JSON.parse((await client.send({ kind: 'status' })).json) as NodeStatus;
  try {
    const { decidedIdx } = await status();
    for (const sinceMs = nowMs(); nowMs() - sinceMs < CATCH_UP_MS;) {
      const waitedMs = nowMs() - sinceMs;
      const reports = (await status()).archive?.archives ?? [];
      if (reports.some(({ ageMs }) => ageMs !== null && ageMs + TRANSIT_MS < waitedMs))
        return decidedIdx;
      if (reports.every(({ reportAgeMs }) => reportAgeMs >= SILENT_MS)) break;
      await sleep(POLL_MS);
    }
    return undefined;
  } finally {
    client.close();
  }
}
