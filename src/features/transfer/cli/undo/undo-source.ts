/** Opens the state to which `omnikv undo` goes back, and shows the progress of that. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { printable } from '../../../../core/base/text.ts';
import { formatTime, importInstead } from '../../../backup/archive/index.ts';
import { narrow, type ImportData } from '../../import/index.ts';
import {
  choosePast,
  NodesPast,
  originOf,
  stateBefore,
  targetAt,
  type Entry,
  type PastStates,
  type Sources,
  type State,
  type UndoTarget,
} from '../../undo/index.ts';
import { typedTimeIn } from '../../../backup/cli/moment-flags.ts';
import { openState } from '../import-sources.ts';
import { selectFrom } from '../replace-command.ts';
import type { JsonObject } from '../../../../cli/terminal/output.ts';
import { runStep } from '../../../../cli/terminal/progress.ts';
import { describeSkew } from '../../../backup/cli/render-ageing.ts';
import { noteMoment } from '../../../backup/cli/render-archive.ts';
import { chooseRecent } from './ask-flush.ts';
import { flushToJson, noteTarget } from './render-flushes.ts';
import { openOwnArchive } from './undo-archive.ts';
import { accessOf, clusterTimeOf, needOf, type UndoContext } from './undo-context.ts';

export type { UndoContext, UndoTarget };

export interface UndoSource {
  readonly data: ImportData;
  readonly state: State;
  /** The fields that the command adds to its JSON result. */
  readonly answer: JsonObject;
}

export async function chooseTarget(context: UndoContext): Promise<UndoTarget> {
  const { moment, output, interruption } = context;
  if (moment.kind === 'at') await rejectShiftedTime(moment.timeMs, context);
  interruption.begin();
  const past = await choosePast(needOf(context), sourcesOf(context))
    .catch((error: unknown) => {
      throw interruption.error('nothing was replaced', [again()]) ?? error;
    })
    .finally(() => interruption.end());
  if (context.archive === undefined && past.location !== undefined)
    output.note(`the archive is ${printable(past.location)}`);
  if (moment.kind === 'latest') return await chooseRecent(past, context);
  return await runStep(output, 'searching for flushes', () =>
    targetAt(past, needOf(context), (text) => output.warn(text)),
  );
}

/** A time such as "10m ago" counts from this host's clock. Only the user can tell which clock is wrong. */
async function rejectShiftedTime(timeMs: number, context: UndoContext): Promise<void> {
  if (!typedTimeIn(context.argv)?.trim().endsWith(' ago')) return;
  const leaderMs = await clusterTimeOf(context);
  const skew = describeSkew(leaderMs);
  if (skew === undefined) return;
  const byLeader = again({ at: formatTime(timeMs + leaderMs - Date.now()) });
  throw new OmnikvError('OMNIKV_USAGE', `${skew}, so --at is ambiguous; nothing was replaced`, {
    suggestions: [
      advice`By the leader's clock: ${byLeader}`,
      advice`By this machine's clock: ${again({ at: formatTime(timeMs) })}`,
    ],
  });
}

/** Returns a past that has a flush, and all that has followed it up to its undo. */
export function openPastAfter({ index }: Entry, context: UndoContext): Promise<PastStates> {
  const moment = { kind: 'before', idx: index } as const;
  return choosePast({ moment, keepsJobs: true, hasBegun: true }, sourcesOf(context));
}

/** Waits until every flush, swap and replacement so far is known. The caller says what a failure leaves behind. */
export async function awaitAllChanges(past: PastStates, { output }: UndoContext): Promise<void> {
  const label = past.location === undefined ? 'asking the nodes' : 'waiting for the archive';
  await runStep(output, label, () => past.catchUp());
}

export async function openUndoSource(
  target: UndoTarget,
  context: UndoContext,
): Promise<UndoSource> {
  const {
    flags,
    output,
    interruption: { signal },
  } = context;
  const leaderMs = await clusterTimeOf(context);
  noteTarget(output, target, leaderMs);
  const { past, flush, databases } = target;
  const source = await runStep(output, 'reading the earlier keys', () =>
    flush === undefined ? past.stateAt(context.moment) : stateBefore(past, flush),
  );
  const flushed = flush && { timeMs: flush.timeMs, databases };
  const answer = {
    source: past.location === undefined ? 'nodes' : 'archive',
    flush: flush === undefined ? null : flushToJson(flush, past),
    ...noteMoment(output, source, { isKnown: flush !== undefined }),
  };
  const readClock = () => Promise.resolve(() => leaderMs);
  const state = await openState('archive', { flags, output, signal, flushed, readClock }, () =>
    Promise.resolve(source),
  );
  // Only a function library can be an obstacle here, and only the undo of everything replaces those.
  if (state.obstacleCount > 0 && (flush ?? flags.db ?? flags.only) === undefined) {
    state.close();
    const rest = importInstead(past.location!, { 'skip-unsupported': true });
    throw new OmnikvError(
      'OMNIKV_INVALID_VALUE',
      'a function library of that moment cannot be restored; nothing was replaced',
      {
        suggestions: [advice`To bring back the rest: ${rest}`],
      },
    );
  }
  const data = selectFrom(flush === undefined ? state : narrowTo(databases, state), flags, output);
  return {
    data: { ...data, obstacleCount: 0, undo: originOf(source, past) },
    state: source.stateMachine,
    answer: { ...answer, databases: data.scope.databases },
  };
}

/** A flush leaves the other databases and all function libraries alone, and so does its undo. */
function narrowTo(databases: readonly number[], state: ImportData): ImportData {
  const data = narrow(state, { databases, prefix: '', isNativeOnly: false });
  return { ...data, libraries: [], libraryOwners: [] };
}

export function sourcesOf(context: UndoContext): Sources {
  const { archive, flags, cluster, output, interruption } = context;
  const isNamed = (archive ?? flags.cluster) !== undefined;
  return {
    nodes: new NodesPast(accessOf(context), cluster.clusterId),
    openArchive: (isOptional) => openOwnArchive(context, isOptional),
    // A script may pass the history in the JSON result on to other commands, which read the archive.
    archiveRole: isNamed ? 'named' : output.isJson ? 'preferred' : 'fallback',
    signal: interruption.signal,
    step: (label, work) => runStep(output, label, work),
    note: (text) => output.note(text),
  };
}
