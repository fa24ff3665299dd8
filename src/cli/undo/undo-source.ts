/** Decides which state `omnikv undo` goes back to, and in which databases, and opens that state. */

import { advice, again, omnikv, type Advice } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { REDIS_DATABASES } from '../../core/logic/kv/model/format-constants.js';
import { formatDuration } from '../../core/base/text.js';
import type { Client } from '../../core/runtime/client/index.js';
import {
  archiveSource,
  awaitArchive,
  findChangesAfter,
  findContinuation,
  findFlushAt,
  findRecentFlushes,
  formatTime,
  importInstead,
  indexAfterLastFlush,
  numberOf,
  openCatalog,
  type Catalog,
  type DatabaseChange,
  type Moment,
} from '../../core/tools/archive/index.js';
import { narrow, type ImportData } from '../../core/tools/import/index.js';
import { readAppliedIdx } from '../../core/tools/redis-transfer/index.js';
import { markFlush, type MarkedFlush, type State } from '../../core/tools/undo/index.js';
import type { ReplacementFlags, SourceFlags } from '../base/import-flags.js';
import { AnsweredError } from '../terminal/answered-error.js';
import { askForLine, canAsk } from '../terminal/ask.js';
import type { JsonObject } from '../terminal/output.js';
import { runStep } from '../terminal/progress.js';
import { noteMoment } from '../views/render-archive.js';
import { describeFlush, flushToJson, noteFlushes, warnAboutLater } from './render-flushes.js';
import { openState } from '../operations/import-sources.js';
import { selectFrom } from '../operations/replace-command.js';
import type { SaveContext } from '../operations/save-replaced.js';

export interface UndoContext extends SaveContext {
  /** The location of the archive. */
  readonly source: string;
  readonly argv: readonly string[];
  readonly flags: SaveContext['flags'] &
    SourceFlags &
    ReplacementFlags & { readonly wait: number; readonly 'keep-jobs'?: boolean | undefined };
  /** `latest` stands for the state before the last flush. */
  readonly moment: Moment;
  readonly client: Client;
}

const LISTED_COUNT = 10;

/** What the user has chosen to undo. */
export interface UndoTarget {
  readonly catalog: Catalog;
  /** Undefined for a moment that is not just before a flush. */
  readonly flush: MarkedFlush | undefined;
  /** The databases that go back to before the flush. */
  readonly databases: readonly number[];
  /** The changes after the flush. Undefined if they could not be read. */
  readonly changes: readonly DatabaseChange[] | undefined;
}

export interface UndoSource {
  readonly data: ImportData;
  readonly state: State;
  /** The fields that the command adds to its JSON result. */
  readonly answer: JsonObject;
}

/** After a restore, the location has several archives, and an undo can use only the cluster's own. */
export async function openOwnCatalog({
  source,
  key,
  flags,
  cluster,
}: UndoContext): Promise<Catalog> {
  const own =
    flags.cluster === undefined ? await findContinuation(source, cluster.clusterId) : undefined;
  const catalog = await openCatalog(own ?? source, key, flags.cluster);
  checkCluster(catalog, cluster);
  return catalog;
}

export async function openUndoSource(
  { catalog, flush, databases, changes }: UndoTarget,
  context: UndoContext,
): Promise<UndoSource> {
  const { flags, output, interruption } = context;
  if (flush !== undefined) warnAboutLater(output, flush, databases, changes ?? []);
  const moment: Moment =
    flush === undefined
      ? context.moment
      : { kind: 'before', idx: flush.index, history: flush.history };
  if (flush !== undefined) output.note(`going back to before ${describeFlush(flush)}`);
  const source = await runStep(output, 'replaying the archive', () =>
    archiveSource(catalog, moment),
  );
  const answer = {
    flush: flush === undefined ? null : flushToJson(flush),
    ...noteMoment(output, source),
  };
  const state = await openState('archive', { flags, output, signal: interruption.signal }, () =>
    Promise.resolve(source),
  );
  if (state.obstacleCount > 0) {
    state.close();
    const message = 'a part of that state cannot be copied; nothing was replaced';
    const rest = { before: flush?.index, history: flush?.history, 'skip-unsupported': true };
    const isAll = flush === undefined || databases.length === REDIS_DATABASES;
    throw new OmnikvError('OMNIKV_INVALID_VALUE', message, {
      suggestions: (isAll ? [undefined] : databases).map(
        (db) =>
          advice`To bring back the rest: ${importInstead(catalog.store.location, { ...rest, db })}`,
      ),
    });
  }
  const data = selectFrom(flush === undefined ? state : narrowTo(databases, state), flags, output);
  return {
    data: { ...data, undo: { history: source.history, index: source.snapshotIdx } },
    state: source.stateMachine,
    answer: { ...answer, databases: data.scope.databases },
  };
}

/** A flush leaves the other databases and all function libraries alone, and so does its undo. */
function narrowTo(databases: readonly number[], state: ImportData): ImportData {
  const data = narrow(state, { databases, prefix: '', isNativeOnly: false });
  return { ...data, libraries: [], libraryOwners: [] };
}

/** An archive of another cluster is far more likely a slip than a wish. */
function checkCluster({ clusterId, store }: Catalog, cluster: UndoContext['cluster']): void {
  if (clusterId === undefined || clusterId === cluster.clusterId) return;
  const message = `${store.location} is the archive of cluster ${clusterId}, but this is cluster ${cluster.clusterId}; nothing was replaced`;
  throw new OmnikvError('OMNIKV_WRONG_CLUSTER', message, {
    suggestions: [
      'Check the archive, and --dir or --url.',
      advice`To copy a state of another cluster on purpose: ${importInstead(store.location)}`,
    ],
  });
}

export async function chooseTarget(context: UndoContext): Promise<UndoTarget> {
  const { moment, flags, output, interruption } = context;
  const catalog = await openOwnCatalog(context);
  const last = catalog.contents.ranges.at(-1);
  // The archiver adds only to the last history, so there is nothing to wait for in an earlier one.
  if (moment.history === undefined || moment.history === (last && numberOf(last.history))) {
    interruption.begin();
    try {
      await runStep(output, 'waiting for the archive', () =>
        catchUp(catalog, context, '; nothing was replaced'),
      );
    } catch (error) {
      throw interruption.error('nothing was replaced', [again()]) ?? error;
    } finally {
      interruption.end();
    }
  }
  if (moment.kind === 'latest') return await chooseRecent(catalog, context);
  const flush =
    moment.kind === 'at' ? undefined : await findFlushAt(catalog, moment.idx, moment.history);
  if (flush === undefined) return { catalog, flush, databases: [], changes: undefined };
  // The undo itself needs nothing that follows the flush, so a damaged object there must not prevent it.
  const changes = await runStep(output, 'searching for flushes', () =>
    findChangesAfter(catalog, flush),
  ).catch((error: unknown) => {
    if (flags['keep-jobs'] === true || !(error instanceof OmnikvError)) throw error;
    output.warn(`it is not known whether this flush was undone: ${error.message}`);
    return undefined;
  });
  const databases = flags.db === undefined ? flush.databases : [flags.db];
  return { catalog, flush: markFlush(flush, changes ?? []), databases, changes };
}

/** Never proposes a flush that has been undone, except to finish carrying its jobs (Y43). */
async function chooseRecent(catalog: Catalog, context: UndoContext): Promise<UndoTarget> {
  const { moment, flags, output } = context;
  const { flushes, nearby, changes, hasGap } = await runStep(output, 'searching for flushes', () =>
    findRecentFlushes(catalog, { history: moment.history, db: flags.db }),
  );
  if (hasGap) output.warn('the archive has a gap, whose flushes are unknown');
  const listed = flushes.slice(-LISTED_COUNT).map((flush) => markFlush(flush, changes));
  const last = listed.at(-1);
  if (last === undefined) throw noFlush(catalog, context);
  noteFlushes(output, listed, Date.now());
  const isOpen = (flush: MarkedFlush): boolean => remainingOf(flush, flags.db).length > 0;
  const isRepeated = listed.slice(-nearby.length, -1).some(isOpen) && nearby.length > 1;
  if (!isRepeated && !isOpen(last) && flags['keep-jobs'] !== true)
    throw alreadyUndone(listed, context);
  const hasPerson = canAsk(output) && flags.yes !== true;
  const mayPropose = hasPerson || flags['dry-run'] === true;
  if (isRepeated ? !hasPerson : !mayPropose)
    throw needsMoment(listed, isRepeated ? listed.filter(isOpen) : [last], catalog, context);
  const flush = isRepeated ? await askWhich(listed, context) : last;
  if (!isOpen(flush) && flags['keep-jobs'] !== true) throw alreadyUndone([flush], context);
  const databases = isOpen(flush) ? remainingOf(flush, flags.db) : selectedOf(flush, flags.db);
  return { catalog, flush, databases, changes };
}

function selectedOf(flush: MarkedFlush, db: number | undefined): readonly number[] {
  return db === undefined ? flush.databases : [db];
}

/** The selected databases in which the flush has not been undone. */
function remainingOf(flush: MarkedFlush, db: number | undefined): number[] {
  return selectedOf(flush, db).filter((each) => !flush.undone.has(each));
}

/** Waits until the archive has every flush, swap and replacement so far. The caller says what a failure leaves behind. */
export async function awaitAllChanges(catalog: Catalog, context: UndoContext): Promise<void> {
  await runStep(context.output, 'waiting for the archive', () =>
    catchUp(catalog, { ...context, moment: { kind: 'latest' } }, ''),
  );
}

/** An archiver stores a write some seconds after the cluster, and the user may be faster than that (Y33). */
async function catchUp(catalog: Catalog, context: UndoContext, outcome: string): Promise<void> {
  const { moment, client, flags, output } = context;
  const { signal } = context.interruption;
  const options = { timeoutMs: flags.wait, signal };
  if (moment.kind === 'at') {
    const { timeMs } = moment;
    // Only the search for the time can tell whether the archive has it, because a clock may be wrong.
    if (
      timeMs <= Date.now() &&
      !(await awaitArchive(catalog, ({ toMs }) => toMs >= timeMs, options))
    )
      output.warn('the archive has not reached that time: check that its archiver runs');
    return;
  }
  const archivedIdx = catalog.contents.ranges.at(-1)?.toIdx;
  const appliedIdx = await readAppliedIdx(client, { deadlineMs: flags.timeout, signal });
  if (moment.kind === 'before' && moment.idx > appliedIdx) return;
  let neededIdx = appliedIdx;
  // The entry at the index itself says whether it is a flush, and of which databases.
  if (moment.kind === 'before' && flags['keep-jobs'] !== true)
    neededIdx = Math.min(moment.idx + 1, appliedIdx);
  else if (archivedIdx !== undefined && archivedIdx > appliedIdx)
    throw archiveIsAhead(context, outcome);
  else if (archivedIdx !== undefined)
    neededIdx = await indexAfterLastFlush(
      client,
      { fromIdx: archivedIdx, toIdx: appliedIdx },
      signal,
    );
  if (!(await awaitArchive(catalog, ({ toIdx }) => toIdx >= neededIdx, options)))
    throw archiveIsBehind(catalog, neededIdx, context, outcome);
}

async function askWhich(
  listed: readonly MarkedFlush[],
  context: UndoContext,
): Promise<MarkedFlush> {
  context.output.note(
    'other flushes shortly precede the last one; if a mistake was repeated, choose its first flush',
  );
  context.output.note(advice`to list all flushes: ${entriesCommand(context, '--flushes')}`, {
    isCommand: true,
  });
  const { interruption } = context;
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
  listed: readonly MarkedFlush[],
  proposed: readonly MarkedFlush[],
  { contents: { ranges } }: Catalog,
  { flags }: UndoContext,
): Error {
  const hasHistories = flags.history === undefined && ranges[0]?.history !== ranges.at(-1)?.history;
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
  return new AnsweredError(new OmnikvError('OMNIKV_USAGE', message, { suggestions }), {
    flushes: listed.map(flushToJson),
  });
}

function alreadyUndone(listed: readonly MarkedFlush[], context: UndoContext): Error {
  const flush = listed.at(-1)!;
  const { exchange } = flush.undone.get(selectedOf(flush, context.flags.db)[0]!)!;
  const message = `${describeFlush(flush)} was undone at ${formatTime(exchange.timeMs)}; nothing was replaced`;
  const suggestions = [
    advice`To carry the jobs that the undo has taken out, or to finish that: ${again({ 'keep-jobs': true })}`,
    'To go back once more, and lose every write since that undo, name the moment with --before.',
  ];
  return new AnsweredError(new OmnikvError('OMNIKV_USAGE', message, { suggestions }), {
    flushes: listed.map(flushToJson),
  });
}

function noFlush({ contents }: Catalog, context: UndoContext): OmnikvError {
  const { db } = context.flags;
  const start = contents.ranges[0];
  const since =
    start === undefined ? '' : ` since the archive's start at ${formatTime(start.fromMs)}`;
  const what = db === undefined ? 'no database was flushed' : `database ${db} was not flushed`;
  return new OmnikvError('OMNIKV_NOT_ARCHIVED', `${what}${since}; nothing was replaced`, {
    suggestions: [
      // The time is only an example, so the command must show its effect before it changes anything.
      again({ at: '10m ago', 'keep-jobs': false, yes: false }),
      entriesCommand(context, '--key', 'KEY'),
    ],
  });
}

function archiveIsBehind(
  catalog: Catalog,
  neededIdx: number,
  context: UndoContext,
  outcome: string,
): OmnikvError {
  const last = catalog.contents.ranges.at(-1);
  const state =
    last === undefined
      ? 'has no complete snapshot'
      : `ends before index ${last.toIdx}, at ${formatTime(last.toMs)}`;
  const waited = formatDuration(context.flags.wait);
  return new OmnikvError(
    'OMNIKV_NOT_ARCHIVED',
    `the undo needs entry ${neededIdx - 1}, but after ${waited} the archive still ${state}${outcome}`,
    {
      suggestions: [
        advice`Check that the archiver runs: ${omnikv`status`}. Then: ${again()}`,
        ...(outcome === ''
          ? []
          : [
              advice`To go back to the archive's last state instead, and lose all later writes: ${importInstead(catalog.store.location, { before: false })}`,
            ]),
      ],
    },
  );
}

function archiveIsAhead(context: UndoContext, outcome: string): OmnikvError {
  const message = `the archive has more entries than the cluster, which may run on an older copy of its disks${outcome}`;
  return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, {
    suggestions: [entriesCommand(context, '--flushes'), 'Choose the moment with --before or --at.'],
  });
}

/** Returns the command that searches the same archive. */
function entriesCommand({ source, flags }: UndoContext, ...words: string[]): Advice {
  const key = flags['key-file'] === undefined ? [] : ['--key-file', flags['key-file']];
  const cluster = flags.cluster === undefined ? [] : ['--cluster', flags.cluster];
  return omnikv`entries ${source} ${cluster} ${words} ${key}`;
}
