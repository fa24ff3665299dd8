/** Finds the newer jobs of an undo that has exchanged the keys, and what must be saved beside them. */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { ArchiveSource } from '../../backup/archive/index.ts';
import type { Job } from '../../queues/job-queues/index.ts';
import type { SettledJob } from './carry-jobs.ts';
import { repeatsAfterFlush } from './forecast.ts';
import { cannotCarry, intervalOf, laterSourcesOf, obstacleToCarrying } from './past/interval.ts';
import { stateBefore, type PastStates } from './past/past.ts';
import { undoOf, type Undo } from './past/undone-flushes.ts';
import { listState, planCarrying, type CarryingPlan } from './plan-carrying.ts';
import { removeJobs } from './remove-carried.ts';
import { UsedIds, worksOf } from './used-ids.ts';

export interface Carrying {
  readonly past: PastStates;
  readonly undo: Pick<Undo, 'id' | 'before'>;
  readonly plan: CarryingPlan;
  /** The restored jobs that may run for a second time. */
  readonly repeating: readonly Job[];
  /** False if the log does not show every job, so that other restored jobs may have run too. */
  readonly hasAllRepeats: boolean;
  /** Whether the databases had a job queue, before the flush or after it. */
  readonly hasQueues: boolean;
}

/** A source that may hold jobs which were not carried. */
export type Rest = CarryingPlan['sources'][number] & {
  /** Whether workers have all these jobs, so that running them from a file would usually repeat them. */
  readonly isOnlyRunning: boolean;
  /** How many of these jobs a failure has left for a later run to carry (G95). */
  readonly pendingCount: number;
  /** Rebuilds the source's state without the carried jobs. */
  readonly replay: () => Promise<ArchiveSource>;
};

export async function prepareCarrying(
  past: PastStates,
  undo: Carrying['undo'],
  signal: AbortSignal,
): Promise<Carrying> {
  const { history, index } = undo.before;
  const replay = async (at: number) => {
    signal.throwIfAborted();
    return (await stateBefore(past, { history, index: at })).stateMachine;
  };
  const flush = await past.flushAt(index, history);
  if (flush === undefined)
    throw cannotCarry('the undo went back to a moment that is not just before a flush', '');
  const changes = await past.changesAfter(flush);
  const found = changes.map(undoOf).find((each) => each?.id === undo.id);
  if (found === undefined) throw cannotCarry('the undo is not recorded', '');
  const { databases, exchange } = found;
  const interval = intervalOf(flush, databases, changes, exchange);
  const obstacle = obstacleToCarrying(interval, past, exchange);
  if (obstacle !== undefined) throw cannotCarry(obstacle, '');
  const state = await replay(index);
  const restored = { ...(await listState(state, databases)), state };
  const sources = [...laterSourcesOf(interval), { index: exchange.index, databases }];
  const plan = await planCarrying(restored, sources, replay);
  const used = new UsedIds(restored, index + 1, exchange.index);
  if (restored.jobs.some((job) => worksOf(job).length > 0))
    await past
      .readEntries({ ...flush, index: index + 1 }, exchange.index, (entry, at) =>
        used.read(entry, at),
      )
      .catch((error: unknown) => {
        // The plan is complete without these entries, so a damaged one only leaves the repeats unknown.
        if (signal.aborted || !(error instanceof OmnikvError)) throw error;
      });
  const repeating = restored.jobs.filter(repeatsAfterFlush(used, plan.sources, plan.jobs));
  const hasAllRepeats = restored.jobs.every((job) => used.hasAllUses(job));
  const hasQueues = [restored, ...plan.sources].some(
    ({ queues, hasRegistry }) => queues.length > 0 || hasRegistry,
  );
  return { past, undo, plan, repeating, hasAllRepeats, hasQueues };
}

export function restsOf({ past, undo, plan }: Carrying, settled: readonly SettledJob[]): Rest[] {
  return plan.sources.flatMap((source, at) => {
    const jobs = settled.filter((job) => job.source === at);
    const carried = jobs.filter(({ fate }) => fate === 'carried');
    const plannedCount = plan.jobs.filter((job) => job.source === at).length;
    const pendingCount = plannedCount - jobs.length;
    if (source.unrecognised.length === 0 && carried.length === plannedCount) return [];
    const replay = async (): Promise<ArchiveSource> => {
      const state = await stateBefore(past, { ...undo.before, index: source.index });
      removeJobs(state.stateMachine, carried);
      return state;
    };
    const isOnlyRunning =
      pendingCount === 0 &&
      source.unrecognised.length === 0 &&
      jobs.every(({ fate }) => fate === 'carried' || fate === 'running');
    return [{ ...source, isOnlyRunning, pendingCount, replay }];
  });
}
