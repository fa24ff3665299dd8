/** Shows the recent flushes, and lets a person choose one. A script gets the commands that name them. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import {
  objectionTo,
  objectionToList,
  proposeFlushes,
  remainingOf,
  targetOf,
  type MarkedFlush,
  type PastStates,
  type UndoTarget,
} from '../../undo/index.ts';
import { AnsweredError } from '../../../../cli/terminal/answered-error.ts';
import { askForLine, canAsk } from '../../../../cli/terminal/ask.ts';
import { runStep } from '../../../../cli/terminal/progress.ts';
import { flushToJson, noteFlushes } from './render-flushes.ts';
import { entriesCommand } from './undo-archive.ts';
import { clusterTimeOf, needOf, type UndoContext } from './undo-context.ts';

export async function chooseRecent(past: PastStates, context: UndoContext): Promise<UndoTarget> {
  const { flags, output } = context;
  const need = needOf(context);
  const proposal = await runStep(output, 'searching for flushes', () => proposeFlushes(past, need));
  const { listed, isRepeated, hasGap } = proposal;
  if (hasGap) output.warn('the archive has a gap, whose flushes are unknown');
  const last = listed.at(-1)!;
  const fresh = isRepeated
    ? listed.filter(
        (flush) => objectionTo(flush, past, { ...need, keepsJobs: false }) === undefined,
      )
    : [];
  const hasChoice = fresh.length > 0;
  const hasPerson = canAsk(output) && flags.yes !== true;
  const mayGoOn = hasPerson || (!hasChoice && flags['dry-run'] === true);
  const refusal =
    objectionToList(proposal, past, need) ??
    (hasChoice ? undefined : objectionTo(last, past, need)) ??
    (mayGoOn ? undefined : needsMoment(hasChoice ? fresh : [last], past, context));
  const hasOthers = listed.some(
    (flush) => flush !== last && remainingOf(flush, flags.db).length > 0,
  );
  if (refusal !== undefined || hasOthers)
    noteFlushes(output, listed, past, await clusterTimeOf(context));
  if (refusal !== undefined)
    throw new AnsweredError(refusal, { flushes: listed.map((flush) => flushToJson(flush, past)) });
  const flush = hasChoice ? await askWhich(listed, past, context) : last;
  const objection = objectionTo(flush, past, need);
  if (objection !== undefined) throw objection;
  return targetOf(flush, past, proposal, flags.db);
}

async function askWhich(
  listed: readonly MarkedFlush[],
  { location }: PastStates,
  { flags, output, interruption }: UndoContext,
): Promise<MarkedFlush> {
  output.note(
    'other flushes shortly precede the last one; if a mistake was repeated, choose its first flush',
  );
  if (location !== undefined)
    output.note(advice`to list all flushes: ${entriesCommand(location, flags, ['--flushes'])}`, {
      isCommand: true,
    });
  interruption.begin();
  const answer = await askForLine(
    `Go back to before which flush? [1-${listed.length}] `,
    interruption.signal,
  ).finally(() => interruption.end());
  const flush = /^\d+$/.test(answer) ? listed[Number(answer) - 1] : undefined;
  if (flush !== undefined) return flush;
  throw new OmnikvError('OMNIKV_INTERRUPTED', 'nothing was replaced: no flush was chosen', {
    suggestions: [advice`Answer with a number from the first column: ${again()}`],
  });
}

/** The last flush may be another one in each run, so a script must name the moment. */
function needsMoment(
  proposed: readonly MarkedFlush[],
  { histories }: PastStates,
  { flags }: UndoContext,
): OmnikvError {
  const hasHistories = flags.history === undefined && histories.length > 1;
  const needsYes = flags.yes !== true && flags['dry-run'] !== true;
  const suggestions = proposed.flatMap((flush) => {
    const { index, history, undone } = flush;
    const moment = { before: index, history: hasHistories ? history : undefined };
    const remaining =
      flags.db === undefined && undone.size > 0 ? remainingOf(flush, undefined) : [];
    const selections = remaining.length > 0 ? remaining : [undefined];
    return selections.map((db) => again({ ...moment, db, yes: needsYes || undefined }));
  });
  const message = 'nothing was replaced: a script must choose the moment with --before or --at';
  return new OmnikvError('OMNIKV_USAGE', message, { suggestions });
}
