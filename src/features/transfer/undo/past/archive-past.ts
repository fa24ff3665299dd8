/** The past of a cluster as its archive has it. */

import { advice, again, omnikv, type Advice } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { formatDuration } from '../../../../core/base/text.ts';
import type { Client } from '../../../../core/client/index.ts';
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
  readArchivedEntries,
  type ArchiveSource,
  type Catalog,
  type DatabaseChange,
  type Flush,
  type Moment,
  type RecentFlushes,
} from '../../../backup/archive/index.ts';
import type { ReadingKey } from '../../../backup/object-store/index.ts';
import { readAppliedIdx } from '../../../redis/key-readers/index.ts';
import {
  LIVE_HISTORY,
  type Entry,
  type FlushSearch,
  type OnEntry,
  type PastStates,
} from './past.ts';

export interface ArchivePastOptions {
  readonly location: string;
  readonly key: ReadingKey | undefined;
  /** The id of the running cluster, and the one that the user has named. */
  readonly clusterId: string;
  readonly namedClusterId: string | undefined;
  readonly client: Pick<Client, 'send'>;
  readonly deadlineMs: number;
  /** How long the archive may take to catch up. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
  /** Returns the `omnikv entries` that searches the same archive. */
  readonly entriesCommand: (...words: string[]) => Advice;
  readonly warn: (text: string) => void;
}

/** What an undo asks of the past. */
export interface UndoRequirements {
  /** `latest` stands for the state before the last flush. */
  readonly moment: Moment;
  readonly db?: number | undefined;
  /** Carrying jobs needs everything after the flush too. */
  readonly keepsJobs: boolean;
  /** Set once the replacement has begun, when the caller says what a failure leaves behind. */
  readonly hasBegun?: boolean;
}

type Range = Catalog['contents']['ranges'][number];

export class ArchivePast implements PastStates {
  readonly #catalog: Catalog;
  readonly #options: ArchivePastOptions;

  /** After a restore, the location has several archives, and an undo can use only the cluster's own. */
  static async open(options: ArchivePastOptions): Promise<ArchivePast> {
    const { location, key, clusterId, namedClusterId } = options;
    const own =
      namedClusterId === undefined ? await findContinuation(location, clusterId) : undefined;
    const catalog = await openCatalog(own ?? location, key, namedClusterId);
    checkCluster(catalog, clusterId);
    return new ArchivePast(catalog, options);
  }

  private constructor(catalog: Catalog, options: ArchivePastOptions) {
    this.#catalog = catalog;
    this.#options = options;
  }

  get location(): string {
    return this.#catalog.store.location;
  }

  get histories(): readonly number[] {
    return [...new Set(this.#ranges.map(({ history }) => numberOf(history)))];
  }

  get #ranges(): readonly Range[] {
    return this.#catalog.contents.ranges;
  }

  catchUp(): Promise<void> {
    return this.reach({ moment: { kind: 'latest' }, keepsJobs: true, hasBegun: true });
  }

  /** An archiver stores a write some seconds after the cluster, and the user may be faster than that (Y33). */
  async reach(need: UndoRequirements, maxWaitMs = Infinity): Promise<void> {
    const { moment } = need;
    const { client, deadlineMs, waitMs, signal, warn } = this.#options;
    // The archiver adds only to the last history, so there is nothing to wait for in an earlier one.
    if (this.#resolve(moment.history ?? LIVE_HISTORY) !== this.histories.at(-1)) return;
    const timeoutMs = Math.min(waitMs, maxWaitMs);
    const reaches = (isEnough: (last: Range) => boolean): Promise<boolean> =>
      awaitArchive(this.#catalog, isEnough, { timeoutMs, signal });
    if (moment.kind === 'at') {
      // Only the search for the time can tell whether the archive has it, because a clock may be wrong.
      if (moment.timeMs <= Date.now() && !(await reaches(({ toMs }) => toMs >= moment.timeMs)))
        warn('the archive has not reached that time: check that its archiver runs');
      return;
    }
    const archivedIdx = this.#ranges.at(-1)?.toIdx;
    const appliedIdx = await readAppliedIdx(client, { deadlineMs, signal });
    if (moment.kind === 'before' && moment.idx > appliedIdx) return;
    let neededIdx = appliedIdx;
    // The entry at the index itself says whether it is a flush, and of which databases.
    if (moment.kind === 'before' && !need.keepsJobs)
      neededIdx = Math.min(moment.idx + 1, appliedIdx);
    else if (archivedIdx !== undefined && archivedIdx > appliedIdx) throw this.#isAhead(need);
    else if (archivedIdx !== undefined)
      neededIdx = await indexAfterLastFlush(
        client,
        { fromIdx: archivedIdx, toIdx: appliedIdx },
        signal,
      );
    if (!(await reaches(({ toIdx }) => toIdx >= neededIdx)))
      throw this.#isBehind(need, neededIdx, timeoutMs);
  }

  has(entry: Entry): boolean {
    return this.#rangeOf(entry) !== undefined;
  }

  recentFlushes({ history, db }: FlushSearch): Promise<RecentFlushes> {
    return findRecentFlushes(this.#catalog, { history: this.#resolve(history), db });
  }

  flushAt(index: number, history: number | undefined): Promise<Flush | undefined> {
    return findFlushAt(this.#catalog, index, this.#resolve(history));
  }

  changesAfter({ history, index }: Entry): Promise<DatabaseChange[]> {
    return findChangesAfter(this.#catalog, { history: this.#resolve(history) ?? history, index });
  }

  /** A search reports the archive's gaps instead. */
  doubtAbout(): undefined {
    return undefined;
  }

  omitsFlushAfter(): boolean {
    return false;
  }

  /** The archive shows only the flushes in the ranges that it can restore. */
  lossOf(): undefined {
    return undefined;
  }

  gapAfter(flush: Entry, end?: Entry): string | undefined {
    const last = end === undefined ? this.#ranges.at(-1) : this.#rangeOf(end);
    return this.#rangeOf(flush) === last ? undefined : 'the archive has a gap after the flush';
  }

  stateAt(moment: Moment): Promise<ArchiveSource> {
    const history = this.#resolve(moment.history);
    return archiveSource(this.#catalog, { ...moment, history }, this.#options.signal);
  }

  async readEntries(from: Entry, toIdx: number, onEntry: OnEntry): Promise<void> {
    const range = this.#rangeOf(from);
    if (range === undefined) return;
    const place = { history: range.history, idx: from.index };
    await readArchivedEntries(this.#catalog, place, Math.min(toIdx, range.toIdx), onEntry);
  }

  noFlush(db: number | undefined): OmnikvError {
    const start = this.#ranges[0];
    const since =
      start === undefined ? '' : ` since the archive's start at ${formatTime(start.fromMs)}`;
    const what = db === undefined ? 'no database was flushed' : `database ${db} was not flushed`;
    return new OmnikvError('OMNIKV_NOT_ARCHIVED', `${what}${since}; nothing was replaced`, {
      suggestions: [
        // The time is only an example, so the command must show its effect before it changes anything.
        again({ at: '10m ago', 'keep-jobs': false, yes: false }),
        this.#options.entriesCommand('--key', 'KEY'),
      ],
    });
  }

  #resolve(history: number | undefined): number | undefined {
    return history === LIVE_HISTORY ? this.histories.at(-1) : history;
  }

  #rangeOf({ history, index }: Entry): Range | undefined {
    const number = this.#resolve(history);
    return this.#ranges.find(
      (range) =>
        numberOf(range.history) === number && range.fromIdx <= index && index < range.toIdx,
    );
  }

  #isBehind(need: UndoRequirements, neededIdx: number, waitedMs: number): OmnikvError {
    const last = this.#ranges.at(-1);
    const state =
      last === undefined
        ? 'has no complete snapshot'
        : `ends before index ${last.toIdx}, at ${formatTime(last.toMs)}`;
    const message = `the undo needs entry ${neededIdx - 1}, but after ${formatDuration(waitedMs)} the archive still ${state}${outcomeOf(need)}`;
    const retry = advice`Check that the archiver runs: ${omnikv`status`}. Then: ${again()}`;
    const lastState = advice`To go back to the archive's last state instead, and lose all later writes: ${importInstead(this.location, { before: false })}`;
    const suggestions = need.hasBegun === true ? [retry] : [retry, lastState];
    return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, { suggestions });
  }

  #isAhead(need: UndoRequirements): OmnikvError {
    const message = `the archive has more entries than the cluster, which may run on an older copy of its disks${outcomeOf(need)}`;
    return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, {
      suggestions: [
        advice`List its flushes: ${this.#options.entriesCommand('--flushes')}`,
        advice`Then name the index of one: ${again({ before: 'INDEX', 'keep-jobs': false })}`,
      ],
    });
  }
}

function outcomeOf({ hasBegun }: UndoRequirements): string {
  return hasBegun === true ? '' : '; nothing was replaced';
}

/** An archive of another cluster is far more likely a slip than a wish. */
function checkCluster({ clusterId, store }: Catalog, ownId: string): void {
  if (clusterId === undefined || clusterId === ownId) return;
  const message = `${store.location} is the archive of cluster ${clusterId}, but this is cluster ${ownId}; nothing was replaced`;
  throw new OmnikvError('OMNIKV_WRONG_CLUSTER', message, {
    suggestions: [
      'Check the archive, and --dir or --url.',
      advice`To import a state of another cluster on purpose: ${importInstead(store.location)}`,
    ],
  });
}
