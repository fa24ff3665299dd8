/** The course of `omnikv undo`: choose, preview, replace the keys, and carry the newer jobs. */

import { advice, again } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { formatTime } from '../../core/tools/archive/index.js';
import { ReplacementClient } from '../../core/tools/import/index.js';
import { cannotCarry, type Undo } from '../../core/tools/undo/index.js';
import type { JsonObject } from '../terminal/output.js';
import { describeFlush, flushToJson } from './render-flushes.js';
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
        const answer = { flush: flushToJson(target.flush!), resumed: true, dryRun: isDryRun };
        return { ...answer, ...(await finishCarrying(target.catalog, undo, context)) };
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
        advice`to bring the newer jobs back into their queues: ${keepJobsCommand(undo, context)}`,
        { isCommand: true },
      );
    return {};
  };
  const result = isDryRun
    ? await rehearseReplacement(await open(), { ...context, review }, () => Promise.resolve(client))
    : await runReplacement({ ...context, name: 'undo', open, review, followUp });
  return { ...source?.answer, ...jobs?.answer, ...result };
}

/** Returns the undo that has already taken the flush back in all selected databases. */
function earlierUndoOf({ flush, databases }: UndoTarget): Undo | undefined {
  if (flush === undefined) throw cannotCarry('that entry is not a flush', '; nothing was replaced');
  const undos = databases.map((db) => flush.undone.get(db));
  if (undos.every((undo) => undo?.id === undos[0]?.id)) return undos[0];
  const message = 'the databases of this flush were not undone together; nothing was replaced';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: databases.map((db) => advice`For database ${db}: ${again({ db })}`),
  });
}
