/** Says what an undo would do to the jobs, and offers a terminal to keep the newer ones. */

import { errorIdOf, OmnikvError } from '../../core/base/errors.js';
import { clusterExchange, RejectionError } from '../../core/tools/redis-transfer/index.js';
import {
  cannotCarry,
  forecastJobs,
  intervalOf,
  keysOfCluster,
  laterSourcesOf,
  listJobs,
  listState,
  obstacleToCarrying,
  stateBefore,
  type Forecast,
  type Interval,
  type Listing,
} from '../../core/tools/undo/index.js';
import { ask, canAsk } from '../terminal/ask.js';
import type { JsonObject } from '../terminal/output.js';
import { runStep } from '../terminal/progress.js';
import { forecastToJson, noteForecast, noteUnrecognised } from './render-jobs.js';
import { checkLeaderCarries, patientClient } from './carry-command.js';
import {
  awaitAllChanges,
  type UndoContext,
  type UndoSource,
  type UndoTarget,
} from './undo-source.js';

export interface JobReview {
  /** Whether there are job queues, and their newer jobs can be carried. */
  readonly mayKeepJobs: boolean;
  readonly keepsJobs: boolean;
  readonly answer: JsonObject;
}

/** Each later flush costs a replay, so an application that flushes all the time must not delay the undo. */
const MAX_COUNTED_FLUSHES = 10;

/** Throws unless the newer jobs can be told from the restored ones. */
export function checkCarrying(
  { past, flush, databases, changes }: UndoTarget,
  outcome: string,
): void {
  const obstacle = obstacleToCarrying(intervalOf(flush!, databases, changes!), past);
  if (obstacle !== undefined) throw cannotCarry(obstacle, outcome);
}

export async function reviewJobs(
  chosen: UndoTarget,
  source: UndoSource,
  context: UndoContext,
): Promise<JobReview> {
  const { flags, output, interruption } = context;
  const isAsked = flags['keep-jobs'] === true;
  const target = isAsked ? await checkAgain(chosen, context) : chosen;
  const { flush, databases, changes } = target;
  const interval = flush && changes && intervalOf(flush, databases, changes);
  const counts = await runStep(output, 'counting the jobs', () =>
    count(target, interval, source, context),
  ).catch((error: unknown) => {
    const isExpected = error instanceof OmnikvError || error instanceof RejectionError;
    if (isAsked || !isExpected || interruption.isInterrupted) throw error;
    output.warn(`the jobs could not be counted: ${error.message}`);
    return undefined;
  });
  if (counts === undefined) return { mayKeepJobs: false, keepsJobs: false, answer: {} };
  const { forecast, unrecognised, hasQueues, isAfterFlush } = counts;
  // The producers may add jobs until the exchange, so a queue without newer ones counts too.
  const mayKeepJobs = hasQueues && flags.only === undefined && isAfterFlush;
  const newerJobs = isAsked ? 'kept' : mayKeepJobs ? 'offered' : 'leave';
  noteForecast(output, forecast, { newerJobs, isAfterFlush });
  if (hasQueues && forecastToJson(forecast).length === 0)
    output.note('the job queues have no unfinished job, before or after');
  noteUnrecognised(output, unrecognised);
  const isOffered =
    mayKeepJobs && !isAsked && canAsk(output) && flags.yes !== true && flags['dry-run'] !== true;
  const keepsJobs = isAsked || (isOffered && (await offer(target, context)));
  return { mayKeepJobs, keepsJobs, answer: { queues: forecastToJson(forecast) } };
}

/** Another undo may have ended since this one began. None can now, because this one has the staging area. */
async function checkAgain(target: UndoTarget, context: UndoContext): Promise<UndoTarget> {
  await awaitAllChanges(target.past, context);
  const latest = { ...target, changes: await target.past.changesAfter(target.flush!) };
  checkCarrying(latest, '');
  return latest;
}

async function offer(target: UndoTarget, context: UndoContext): Promise<boolean> {
  try {
    await checkLeaderCarries(context);
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_UPGRADE_PENDING') throw error;
    context.output.note('the newer jobs can be kept only after the nodes have been upgraded');
    return false;
  }
  const question = 'Keep the jobs that arrived after the flush, as with --keep-jobs? [y/N] ';
  if (!(await ask(question, context.interruption.signal))) return false;
  await checkAgain(target, context);
  return true;
}

async function count(
  { past }: UndoTarget,
  interval: Interval | undefined,
  { data: { scope }, state }: UndoSource,
  context: UndoContext,
): Promise<{
  forecast: Forecast;
  unrecognised: Listing['unrecognised'];
  hasQueues: boolean;
  isAfterFlush: boolean;
}> {
  const selected = (listing: Listing): Listing => ({
    ...listing,
    jobs: listing.jobs.filter(({ store }) => store.key.startsWith(scope.prefix)),
    unrecognised: listing.unrecognised.filter(({ key }) => key.startsWith(scope.prefix)),
  });
  const isAfterFlush = interval !== undefined && obstacleToCarrying(interval, past) === undefined;
  let sources = isAfterFlush ? laterSourcesOf(interval) : [];
  if (sources.length > MAX_COUNTED_FLUSHES && context.flags['keep-jobs'] !== true) {
    context.output.warn(
      `the counts omit the jobs that ${sources.length} later flushes have removed`,
    );
    sources = [];
  }
  const newer: Listing[] = [];
  for (const { index, databases } of sources) {
    context.interruption.signal.throwIfAborted();
    const { stateMachine } = await stateBefore(past, {
      history: interval!.flush.history,
      index,
    });
    newer.push(selected(await listState(stateMachine, databases)));
  }
  const restored = { ...selected(await listState(state, scope.databases)), state };
  const cluster = clusterExchange(patientClient(context), {});
  newer.push(selected(await listJobs(scope.databases.map((db) => keysOfCluster(cluster, db)))));
  return {
    forecast: forecastJobs(restored, newer, isAfterFlush),
    unrecognised: newer.flatMap((each) => each.unrecognised),
    hasQueues: [restored, ...newer].some(({ jobs, counters }) => jobs.length + counters.length > 0),
    isAfterFlush,
  };
}
