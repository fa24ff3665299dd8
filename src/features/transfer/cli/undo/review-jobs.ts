/** Says what an undo would do to the jobs, and decides whether it keeps the newer ones. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { RejectionError } from '../../../redis/key-readers/index.ts';
import {
  cannotCarry,
  intervalOf,
  obstacleToCarrying,
  previewJobs,
  type JobPreview,
} from '../../undo/index.ts';
import { askForLine, canAsk } from '../../../../cli/terminal/ask.ts';
import { counted } from '../../../../cli/terminal/counted.ts';
import type { JsonObject } from '../../../../cli/terminal/output.ts';
import { runStep } from '../../../../cli/terminal/progress.ts';
import { forecastToJson, noteForecast } from './render-jobs.ts';
import { patientClient } from './carry-command.ts';
import {
  awaitAllChanges,
  type UndoContext,
  type UndoSource,
  type UndoTarget,
} from './undo-source.ts';

export interface JobReview {
  /** Whether there are job queues, and their newer jobs can be carried. Undefined if only the exchange can tell. */
  readonly mayKeepJobs: boolean | undefined;
  readonly keepsJobs: boolean;
  readonly answer: JsonObject;
  /** In a dry run with --yes, the error with which the undo would end. */
  readonly refusal?: OmnikvError | undefined;
}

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
  { data: { scope }, state }: UndoSource,
  context: UndoContext,
): Promise<JobReview> {
  const { flags, output, interruption } = context;
  const isAsked = flags['keep-jobs'] === true;
  const isDefault = flags['keep-jobs'] === undefined;
  const target = isAsked ? await checkAgain(chosen, context) : chosen;
  const { past, flush, databases, changes } = target;
  const interval = flush && changes && intervalOf(flush, databases, changes);
  const [client, { signal }] = [patientClient(context), interruption];
  const hasPerson = canAsk(output) && flags.yes !== true && flags['dry-run'] !== true;
  const preview = await runStep(output, 'counting the jobs', () =>
    previewJobs({
      past,
      client,
      signal,
      state,
      scope,
      interval,
      keepsJobs: isAsked,
      offersJobs: isDefault,
    }),
  ).catch((error: unknown) => {
    const isExpected = error instanceof OmnikvError || error instanceof RejectionError;
    if (isAsked || !isExpected || interruption.isInterrupted) throw error;
    output.warn(`the jobs could not be counted: ${error.message}`);
    return undefined;
  });
  if (preview === undefined)
    return { mayKeepJobs: undefined, keepsJobs: false, answer: { hasUnknownJobs: true } };
  const { mayKeepJobs, hasNoneToKeep } = preview;
  const isOpen = mayKeepJobs && isDefault;
  const isOffered = isOpen && hasPerson && !hasNoneToKeep;
  if (isOpen && !hasPerson && !hasNoneToKeep) await checkAgain(target, context);
  // A question about no job would be puzzling, but jobs can still arrive until the exchange.
  const isKept =
    isAsked || (isOpen && (hasNoneToKeep ? await canStillCarry(target, context) : !hasPerson));
  noteForecast(output, preview, isKept ? 'kept' : isOffered ? 'offered' : 'leave');
  const isUnasked = isDefault && !hasPerson && flush !== undefined && flags.only === undefined;
  const objection = isUnasked ? objectionToLoss(preview, target, isKept) : undefined;
  const refusal = flags.yes === true ? objection : undefined;
  if (refusal !== undefined && flags['dry-run'] !== true) throw refusal;
  if (objection !== undefined && refusal === undefined)
    output.warn(`with --yes, the undo would fail: ${objection.message}`);
  const keepsJobs = isKept || (isOffered && (await offer(target, context)));
  const answer = forecastToJson(preview);
  // The first job of a store can arrive while the question is open.
  // A script has not agreed to a loss, so after a late obstacle the undo checks again.
  const isUndecided = hasPerson ? preview.canCarry && !preview.hasQueues : isOpen && !isKept;
  return { mayKeepJobs: isUndecided ? undefined : mayKeepJobs, keepsJobs, answer, refusal };
}

/** A script reads no preview, so it must say that it gives up all newer jobs. */
function objectionToLoss(
  { queues, mayKeepJobs }: JobPreview,
  { past, flush, databases, changes }: UndoTarget,
  isKept: boolean,
): OmnikvError | undefined {
  const newer = queues.flatMap((queue) => queue.newer).filter(({ fate }) => fate !== 'running');
  if (newer.length === 0 || (isKept && newer.some(({ fate }) => fate === 'carried')))
    return undefined;
  const obstacle = mayKeepJobs
    ? undefined
    : changes && obstacleToCarrying(intervalOf(flush!, databases, changes), past);
  const reason = obstacle === undefined ? '' : `, because ${obstacle}`;
  const message = `${counted(newer.length, 'newer job')} would leave without running, and none can be kept${reason}; nothing was replaced`;
  const save = advice`To undo the flush, and save those jobs in a file from which a worker can run them: ${again({ 'keep-jobs': true })}`;
  const drop = advice`To undo it without those jobs, which stay only in the file of the replaced keys: ${again({ 'no-keep-jobs': true })}`;
  return new OmnikvError('OMNIKV_USAGE', message, { suggestions: isKept ? [save, drop] : [drop] });
}

/** Another undo may have ended since this one began. None can now, because this one has the staging area. */
async function checkAgain(target: UndoTarget, context: UndoContext): Promise<UndoTarget> {
  await awaitAllChanges(target.past, context);
  const latest = { ...target, changes: await target.past.changesAfter(target.flush!) };
  checkCarrying(latest, '');
  return latest;
}

/** The user has not asked for the carrying, so an obstacle to it must not prevent the undo. */
async function canStillCarry(target: UndoTarget, context: UndoContext): Promise<boolean> {
  try {
    await checkAgain(target, context);
    return true;
  } catch (error) {
    if (!(error instanceof OmnikvError) || context.interruption.isInterrupted) throw error;
    context.output.warn(
      `jobs that arrive before the undo may leave without running: ${error.message}`,
    );
    return false;
  }
}

/** Only a no lets the jobs leave. The end of the input declines the next question, and so the whole undo. */
async function offer(target: UndoTarget, context: UndoContext): Promise<boolean> {
  const { signal } = context.interruption;
  const answer = await askForLine('Keep the jobs that arrived after the flush? [Y/n] ', signal);
  if (signal.aborted || /^no?$/i.test(answer)) return false;
  await checkAgain(target, context);
  return true;
}
