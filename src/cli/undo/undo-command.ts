/** The course of `omnikv undo`: choose, preview, replace the keys, and carry the newer jobs. */

import { advice, again } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { formatTime } from '../../core/tools/archive/index.js';
import { ReplacementClient } from '../../core/tools/import/index.js';
import { resolveLocation } from '../../core/tools/object-store/index.js';
import {
  describeFlush,
  earlierUndoOf,
  findLaterFlush,
  type Undo,
} from '../../core/tools/undo/index.js';
import { AnsweredError } from '../terminal/answered-error.js';
import type { JsonObject } from '../terminal/output.js';
import { guardingMemory } from './memory-guard.js';
import { flushToJson } from './render-flushes.js';
import { archiveLocations } from './undo-archive.js';
import { needOf } from './undo-context.js';
import { undoWording } from './undo-wording.js';
import { carryAfterExchange, finishCarrying, keepJobsCommand } from './carry-command.js';
import { rehearseReplacement, runReplacement } from '../operations/replace-command.js';
import { checkCarrying, reviewJobs, type JobReview } from './review-jobs.js';
import {
  chooseTarget,
  openUndoSource,
  sourcesOf,
  type UndoContext,
  type UndoSource,
  type UndoTarget,
} from './undo-source.js';

/** Returns the JSON result. */
export function runUndo(context: UndoContext): Promise<JsonObject> {
  return guardingMemory(context.interruption, (onReplaced) => undoKeys(context, onReplaced));
}

async function undoKeys(context: UndoContext, onReplaced: () => void): Promise<JsonObject> {
  const { flags, client, output } = context;
  const isDryRun = flags['dry-run'] === true;
  let target = flags['keep-jobs'] === true ? await chooseForCarrying(context) : undefined;
  const earlier = target && earlierUndoOf(target);
  if (earlier !== undefined) {
    onReplaced();
    return await resumeCarrying(target!, earlier, context);
  }
  if (target !== undefined) checkCarrying(target, '; nothing was replaced');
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
    if (flags['keep-jobs'] === true || jobs?.keepsJobs === true)
      return await carryAfterExchange(id, undo, context);
    // A resumed run has not seen the jobs, nor what the first run was told to do with them.
    const mayKeep = jobs?.mayKeepJobs ?? (context.moment.kind !== 'at' && flags.only === undefined);
    if (mayKeep && undo !== undefined)
      output.note(
        advice`to bring the newer jobs back into their queues: ${keepJobsCommand(undo)}`,
        { isCommand: true },
      );
    return {};
  };
  const wording = undoWording(() => target?.flush !== undefined);
  const steps = { open, review, followUp, formerSources: () => archiveLocations(context) };
  const result = isDryRun
    ? await rehearseReplacement(await open(), { ...context, review, wording }, () =>
        Promise.resolve(client),
      )
    : await runReplacement({ ...context, ...steps, name: 'undo', wording, onReplaced });
  const answer = { ...source?.answer, ...jobs?.answer, ...result };
  if (finishedId !== undefined && result.resumed === true)
    await reportLaterFlush(finishedId, answer, context);
  return answer;
}

/** Returns undefined if the keys that an interrupted run has replaced must be saved first. */
async function chooseForCarrying(context: UndoContext): Promise<UndoTarget | undefined> {
  const { flags, client } = context;
  const current = await new ReplacementClient(client, flags.timeout).current();
  if (current?.phase === 'exchanged' && flags['dry-run'] !== true) return undefined;
  return await chooseTarget(context);
}

async function resumeCarrying(
  { flush, past }: UndoTarget,
  undo: Undo,
  context: UndoContext,
): Promise<JsonObject> {
  context.output.note(
    `${describeFlush(flush!)} was undone at ${formatTime(undo.exchange.timeMs)}, so no key is replaced`,
  );
  const dryRun = context.flags['dry-run'] === true;
  const answer = { flush: flushToJson(flush!, past), resumed: true, dryRun };
  return { ...answer, ...(await finishCarrying(past, undo, context)) };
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
  // Since 0.7.0, a script can finish an undo whose archive has become unreadable.
  const isUnreadable =
    !isFound && later.isArchiveIncomplete !== true && (await archiveLocations(context)).length > 0;
  if (moment.kind !== 'latest' || isUnreadable) {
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
