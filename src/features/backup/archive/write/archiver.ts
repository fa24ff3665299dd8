/**
 * Keeps an archive up to date, and reports what the store can restore (Y9).
 *
 * The log, the slow upkeep, the listings, the reports and the lease each have a loop, so none waits
 * for another. A new history is therefore followed first, and its snapshot arrives later.
 */

import { assertRule, type AssertionError } from '../../../../core/base/assert.ts';
import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../../../../core/base/errors.ts';
import { reasonWithRemedies } from '../model/remedies.ts';
import { LOG_PAGE_BYTES, MAX_REPORTED_HISTORIES } from '../../../../core/base/limits.ts';
import { formatBytes } from '../../../../core/base/text.ts';
import type { ArchiveReport } from '../../../../core/store/wire/client-messages.ts';
import { failureOf } from '../../object-store/store.ts';
import { clocksAgree, describeLead } from '../model/clocks.ts';
import { formatTime, historiesOf, objectsOf, sizeOf } from '../model/contents.ts';
import {
  FORMAT_1_HISTORY,
  isArchiveName,
  isFormat1,
  pointersIn,
  type Pointer,
} from '../model/names.ts';
import { describeCold } from '../model/plan-thaw.ts';
import { firstNeededName } from '../model/plan-upkeep.ts';
import type { Lease, Task } from '../model/ports.ts';
import { encodeFirst, VERSION_MARK } from '../model/records.ts';
import type { Catalog } from '../read/catalog.ts';
import type { Context } from './context.ts';
import { KeyWatch } from './key-watch.ts';
import { LogCopier } from './log-copier.ts';
import { StoreWatch } from './store-watch.ts';
import { reachesEnd, Upkeep } from './upkeep.ts';

/** How the message about each kind of problem begins. A report names the first that is unresolved. */
const TOPICS = {
  store: 'the log cannot be stored: ',
  list: 'waiting for the store: ',
  cluster: 'waiting for the cluster: ',
  snapshot: 'a snapshot will be retried: ',
  loss: '',
  verify: 'the archive cannot be read back: ',
  headers: 'the keys of the archive cannot be checked: ',
  key: '',
  prune: 'old objects are kept: ',
  merge: 'a merge will be retried: ',
  lease: 'a second writer cannot be kept out: ',
  size: '',
  cold: '',
  clock: '',
};

type Topic = keyof typeof TOPICS;

interface Problem {
  readonly id: string;
  readonly message: string;
  readonly sinceMs: number;
  readonly lastMs: number;
}

/** The errors that a retry cannot resolve. Undefined stands for an error that has no id. */
const FATAL: ReadonlySet<ErrorId | undefined> = new Set([
  undefined,
  'OMNIKV_ARCHIVE_DIFFERS',
  'OMNIKV_DATA_IN_USE',
  'OMNIKV_IDENTITY_MISMATCH',
  'OMNIKV_KEY_FILE',
  'OMNIKV_NOT_ALLOWED',
  'OMNIKV_NO_CREDENTIALS',
  'OMNIKV_USAGE',
  'OMNIKV_WRONG_CLUSTER',
  'OMNIKV_WRONG_MACHINE',
] as const);

/** The place belongs to another cluster. The archiver has changed nothing in it. */
export class ForeignArchiveError extends OmnikvError {
  readonly owner: string;
  readonly pointers: readonly Pointer[];
  /** What the archiver has found in that place. */
  readonly catalog: Catalog;

  constructor(catalog: Catalog, owner: string, clusterId: string) {
    const message = `${catalog.store.location} is the archive of another cluster: ${owner}, not ${clusterId}`;
    super('OMNIKV_IDENTITY_MISMATCH', message, {
      suggestions: [
        'Name a new location. Only a cluster that was restored to replace the other one continues its archive.',
      ],
    });
    this.owner = owner;
    this.pointers = pointersIn(catalog.otherNames);
    this.catalog = catalog;
  }
}

export class Archiver {
  readonly #context: Context;
  readonly #lease: Lease;
  readonly #copier: LogCopier;
  readonly #upkeep: Upkeep;
  readonly #watch: StoreWatch;
  readonly #keys: KeyWatch | undefined;
  readonly #problems = new Map<Topic, Problem>();
  #reported: ArchiveReport | undefined;
  #isOpen = false;
  #isCurrent = false;
  /** Whether the store has the `VERSION_MARK`, or needs none. */
  #isMarked = false;
  /** Whether --max-size has cut off moments that --keep still asks for. */
  #isShortened = false;
  /** The remaining fields are readings of the monotonic clock. */
  #freedAtMs = -Infinity;
  #blockedAtMs = -Infinity;
  #maintainedAtMs = -Infinity;
  #verifiedAtMs = -Infinity;
  #reportedAtMs = -Infinity;

  constructor(context: Context, lease: Lease) {
    this.#context = context;
    this.#lease = lease;
    this.#copier = new LogCopier(context);
    this.#upkeep = new Upkeep(context);
    this.#keys = context.keys && new KeyWatch(context, context.keys);
    this.#watch = new StoreWatch(context, {
      keptSinceMs: () => this.#earlierTime() - context.keepMs,
      onLoss: (problem) => this.#note('loss', problem),
    });
  }

  /** Whether the archiver has compared the logs, and may go on writing (Y71). */
  get isChecked(): boolean {
    return this.#copier.isChecked;
  }

  /** Waits until the store answers. Throws if it is not this writer's to use. */
  *open(): Task {
    const { host, pace, cluster } = this.#context;
    while (!host.isStopping()) {
      this.#isOpen = yield* this.#attempt('list', this.#claim());
      if (this.#isOpen) return;
      yield* cluster.report(this.#health());
      yield* host.sleep(pace.reportMs);
    }
  }

  /** Copies the log until the archiver is stopping. */
  *followLog(): Task {
    const { host, pace, intervalMs } = this.#context;
    const pollMs = Math.min(pace.pollMs, intervalMs);
    while (!host.isStopping()) {
      const earlierBytes = this.#copier.fetchedBytes;
      while (!host.isStopping() && (yield* this.#copy()));
      // A busy node is asked more often, so that the archive stays close behind it.
      const isBusy = this.#copier.fetchedBytes - earlierBytes > LOG_PAGE_BYTES;
      if (this.#problems.has('store')) yield* host.sleep(5 * pace.pollMs);
      else yield* host.sleep(isBusy ? pollMs / 10 : pollMs);
    }
  }

  /** The loops that run beside `followLog`. */
  otherLoops(): Task[] {
    const { pace } = this.#context;
    return [
      this.#every(pace.pollMs, () => this.#maintain()),
      this.#every(pace.pollMs, () => this.#report()),
      this.#every(pace.listMs, () => this.#attempt('list', this.#watch.list())),
      this.#every(5 * pace.pollMs, () => this.#attempt('lease', this.#lease.hold())),
    ];
  }

  /** An orderly stop leaves no acknowledged write behind, if the leader answers at once. */
  *finish(): Task {
    if (!this.#isOpen) return;
    const stoppedAtMs = this.#context.host.nowMs();
    yield* this.#catchUp();
    // That may only have finished a backlog whose end the leader had named before the stop.
    if ((this.#copier.caughtUpAtMs ?? -Infinity) < stoppedAtMs) yield* this.#catchUp();
    this.#copier.close();
    yield* this.#copier.store();
  }

  /** Lists the store again, which may have lost objects since the last listing. Returns false if that fails. */
  *relist(): Task<boolean> {
    const { catalog } = this.#context;
    const from = firstNeededName(catalog.contents);
    if (!this.#isOpen || !(yield* this.#attempt('list', catalog.refresh(from)))) return false;
    // Whatever has removed one object may have removed older ones too.
    return this.#isRestorable() || (yield* this.#attempt('list', catalog.refresh()));
  }

  /** Whether the store can restore every write that was acknowledged before that monotonic time. */
  isCompleteAt(atMs: number): boolean {
    return this.#isRestorable() && (this.#copier.history?.completeAtMs ?? -Infinity) >= atMs;
  }

  /** Tells the nodes why the archiver stops. Its state is in doubt, so the report promises nothing. */
  *reportAssertion({ message }: AssertionError): Task {
    const { cluster } = this.#context;
    const report = {
      keepFromIdx: undefined,
      ageMs: undefined,
      windowStartMs: this.#reported?.windowStartMs,
      gapCount: this.#reported?.gapCount ?? 0,
      error: `the archiver has stopped, because an internal check failed: ${message}`,
    };
    yield* cluster.report(report, true);
  }

  /** Tells the nodes why this cluster may not write the archive, so that `status` and the alerts do. */
  *reportDivergence(error: unknown): Task {
    const unknown = { keepFromIdx: undefined, ageMs: undefined, windowStartMs: undefined };
    const report = { ...unknown, gapCount: 0, error: reasonWithRemedies(error) };
    yield* this.#context.cluster.report(report, false, this.#histories());
  }

  *#claim(): Task {
    const { catalog, cluster, host } = this.#context;
    yield* this.#checkPlace();
    yield* this.#takeLease();
    if (host.isStopping()) return;
    // The previous writer may have added objects meanwhile.
    yield* this.#checkPlace();
    catalog.clusterId = cluster.clusterId;
    this.#watch.begin();
    yield* this.#compareLogs();
  }

  *#takeLease(): Task {
    try {
      // A full store must be pruned even if it has no space for the lease.
      if ((yield* this.#attempt('lease', this.#lease.hold())) || this.#isFull('lease')) return;
    } catch (error) {
      // If the writer follows a rival copy, standing by would hide that this cluster has no backup.
      if (errorIdOf(error) === 'OMNIKV_DATA_IN_USE') yield* this.#compareLogs();
      throw error;
    }
    const { location } = this.#context.catalog.store;
    throw new OmnikvError('OMNIKV_IO', `the lease on ${location} cannot be taken`);
  }

  /** If the cluster does not answer, the copier compares the logs before it stores anything. */
  *#compareLogs(): Task {
    yield* this.#copier.resume();
    yield* this.#attempt('cluster', this.#copier.requireContinuation());
  }

  *#checkPlace(): Task {
    const { catalog, cluster } = this.#context;
    const { location } = catalog.store;
    yield* catalog.open();
    rejectForeign(location, catalog.names);
    if (catalog.clusterId === cluster.clusterId) return;
    const pointers = pointersIn(catalog.otherNames);
    // The first cluster's objects may have been removed, while its successors' places remain.
    const owner = catalog.clusterId ?? pointers[0]?.clusterId;
    if (owner !== undefined) throw new ForeignArchiveError(catalog, owner, cluster.clusterId);
    if (catalog.hasMetCold) yield* this.#requireKnown();
  }

  /** Cold objects do not tell their cluster, and those of another one must not be pruned (Y29). */
  *#requireKnown(): Task {
    const { catalog, cluster } = this.#context;
    const { ageMs = null } = (cluster.recall && (yield* cluster.recall())) ?? {};
    if (ageMs !== null) return;
    const message = `${catalog.store.location} may be the archive of another cluster: its objects are in cold storage, and the nodes do not know it`;
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: ['Thaw its newest snapshot, or name a new location.'],
    });
  }

  *#catchUp(): Task {
    while (this.#isFollowing() && (yield* this.#copy()));
  }

  /** Returns true if more can be copied at once. */
  *#copy(): Task<boolean> {
    const [copier, watch] = [this.#copier, this.#watch];
    this.#endBrokenHistory();
    let hasMore = false;
    const fetch = function* (): Task {
      yield* watch.checkEmptied();
      hasMore = yield* copier.fetch();
    };
    // The last writes of a cluster that is lost must not stay in memory.
    if (!(yield* this.#attempt('cluster', fetch()))) copier.close();
    return (yield* this.#attempt('store', this.#store())) && hasMore;
  }

  *#store(): Task {
    const { catalog, cluster } = this.#context;
    const first = this.#isMarked
      ? undefined
      : catalog.otherNames.find(({ name }) => isFormat1(name));
    if (first !== undefined && first.name !== VERSION_MARK.name) {
      const mark = encodeFirst(VERSION_MARK, cluster.clusterId);
      catalog.checkWritable();
      yield* catalog.store.put(VERSION_MARK.name, (write) => write(mark));
    }
    this.#isMarked = true;
    yield* this.#copier.store();
  }

  #endBrokenHistory(): void {
    const { history } = this.#copier;
    if (history?.stored === undefined || this.#isRestorable()) return;
    const isLast = historiesOf(this.#context.catalog.contents).every((id) => id <= history.id);
    if (history.hasHadSnapshot || !isLast) history.endCause ??= 'damaged';
  }

  /** Whether the store can restore all that was put into it. */
  #isRestorable(): boolean {
    const { history } = this.#copier;
    if (history?.hasHadSnapshot !== true || history.endCause !== undefined) return false;
    return reachesEnd(this.#context.catalog.contents, history);
  }

  #isFollowing(): boolean {
    const { history } = this.#copier;
    const isBlocked = this.#problems.has('cluster') || this.#problems.has('store');
    return history !== undefined && history.endCause === undefined && !isBlocked;
  }

  /** Only a failure since the last deletion shows that more must go. */
  #isFull(...topics: Topic[]): boolean {
    const problems = topics.map((topic) => this.#problems.get(topic));
    return problems.some((problem) => problem?.id === 'full' && problem.lastMs > this.#freedAtMs);
  }

  *#maintain(): Task {
    const { host, pace, isAppendOnly = false } = this.#context;
    // Each plan walks all objects, and only a missing snapshot is urgent.
    if (this.#isRestorable() && host.nowMs() - this.#maintainedAtMs < 5 * pace.pollMs) return;
    this.#maintainedAtMs = host.nowMs();
    yield* this.#checkKeys();
    const isVerifyDue = host.nowMs() - this.#verifiedAtMs >= pace.verifyMs;
    // Reading a day of unmerged objects takes much longer than storing a snapshot that needs none.
    const isSnapshotWanted = isVerifyDue && isAppendOnly && this.#upkeep.isSlowToVerify();
    if (isVerifyDue && !isSnapshotWanted && this.#mayRetry('verify')) {
      if (yield* this.#attempt('verify', this.#upkeep.verifyLatest()))
        this.#verifiedAtMs = host.nowMs();
    }
    if (!isAppendOnly && this.#mayRetry('prune')) yield* this.#attempt('prune', this.#prune());
    const { history } = this.#copier;
    const isFollowing = (): boolean =>
      !host.isStopping() && this.#copier.history === history && this.#isFollowing();
    if (isFollowing() && this.#mayRetry('snapshot'))
      yield* this.#attempt(
        'snapshot',
        this.#upkeep.snapshot(
          history!,
          isFollowing,
          isSnapshotWanted || this.#keys?.isSnapshotWanted === true,
        ),
      );
    if (!isAppendOnly && isFollowing() && this.#mayRetry('merge'))
      yield* this.#attempt('merge', this.#upkeep.merge());
  }

  *#checkKeys(): Task {
    const keys = this.#keys;
    if (keys === undefined || !this.#mayRetry('headers')) return;
    yield* this.#attempt('headers', keys.check());
    if (keys.problem === undefined) this.#problems.delete('key');
    else this.#note('key', keys.problem);
  }

  /** The pauses between attempts double. */
  #mayRetry(topic: Topic): boolean {
    const { host, pace } = this.#context;
    const problem = this.#problems.get(topic);
    if (problem === undefined || problem.lastMs < this.#freedAtMs) return true;
    return (
      host.nowMs() - problem.lastMs >= Math.min(problem.lastMs - problem.sinceMs, pace.retryMs)
    );
  }

  *#prune(): Task {
    const { host, pace, keepMs } = this.#context;
    const isFull = this.#isFull('store', 'snapshot');
    const stalledMs = this.#isFull('store')
      ? host.nowMs() - this.#problems.get('store')!.sinceMs
      : 0;
    const { history } = this.#copier;
    if (isFull || this.#problems.has('snapshot')) yield* this.#upkeep.dropUnfounded();
    const hasDropped = yield* this.#upkeep.dropReplaced(isFull);
    const pruning = yield* this.#upkeep.prune(this.#earlierTime(), isFull && !hasDropped);
    if (pruning?.isForSize === true) this.#isShortened = true;
    // The backlog would use up the freed space, and leave none for the snapshot that frees more.
    const hasFreed = pruning?.objects[0]?.kind === 'snapshot';
    const maxStallMs = hasFreed ? Math.min(keepMs / 4, pace.retryMs) : keepMs;
    if (stalledMs > maxStallMs && history?.stored !== undefined) history.endCause ??= 'full';
    if (hasDropped || pruning !== undefined) this.#freedAtMs = host.nowMs();
  }

  /** Neither a dead cluster nor one wrong clock can make the archive look old (Y5). */
  #earlierTime(): number {
    const { host, catalog } = this.#context;
    return Math.min(
      host.wallMs(),
      this.#copier.reading?.leaderMs ?? catalog.contents.ranges.at(-1)?.toMs ?? 0,
    );
  }

  *#report(): Task {
    const { host, pace, cluster, onEvent } = this.#context;
    const { history } = this.#copier;
    const isVerified = this.#verifiedAtMs > -Infinity;
    const isCurrent =
      isVerified &&
      this.#isRestorable() &&
      this.#isFollowing() &&
      (history?.completeAtMs ?? -Infinity) > this.#blockedAtMs;
    const hasChanged = isCurrent !== this.#isCurrent;
    this.#isCurrent = isCurrent;
    if (!hasChanged && host.nowMs() - this.#reportedAtMs < pace.reportMs) return;
    if (isCurrent) this.#problems.delete('loss');
    this.#checkLimits();
    if (!isVerified && this.#problems.size === 0) return;
    this.#reportedAtMs = host.nowMs();
    yield* cluster.report((this.#reported = this.#health()), false, this.#histories());
    if (isCurrent && hasChanged) onEvent({ kind: 'current', idx: history!.stored!.idx });
  }

  /** The id of a history of format 1 is not random, and so identifies nothing. */
  #histories(): string[] {
    const all = historiesOf(this.#context.catalog.contents);
    return all.filter((id) => id !== FORMAT_1_HISTORY).slice(-MAX_REPORTED_HISTORIES);
  }

  #health(): ArchiveReport {
    const { host, catalog } = this.#context;
    const { history } = this.#copier;
    const { ranges } = catalog.contents;
    const last = this.#isRestorable() ? ranges.at(-1) : ranges.findLast(({ isDated }) => isDated);
    const window = this.#verifiedAtMs > -Infinity ? last : undefined;
    const completeAtMs = this.#isRestorable() ? history!.completeAtMs : undefined;
    const knownAtMs = Math.min(completeAtMs ?? 0, this.#watch.trustedUntilMs);
    const topic = (Object.keys(TOPICS) as Topic[]).find((each) => this.#problems.has(each));
    const anchorIdx = history?.stored?.beforeHeld?.anchorIdx ?? history?.stored?.anchorIdx;
    const isStored = (anchorIdx ?? 0) <= (history?.stored?.idx ?? 0);
    assertRule(isStored, 'Y10', 'the nodes would release entries that are not stored');
    return {
      keepFromIdx: anchorIdx === 0 ? undefined : anchorIdx,
      ageMs:
        window &&
        (completeAtMs === undefined
          ? Math.abs(host.wallMs() - window.toMs)
          : host.nowMs() - knownAtMs),
      windowStartMs: window?.fromMs,
      gapCount: this.#watch.countGaps(this.#isRestorable()),
      error: topic && this.#problems.get(topic)!.message,
    };
  }

  #checkLimits(): void {
    const { catalog, keepMs, maxBytes } = this.#context;
    const { ranges, snapshots } = catalog.contents;
    const fromMs = ranges[0]?.fromMs ?? 0;
    const sizeBytes = sizeOf(objectsOf(catalog.contents));
    if (fromMs <= this.#earlierTime() - keepMs) this.#isShortened = false;
    if (snapshots.length === 1 && sizeBytes > maxBytes)
      this.#note(
        'size',
        `the latest state needs ${formatBytes(sizeBytes)}, more than --max-size`,
        'over',
      );
    else if (this.#isShortened)
      this.#note(
        'size',
        `--max-size makes the window shorter than --keep: it begins at ${formatTime(fromMs)}`,
        'short',
      );
    else this.#problems.delete('size');
    const cold = describeCold(catalog.contents.unusable, this.#earlierTime() - keepMs);
    if (cold === undefined) this.#problems.delete('cold');
    else this.#note('cold', cold, 'cold');
    const { reading } = this.#copier;
    if (reading === undefined || clocksAgree(reading)) this.#problems.delete('clock');
    else {
      const lead = `the leader's clock is ${describeLead(reading)}`;
      this.#note(
        'clock',
        `${lead}, so --at may fail for these times: correct the wrong clock`,
        'lead',
      );
    }
  }

  *#every(pauseMs: number, step: () => Task<unknown>): Task {
    const { host } = this.#context;
    for (;;) {
      yield* host.sleep(pauseMs);
      if (host.isStopping()) return;
      yield* step();
    }
  }

  /** Returns false if the task has failed in a way that may pass. */
  *#attempt(topic: Topic, task: Task): Task<boolean> {
    try {
      yield* task;
      this.#problems.delete(topic);
      return true;
    } catch (error) {
      // A store may have wrapped a failed assertion in an error of its own, which would be retried.
      this.#context.catalog.checkWritable();
      if (this.#context.host.isStopping()) return false;
      const id = errorIdOf(error);
      const isMisconfigured = failureOf(error) === 'rejected' || id === 'OMNIKV_UNSUPPORTED_FORMAT';
      // Nodes that have lost their disks know no certificate, and the archive is needed most then.
      const isUnknown = id === 'OMNIKV_CERTIFICATE' && this.#copier.history === undefined;
      // Credentials in variables cannot change, so only a restart can renew them.
      const needsRestart = failureOf(error) === 'expired' && this.#context.isSupervised === true;
      if (FATAL.has(id) || needsRestart || isUnknown || (isMisconfigured && !this.#isOpen))
        throw error;
      // The cluster's own findings have better advice than the error of one request.
      const reason = topic === 'cluster' ? reasonOf(error) : reasonWithRemedies(error);
      this.#note(topic, reason, failureOf(error) ?? id);
      return false;
    }
  }

  /** A lasting problem is logged once. */
  #note(topic: Topic, reason: string, id = reason): void {
    const [known, lastMs] = [this.#problems.get(topic), this.#context.host.nowMs()];
    const message = TOPICS[topic] + reason;
    this.#problems.set(topic, { id, message, sinceMs: known?.sinceMs ?? lastMs, lastMs });
    if (topic === 'cluster' || topic === 'store') this.#blockedAtMs = lastMs;
    if (known?.id === id) return;
    this.#reportedAtMs = -Infinity;
    this.#context.onEvent({ kind: 'problem', message });
  }
}

/** Throws unless the names are those of an archive or of an empty place. */
export function rejectForeign(location: string, names: readonly string[]): void {
  const other = names.find((name) => !/^(?:\.|lost\+found$|writer\.lock$)/.test(name));
  if (other !== undefined && !names.some(isArchiveName))
    throw unusable(`${location} is not an archive, and not empty: it contains ${other}`);
}

export function unusable(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: ['Name a new or empty directory, or an archive of this cluster.'],
  });
}
