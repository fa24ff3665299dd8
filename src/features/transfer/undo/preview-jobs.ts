/** Gathers what the past and the cluster show about jobs, before an undo asks. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { readLogPages } from '../../backup/archive/archive-calls.ts';
import type { Client } from '../../../core/client/index.ts';
import type { JobKeys } from '../../queues/job-queues/index.ts';
import { clusterExchange, readAppliedIdx } from '../../redis/key-readers/index.ts';
import { forecastJobs, type QueueForecast } from './forecast.ts';
import { keysOfCluster, keysOfState, type State } from './job-keys.ts';
import { listJobs, type Listing } from './list-jobs.ts';
import { OldResults } from './old-results.ts';
import { findOwnKeys } from './own-keys.ts';
import { laterSourcesOf, obstacleToCarrying, type Interval } from './past/interval.ts';
import { stateBefore, type Entry, type PastStates } from './past/past.ts';
import { listState } from './plan-carrying.ts';
import type { Restored } from './sort-jobs.ts';
import { UsedIds } from './used-ids.ts';

export interface PreviewRequest {
  readonly past: PastStates;
  readonly client: Client;
  readonly signal: AbortSignal;
  /** The state to which the undo goes back. */
  readonly state: State;
  readonly scope: { readonly databases: readonly number[]; readonly prefix: string };
  /** Undefined unless that state precedes a flush, and the later changes could be read. */
  readonly interval: Interval | undefined;
  /** Whether the user has already chosen to keep the newer jobs. */
  readonly keepsJobs: boolean;
  /** Whether they may be kept although the user has not asked for it. */
  readonly offersJobs: boolean;
}

export interface JobPreview {
  readonly queues: readonly QueueForecast[];
  readonly unrecognised: Listing['unrecognised'];
  /** Also true if all jobs have ended. */
  readonly hasQueues: boolean;
  /** Whether a flush has removed the restored jobs, and only clients have written since. */
  readonly isAfterFlush: boolean;
  /** Whether newer jobs could be told from the restored ones, even if the store has no queue so far. */
  readonly canCarry: boolean;
  readonly mayKeepJobs: boolean;
  /** Whether it is certain that no job could be carried so far. */
  readonly hasNoneToKeep: boolean;
  /** Why newer jobs may be missing from the counts, or undefined if none is. */
  readonly omission: string | undefined;
}

/** Each later flush costs a replay, so an application that flushes all the time must not delay the undo. */
const MAX_COUNTED_FLUSHES = 10;

export async function previewJobs(request: PreviewRequest): Promise<JobPreview> {
  const { past, client, signal, state, scope, interval } = request;
  const isAfterFlush =
    interval !== undefined &&
    interval.databases.every((db) => interval.flush.databases.includes(db)) &&
    interval.changes.every(({ change }) => change === 'flushed');
  const canCarry =
    isAfterFlush && scope.prefix === '' && obstacleToCarrying(interval, past) === undefined;
  const restored = { ...select(await listState(state, scope.databases), scope.prefix), state };
  const newer: Listing[] = [];
  const listNewer = async (databases: readonly JobKeys[]): Promise<Listing> => {
    const known = [restored, ...newer].flatMap((each) => each.queues);
    const listing = select(await listJobs(databases, known), scope.prefix);
    if (!canCarry) return listing;
    return { ...listing, jobs: [...(await findOwnKeys(listing.jobs, databases, state)).keys()] };
  };
  const gap = interval && past.gapAfter({ ...interval.flush, databases: interval.databases });
  // The nodes record flushes and undos apart from their log, but an archive's gap can hide them.
  const doubt = past.location === undefined ? interval && past.doubtAbout(interval.flush) : gap;
  const hasAllChanges = doubt === undefined;
  const sources = interval ? laterSourcesOf(interval) : [];
  let omission = doubt ?? (sources.length > 0 ? gap : undefined);
  if (sources.length > 0 && !isAfterFlush) omission ??= 'keys were also swapped or replaced';
  if (sources.length > MAX_COUNTED_FLUSHES && !request.keepsJobs)
    omission ??= `there were ${sources.length} of them`;
  for (const { index, databases } of omission === undefined ? sources : []) {
    signal.throwIfAborted();
    const { stateMachine } = await stateBefore(past, { history: interval!.flush.history, index });
    newer.push(await listNewer(databases.map((db) => keysOfState(stateMachine, db))));
  }
  const cluster = clusterExchange(client, {});
  newer.push(await listNewer(scope.databases.map((db) => keysOfCluster(cluster, db))));
  const results = await OldResults.find(restored, scope);
  const returning = withJobsOf(newer.slice(0, -1), restored);
  const mayCarry = canCarry && (request.keepsJobs || request.offersJobs);
  const since = isAfterFlush
    ? {
        used: await readUsedIds(returning, results, interval.flush, request),
        hasAllChanges,
        mayCarry,
      }
    : undefined;
  const queues = forecastJobs(restored, newer, since, results);
  if (omission !== undefined) for (const { unknown } of queues) unknown.add('newer');
  const hasQueues = [restored, ...newer].some(
    (each) => each.queues.length > 0 || (each.hasRegistry && scope.prefix === ''),
  );
  return {
    queues,
    unrecognised: newer.flatMap((each) => each.unrecognised),
    hasQueues,
    isAfterFlush,
    canCarry,
    // The producers may add jobs until the exchange, so a queue without newer ones counts too.
    mayKeepJobs: hasQueues && canCarry,
    hasNoneToKeep:
      omission === undefined &&
      queues.every((each) => each.newer.every(({ fate }) => fate !== 'carried')),
    omission,
  };
}

function select(
  { queues, jobs, counters, unrecognised, ...rest }: Listing,
  prefix: string,
): Listing {
  const isSelected = ({ key }: { readonly key: string }): boolean => key.startsWith(prefix);
  return {
    queues: queues.filter(({ queue }) => queue.stores.some(isSelected)),
    jobs: jobs.filter(({ store }) => isSelected(store)),
    counters: counters.filter(isSelected),
    unrecognised: unrecognised.filter(isSelected),
    ...rest,
  };
}

function withJobsOf(others: readonly Listing[], restored: Restored): Restored {
  const all = [restored, ...others];
  return {
    ...restored,
    queues: all.flatMap(({ queues }) => queues),
    jobs: all.flatMap(({ jobs }) => jobs),
  };
}

/** The undo needs none of these entries, so a failure only leaves the evidence incomplete. */
async function readUsedIds(
  restored: Restored,
  results: OldResults,
  flush: Entry,
  { past, client, signal }: PreviewRequest,
): Promise<UsedIds> {
  const isContinuous = past.location === undefined || past.gapAfter(flush) === undefined;
  // After a gap of an archive, the cluster's indices may be those of another history.
  const toIdx = isContinuous ? await readAppliedIdx(client, {}) : Infinity;
  const used = new UsedIds(restored, flush.index + 1, toIdx, results);
  const readPast = () =>
    past.readEntries({ ...flush, index: used.nextIdx }, toIdx, (entry, index) => {
      signal.throwIfAborted();
      used.read(entry, index);
    });
  const readCluster = async (): Promise<void> => {
    let index = used.nextIdx;
    for await (const page of readLogPages((body) => client.send(body), { fromIdx: index, toIdx }))
      for (const entry of page) used.read(entry, index++);
  };
  // An archive lacks the last entries, and the nodes drop those that it has stored since it was listed.
  const steps = [readPast, readCluster, () => past.catchUp(), readPast, readCluster];
  for (const step of isContinuous ? steps : [readPast]) {
    if (used.isComplete) break;
    await step().catch((error: unknown) => {
      if (signal.aborted || !(error instanceof OmnikvError)) throw error;
    });
  }
  return used;
}
