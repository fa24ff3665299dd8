/** The course of `omnikv undo`: choose, preview, replace the keys, and carry the newer jobs. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { formatTime } from '../../../backup/archive/index.ts';
import { ReplacementClient } from '../../import/index.ts';
import { resolveLocation } from '../../../backup/object-store/index.ts';
import {
  describeFlush,
  earlierUndoOf,
  findLaterFlush,
  standingUndoOf,
  type Carrying,
  type Entry,
} from '../../undo/index.ts';
import { AnsweredError } from '../../../../cli/terminal/answered-error.ts';
import { counted } from '../../../../cli/terminal/counted.ts';
import type { JsonObject } from '../../../../cli/terminal/output.ts';
import { guardingMemory } from './memory-guard.ts';
import { flushToJson } from './render-flushes.ts';
import { archiveLocations } from './undo-archive.ts';
import { needOf } from './undo-context.ts';
import {
  carryAfterExchange,
  findNewerJobs,
  findUnaskedCarrying,
  finishCarrying,
  keepJobsCommand,
  requireNoSavedJobs,
} from './carry-command.ts';
import { describeScope, lostCountOf, type Wording } from '../render-replacement.ts';
import { rehearseReplacement, runReplacement } from '../replace-command.ts';
import { checkCarrying, reviewJobs, type JobReview } from './review-jobs.ts';
import {
  chooseTarget,
  openUndoSource,
  sourcesOf,
  type UndoContext,
  type UndoSource,
  type UndoTarget,
} from './undo-source.ts';

/** Returns the JSON result. */
export function runUndo(context: UndoContext): Promise<JsonObject> {
  return guardingMemory(context.interruption, (onReplaced) => undoKeys(context, onReplaced));
}

async function undoKeys(context: UndoContext, onReplaced: () => void): Promise<JsonObject> {
  const { flags, client } = context;
  const isDryRun = flags['dry-run'] === true;
  const isAsked = flags['keep-jobs'] === true;
  // The command never proposes a flush that is undone, so only --before can select such a flush.
  const mayBeRepeat = mayCarry(context) && context.moment.kind === 'before';
  let target = isAsked || mayBeRepeat ? await chooseUnlessExchanged(context) : undefined;
  const unfinished = target && (await findEarlierCarrying(target, context, onReplaced));
  if (unfinished !== undefined) return await resumeCarrying(target!, unfinished, context);
  if (isAsked && target !== undefined) checkCarrying(target, '; nothing was replaced');
  let source: UndoSource | undefined;
  let jobs: JobReview | undefined;
  let finishedId: string | undefined;
  const open = async () => {
    target ??= await chooseTarget(context);
    source = await openUndoSource(target, context);
    return source.data;
  };
  const review = async (): Promise<void> => {
    jobs = await reviewJobs(target!, source!, context);
  };
  const followUp: Parameters<typeof runReplacement>[0]['followUp'] = async ({ id, undo }) => {
    finishedId = id;
    return await settleJobs(id, undo, jobs, context);
  };
  const wording = undoWording(() => target?.flush !== undefined);
  const steps = { open, review, followUp, formerSources: () => archiveLocations(context) };
  const result = isDryRun
    ? await rehearseReplacement(await open(), { ...context, review, wording }, () =>
        Promise.resolve(client),
      )
    : await runReplacement({ ...context, ...steps, name: 'undo', wording, onReplaced });
  const answer = { ...source?.answer, ...jobs?.answer, ...result };
  if (jobs?.refusal !== undefined) throw new AnsweredError(jobs.refusal, answer);
  if (finishedId !== undefined && result.resumed === true)
    await reportLaterFlush(finishedId, answer, context);
  return answer;
}

function mayCarry({ flags, moment }: UndoContext): boolean {
  return flags['keep-jobs'] !== false && moment.kind !== 'at' && flags.only === undefined;
}

/** Returns undefined if the keys that an interrupted run has replaced must be saved first. */
async function chooseUnlessExchanged(context: UndoContext): Promise<UndoTarget | undefined> {
  const { flags, client } = context;
  const current =
    flags['dry-run'] === true
      ? undefined
      : await new ReplacementClient(client, flags.timeout).current();
  return current?.phase === 'exchanged' ? undefined : await chooseTarget(context);
}

/**
 * A second replacement would take the carried jobs out of their queues, and bring back those that have
 * run. In a store with queues, a repeated command therefore only finishes the carrying.
 */
async function findEarlierCarrying(
  target: UndoTarget,
  context: UndoContext,
  onReplaced: () => void,
): Promise<Carrying | undefined> {
  if (context.flags['keep-jobs'] === true) {
    const undo = earlierUndoOf(target);
    if (undo === undefined) return undefined;
    onReplaced();
    return await findNewerJobs(target.past, undo, context);
  }
  const earlier = standingUndoOf(target);
  if (earlier === undefined) return undefined;
  const work = await findUnaskedCarrying(earlier, target.past, context);
  if (work === undefined || work instanceof OmnikvError) return undefined;
  onReplaced();
  return work;
}

async function resumeCarrying(
  target: UndoTarget,
  work: Carrying,
  context: UndoContext,
): Promise<JsonObject> {
  const { flags, output } = context;
  const { flush, past } = target;
  output.note(
    `${describeFlush(flush!)} was undone at ${formatTime(earlierUndoOf(target)!.exchange.timeMs)}, so no key is replaced`,
  );
  if (flags['keep-jobs'] === undefined)
    output.note(
      advice`to go back once more, and lose every write since that undo: ${again({ 'no-keep-jobs': true })}`,
    );
  const dryRun = flags['dry-run'] === true;
  const answer = { flush: flushToJson(flush!, past), resumed: true, dryRun };
  return { ...answer, ...(await finishCarrying(work, context)) };
}

/** Follows the exchange. `jobs` is undefined in a run that finishes an interrupted one. */
async function settleJobs(
  id: string,
  before: Entry | undefined,
  jobs: JobReview | undefined,
  context: UndoContext,
): Promise<JsonObject> {
  if (context.flags['keep-jobs'] === true || jobs?.keepsJobs === true)
    return await carryAfterExchange(id, before, context);
  if (before === undefined) return {};
  const work =
    jobs?.mayKeepJobs === undefined && mayCarry(context)
      ? await findUnaskedCarrying({ id, before }, undefined, context)
      : undefined;
  if (work instanceof OmnikvError) await requireNoSavedJobs({ id, before }, work, context);
  else if (work !== undefined) return await finishCarrying(work, context);
  if (jobs?.mayKeepJobs ?? work !== undefined)
    context.output.note(
      advice`to bring the newer jobs back into their queues: ${keepJobsCommand(before)}`,
      { isCommand: true },
    );
  return {};
}

/**
 * A run that only finishes an interrupted undo has not looked for flushes. If there was another one
 * meanwhile, a user who named no moment has asked for the undo of that one, which has not happened.
 */
async function reportLaterFlush(
  id: string,
  answer: JsonObject,
  context: UndoContext,
): Promise<void> {
  const { flags, moment, output } = context;
  const later = await findLaterFlush(id, needOf(context), sourcesOf(context));
  const isFound = later.kind === 'found';
  if (later.kind === 'none' || (!isFound && moment.kind !== 'latest')) return;
  const problem = isFound
    ? `${describeFlush(later.flush)} came after it, and is not undone`
    : `it is not known whether another flush came after it: ${later.reason}`;
  const message = `the earlier undo is finished, but ${problem}`;
  if (moment.kind !== 'latest') {
    output.warn(message);
    return;
  }
  // A saved file is never overwritten.
  const isTaken = flags.save !== undefined && resolveLocation(flags.save) === answer.file;
  const repeat = again(isTaken ? { save: false } : {});
  const suggestions = [
    isFound ? advice`To undo that flush too: ${repeat}` : advice`If keys are missing: ${repeat}`,
  ];
  throw new AnsweredError(new OmnikvError('OMNIKV_PARTLY_DONE', message, { suggestions }), answer);
}

/** Words the preview, the question and the result. `isOfFlush` is called only after the user has chosen what to undo. */
function undoWording(isOfFlush: () => boolean): Wording {
  return {
    heading: ({ scope }) => `going back in time with ${describeScope(scope)}:`,
    labels: {
      add: '  to bring back',
      replace: '  to set back',
      remove: '  to remove',
      unchanged: '  unchanged',
    },
    cautions: () => [],
    question: (preview) => {
      const lostCount = lostCountOf(preview);
      const question = isOfFlush() ? 'Undo the flush?' : 'Go back to that moment?';
      return lostCount === 0
        ? question
        : `The newer writes to ${counted(lostCount, 'key')} move into a file. ${question}`;
    },
    source: ({ keyCount }) =>
      `the ${counted(keyCount, 'key')} ${isOfFlush() ? 'from before the flush' : 'of that moment'}`,
  };
}
