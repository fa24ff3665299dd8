/** Decides which state `omnikv undo` goes back to, and in which databases, and opens that state. */

import { advice, omnikv, type Advice } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { formatDuration } from '../../core/base/text.js';
import type { Client } from '../../core/runtime/client/index.js';
import {
  archiveSource,
  awaitArchive,
  findContinuation,
  findFlushAt,
  findRecentFlushes,
  formatTime,
  indexAfterLastFlush,
  numberOf,
  openCatalog,
  type Catalog,
  type Flush,
  type Moment,
} from '../../core/tools/archive/index.js';
import { narrow, type ImportData } from '../../core/tools/import/index.js';
import { readAppliedIdx } from '../../core/tools/redis-transfer/index.js';
import type { ReplacementFlags, SourceFlags } from '../base/import-flags.js';
import { AnsweredError } from '../terminal/answered-error.js';
import { askForLine, canAsk } from '../terminal/ask.js';
import type { JsonObject } from '../terminal/output.js';
import { runStep } from '../terminal/progress.js';
import { noteMoment } from '../views/render-archive.js';
import {
  describeFlush,
  flushToJson,
  noteFlushes,
  warnAboutLater,
} from '../views/render-flushes.js';
import { openState } from './import-sources.js';
import { selectFrom } from './replace-command.js';
import type { SaveContext } from './save-replaced.js';

export interface UndoContext extends SaveContext {
  /** The location of the archive. */
  readonly source: string;
  readonly argv: readonly string[];
  readonly flags: SaveContext['flags'] & SourceFlags & ReplacementFlags & { readonly wait: number };
  /** `latest` stands for the state before the last flush. */
  readonly moment: Moment;
  readonly client: Client;
}

const LISTED_COUNT = 10;

/** `answer` has the fields that the command adds to its JSON result. */
export async function openUndoSource(
  given: UndoContext,
): Promise<{ readonly data: ImportData; readonly answer: JsonObject }> {
  const context = await withOwnArchive(given);
  const { flags, output, interruption } = context;
  const catalog = await openCatalog(context.source, context.key, flags.cluster);
  checkCluster(catalog, context);
  const flush = await chooseFlush(catalog, context);
  const moment: Moment =
    flush === undefined
      ? context.moment
      : { kind: 'before', idx: flush.index, history: flush.history };
  if (flush !== undefined) output.note(`going back to before ${describeFlush(flush)}`);
  let answer: JsonObject = { flush: flush === undefined ? null : flushToJson(flush) };
  const state = await openState(
    'archive',
    { flags, output, signal: interruption.signal },
    async () => {
      const source = await runStep(output, 'replaying the archive', () =>
        archiveSource(catalog, moment),
      );
      answer = { ...answer, ...noteMoment(output, source) };
      return source;
    },
  );
  if (state.obstacleCount > 0) {
    state.close();
    const message = 'a part of that state cannot be copied; nothing was replaced';
    throw new OmnikvError('OMNIKV_INVALID_VALUE', message, {
      suggestions: [advice`${omnikv`import --replace --skip-unsupported`} brings back the rest.`],
    });
  }
  const data = selectFrom(
    flush === undefined ? state : emptiedBy(flush, state, flags.db),
    flags,
    output,
  );
  return { data, answer: { ...answer, databases: data.scope.databases } };
}

/** After a restore, the location has several archives, and an undo can use only the cluster's own. */
async function withOwnArchive(context: UndoContext): Promise<UndoContext> {
  if (context.flags.cluster !== undefined) return context;
  const place = await findContinuation(context.source, context.cluster.clusterId);
  return { ...context, source: place ?? context.source };
}

/** A flush leaves the other databases and all function libraries alone, and so does its undo (Y34). */
function emptiedBy(flush: Flush, state: ImportData, db: number | undefined): ImportData {
  const databases = db === undefined ? flush.databases : [db];
  const data = narrow(state, { databases, prefix: '', isNativeOnly: false });
  return { ...data, libraries: [], libraryOwners: [] };
}

/** An archive of another cluster is far more likely a slip than a wish. */
function checkCluster({ clusterId, store }: Catalog, { cluster }: UndoContext): void {
  if (clusterId === undefined || clusterId === cluster.clusterId) return;
  const message = `${store.location} is the archive of cluster ${clusterId}, but this is cluster ${cluster.clusterId}; nothing was replaced`;
  throw new OmnikvError('OMNIKV_WRONG_CLUSTER', message, {
    suggestions: [
      'Check the archive, and --dir or --url.',
      advice`To copy a state of another cluster on purpose, use ${omnikv`import`} with --replace.`,
    ],
  });
}

/** Returns undefined if the user has chosen a moment that is not just before a flush. */
async function chooseFlush(catalog: Catalog, context: UndoContext): Promise<Flush | undefined> {
  const { moment, flags, output, interruption } = context;
  const last = catalog.contents.ranges.at(-1);
  // The archiver adds only to the last history, so there is nothing to wait for in an earlier one.
  if (moment.history === undefined || moment.history === (last && numberOf(last.history))) {
    interruption.begin();
    try {
      await runStep(output, 'waiting for the archive', () => catchUp(catalog, context));
    } catch (error) {
      throw interruption.error('nothing was replaced', ['Run the same command again.']) ?? error;
    } finally {
      interruption.end();
    }
  }
  if (moment.kind === 'at') return undefined;
  if (moment.kind === 'before') return await findFlushAt(catalog, moment.idx, moment.history);
  const recent = await runStep(output, 'searching for flushes', () =>
    findRecentFlushes(catalog, { history: moment.history, db: flags.db }),
  );
  if (recent.hasGap) output.warn('the archive has a gap, whose flushes are unknown');
  const listed = recent.flushes.slice(-LISTED_COUNT);
  if (listed.length === 0) throw noFlush(catalog, context);
  noteFlushes(output, listed, Date.now());
  const hasPerson = canAsk(output) && flags.yes !== true;
  const mayPropose = hasPerson || flags['dry-run'] === true;
  if (recent.isRepeated ? !hasPerson : !mayPropose)
    throw needsMoment(listed, recent.isRepeated, catalog, context);
  const flush = recent.isRepeated ? await askWhich(listed, context) : listed.at(-1)!;
  warnAboutLater(output, flush, recent.otherChanges);
  return flush;
}

/** An archiver stores a write some seconds after the cluster, and the user may be faster than that (Y33). */
async function catchUp(catalog: Catalog, context: UndoContext): Promise<void> {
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
  if (moment.kind === 'before') neededIdx = Math.min(moment.idx + 1, appliedIdx);
  else if (archivedIdx !== undefined && archivedIdx > appliedIdx) throw archiveIsAhead(context);
  else if (archivedIdx !== undefined)
    neededIdx = await indexAfterLastFlush(
      client,
      { fromIdx: archivedIdx, toIdx: appliedIdx },
      signal,
    );
  if (!(await awaitArchive(catalog, ({ toIdx }) => toIdx >= neededIdx, options)))
    throw archiveIsBehind(catalog, neededIdx, context);
}

async function askWhich(listed: readonly Flush[], context: UndoContext): Promise<Flush> {
  context.output.note(
    'other flushes shortly precede the last one; if a mistake was repeated, choose its first flush',
  );
  context.output.note(advice`to list all flushes: ${commandOn('entries', context, '--flushes')}`, {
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
    suggestions: ['Run the same command again, and answer with a number from the first column.'],
  });
}

/** The last flush may be another one in each run, so a script must name the moment. */
function needsMoment(
  listed: readonly Flush[],
  isRepeated: boolean,
  { contents: { ranges } }: Catalog,
  { argv, flags }: UndoContext,
): Error {
  const hasHistories = flags.history === undefined && ranges[0]?.history !== ranges.at(-1)?.history;
  const words = argv.filter((word) => word !== '--json');
  const needsYes = flags.yes !== true && flags['dry-run'] !== true;
  const suggestions = (isRepeated ? listed : listed.slice(-1)).map(({ index, history }) => {
    const moment = [
      '--before',
      String(index),
      ...(hasHistories ? ['--history', String(history)] : []),
    ];
    return omnikv`undo ${moment} ${needsYes ? ['--yes'] : []} ${words}`;
  });
  const message = 'nothing was replaced: a script must choose the moment with --before or --at';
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
      commandOn('undo', context, '--at', '10m ago'),
      commandOn('entries', context, '--key', 'KEY'),
    ],
  });
}

function archiveIsBehind(catalog: Catalog, neededIdx: number, context: UndoContext): OmnikvError {
  const last = catalog.contents.ranges.at(-1);
  const state =
    last === undefined
      ? 'has no complete snapshot'
      : `ends before index ${last.toIdx}, at ${formatTime(last.toMs)}`;
  const waited = formatDuration(context.flags.wait);
  return new OmnikvError(
    'OMNIKV_NOT_ARCHIVED',
    `the undo needs entry ${neededIdx - 1}, but after ${waited} the archive still ${state}; nothing was replaced`,
    {
      suggestions: [
        advice`Start the archiver if ${omnikv`status`} says that it is not running, and run the same command again.`,
        advice`To go back to the archive's last state instead: ${commandOn('import', context, '--replace')}`,
      ],
    },
  );
}

function archiveIsAhead(context: UndoContext): OmnikvError {
  const message =
    'the archive has more entries than the cluster, which may run on an older copy of its disks; nothing was replaced';
  return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, {
    suggestions: [
      commandOn('entries', context, '--flushes'),
      'Choose the moment with --before or --at.',
    ],
  });
}

/** Returns another command on the same archive. */
function commandOn(name: string, { source, flags }: UndoContext, ...words: string[]): Advice {
  const key = flags['key-file'] === undefined ? [] : ['--key-file', flags['key-file']];
  const cluster = flags.cluster === undefined ? [] : ['--cluster', flags.cluster];
  return omnikv`${name} ${source} ${cluster} ${words} ${key}`;
}
