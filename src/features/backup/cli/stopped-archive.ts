/**
 * Finds out what an archive holds after a stop (Y65).
 *
 * The archiver needs running nodes, so it stops first, and clients can still write after its last
 * request. Only the logs of the stopped nodes show whether they did. This process never touches the
 * archive, which may be on a dead mount, and relies on the archiver's last listing instead (Y64).
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { reportsOf } from '../cluster/archive-writer.ts';
import { readArchiverRecord, type ArchiverRecord } from '../cluster/archiver-record.ts';
import { configuredLocation } from '../cluster/archiver-record.ts';
import type { Cluster, StopReport } from '../../../core/cluster/index.ts';

const READ_LOGS_MS = 5_000;

export type StoppedArchive = {
  /** The Unix time up to which the archive has the writes, if that is known. */
  readonly untilMs: number | undefined;
} & (
  | { readonly kind: 'complete' }
  | { readonly kind: 'empty' }
  | { readonly kind: 'behind'; readonly entryCount: number }
  | { readonly kind: 'unconfirmed'; readonly reason: string }
);

/**
 * `archiver` is the process that ran before the stop. Without `stopped`, the cluster goes on serving,
 * and `complete` covers only the writes that were acknowledged before the archiver stopped.
 */
export async function checkStoppedArchive(
  cluster: Cluster,
  archiver: ArchiverRecord | undefined,
  stopped?: StopReport,
): Promise<StoppedArchive> {
  const stored = archiver && readArchiverRecord(cluster);
  const record = stored?.osPid === archiver?.osPid ? stored : archiver;
  const { end, isComplete = false } = record ?? {};
  if (end === null) return { kind: 'empty', untilMs: undefined };
  const untilMs = end?.timeMs ?? (await lastReportedTime(cluster));
  const entryCount =
    stopped === undefined ? 0 : end && (await countLaterWrites(cluster, stopped, end.idx));
  if (entryCount === 0 && isComplete) return { kind: 'complete', untilMs };
  if (entryCount !== undefined && entryCount > 0) return { kind: 'behind', entryCount, untilMs };
  return { kind: 'unconfirmed', reason: whyUnconfirmed(record), untilMs };
}

function whyUnconfirmed(record: ArchiverRecord | undefined): string {
  if (record === undefined) return 'the archiver was not running';
  if (record.failure !== undefined) return record.failure.message;
  if (record.state === 'standby') return 'another archiver writes it';
  if (record.isComplete !== true) return 'the archiver could not confirm that it has stored them';
  return record.end === undefined
    ? 'the archiver of an earlier release does not say where it has ended'
    : "the nodes' logs could not be read";
}

/**
 * Resolves to undefined if a log cannot be read in time. Undecided entries count too, because a killed
 * node may not have recorded the decision of a write that it has acknowledged.
 */
export async function countLaterWrites(
  { layout }: Cluster,
  { nodes }: StopReport,
  fromIdx: number,
): Promise<number | undefined> {
  const { countEntriesFrom } = await import('../snapshots/node-source.ts');
  const { mayChangeData } = await import('../archive/model/changes-data.ts');
  const options = { matches: mayChangeData, signal: AbortSignal.timeout(READ_LOGS_MS) };
  // A node that was down has no later write, and may have lost its files.
  const ran = nodes.filter(({ outcome }) => outcome !== 'alreadyDown');
  let count = 0;
  try {
    for (const { pid } of ran.length > 0 ? ran : nodes)
      count = Math.max(
        count,
        await countEntriesFrom(layout.nodeDataDirectory(pid), fromIdx, options),
      );
    return count;
  } catch (error) {
    if (error instanceof OmnikvError || options.signal.aborted) return undefined;
    throw error;
  }
}

/** When the archive last had every write, according to the reports that this host's nodes have saved. */
async function lastReportedTime(cluster: Cluster): Promise<number | undefined> {
  const own = await configuredLocation(cluster);
  if (own === undefined) return undefined;
  const times = reportsOf(cluster, own).flatMap(({ archive }) => archive ?? []);
  return times.length === 0 ? undefined : Math.max(...times);
}
