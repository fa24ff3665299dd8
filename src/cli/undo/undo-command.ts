/** The course of `omnikv undo`: choose, preview, replace the keys, and carry the newer jobs. */

import { advice } from '../../core/base/advice/index.js';
import { formatTime } from '../../core/tools/archive/index.js';
import { ReplacementClient } from '../../core/tools/import/index.js';
import { describeFlush, earlierUndoOf } from '../../core/tools/undo/index.js';
import type { JsonObject } from '../terminal/output.js';
import { flushToJson } from './render-flushes.js';
import { archiveLocations } from './undo-archive.js';
import { undoWording } from './undo-wording.js';
import {
  carryAfterExchange,
  checkLeaderCarries,
  finishCarrying,
  keepJobsCommand,
} from './carry-command.js';
import { rehearseReplacement, runReplacement } from '../operations/replace-command.js';
import { checkCarrying, reviewJobs, type JobReview } from './review-jobs.js';
import {
  chooseTarget,
  openUndoSource,
  type UndoContext,
  type UndoSource,
  type UndoTarget,
} from './undo-source.js';

/** Returns the JSON result. */
export async function runUndo(context: UndoContext): Promise<JsonObject> {
  const { flags, client, output } = context;
  const isDryRun = flags['dry-run'] === true;
  let target: UndoTarget | undefined;
  if (flags['keep-jobs'] === true) {
    await checkLeaderCarries(context);
    // The keys that an interrupted run has replaced must be saved first.
    const current = await new ReplacementClient(client, flags.timeout).current();
    if (isDryRun || current?.phase !== 'exchanged') {
      target = await chooseTarget(context);
      const undo = earlierUndoOf(target);
      if (undo !== undefined) {
        output.note(
          `${describeFlush(target.flush!)} was undone at ${formatTime(undo.exchange.timeMs)}, so no key is replaced`,
        );
        const answer = {
          flush: flushToJson(target.flush!, target.past),
          resumed: true,
          dryRun: isDryRun,
        };
        return { ...answer, ...(await finishCarrying(target.past, undo, context)) };
      }
      checkCarrying(target, '; nothing was replaced');
    }
  }
  let source: UndoSource | undefined;
  let jobs: JobReview | undefined;
  const open = async () => {
    target ??= await chooseTarget(context);
    source = await openUndoSource(target, context);
    return source.data;
  };
  const review = async (): Promise<void> => {
    jobs = await reviewJobs(target!, source!, context);
  };
  const followUp: Parameters<typeof runReplacement>[0]['followUp'] = async ({ id, undo }) => {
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
    : await runReplacement({ ...context, ...steps, name: 'undo', wording });
  return { ...source?.answer, ...jobs?.answer, ...result };
}
