/**
 * Archives a run's log under a random subset of faults, and restores from it meanwhile.
 *
 * - Invariant 46: a restore gives a state that the cluster had at that moment, or it fails.
 * - Invariant 47: a reported window can be restored, unless the store was damaged after its last
 *   check. Once the faults have ended, so can the latest state.
 * - Invariant 48: an archiver that returns within the nodes' bound has no gap. It begins no history
 *   behind the archive's end unless an operator gives those entries up, and needs that only after a rollback.
 * - Invariant 56: a restore from a survivor and the archive has every entry that either knows to be
 *   decided.
 */

import { crc32 } from '../../../core/base/codec/checksum.ts';
import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import type { ArchiveReport } from '../../../core/store/wire/client-messages.ts';
import { numberOf } from '../../../features/backup/archive/model/names.ts';
import { latestPlace, type Moment } from '../../../features/backup/archive/model/plan-restore.ts';
import type { Task } from '../../../features/backup/archive/model/ports.ts';
import { Catalog } from '../../../features/backup/archive/read/catalog.ts';
import { compareLog } from '../../../features/backup/archive/read/compare-log.ts';
import { placeTime } from '../../../features/backup/archive/read/place-time.ts';
import { replayMoment, replayTo } from '../../../features/backup/archive/read/replay.ts';
import type { ArchiveEvent } from '../../../features/backup/archive/write/context.ts';
import type { Mark } from '../base/marks.ts';
import type { Prng } from '../base/prng.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import { ArchiveWorld, atOnce, type ArchiverPlan, type SimulatedProcess } from './archive-world.ts';
import { StoreClient } from './simulated-store.ts';

const STEP_MS = 100;
const STEP_COUNT = 120;
const HEALING_MS = 9_000;
const FOREVER_MS = 1e9;
const CLOCK_ERROR_MS = 86_400_000;
const PACE = {
  pollMs: 50,
  quietMs: 1_000,
  reportMs: 1_000,
  listMs: 700,
  listAllMs: 2_000,
  freeNameCount: 0,
  mergeMs: 800,
  verifyMs: 3_000,
  retryMs: 500,
  leaseMs: 400,
};

const HARMLESS_FAULTS = ['kill', 'clusterOutage', 'storeOutage', 'wrongClock'] as const;
/** These faults may cause a gap. */
const HARMFUL_FAULTS = ['rollback', 'bound', 'loss', 'flip', 'full', 'secondWriter'] as const;

type Fault = (typeof HARMLESS_FAULTS | typeof HARMFUL_FAULTS)[number];

export interface ArchiveRunOptions {
  readonly prng: Prng;
  readonly decided?: readonly Uint8Array[];
  readonly onMark?: (mark: Mark) => void;
  readonly onTrace?: ((line: string) => void) | undefined;
}

export class ArchiveRun {
  readonly #options: ArchiveRunOptions;
  readonly #prng: Prng;
  readonly #world: ArchiveWorld;
  readonly #plan: ArchiverPlan;
  readonly #met = new Set<Fault>();
  readonly #flipped: string[] = [];
  #archivers: SimulatedProcess[] = [];

  constructor(options: ArchiveRunOptions) {
    const { prng, decided } = options;
    this.#options = options;
    this.#prng = prng;
    this.#world = new ArchiveWorld(prng.split('world'), decided);
    this.#plan = {
      pace: PACE,
      intervalMs: prng.pick([50, 200]),
      keepMs: prng.pick([3_000, 10_000, FOREVER_MS]),
      maxBytes: prng.pick([10_000, Infinity, Infinity]),
      onEvent: (event) => this.#checkEvent(event, false),
      onReport: (report, client) => this.#checkReport(report, client),
    };
  }

  /** Throws an `InvariantViolation`. */
  run(): void {
    const [prng, world] = [this.#prng, this.#world];
    const { cluster, store } = world;
    const faults = [
      ...HARMLESS_FAULTS.filter(() => prng.chance(0.6)),
      ...HARMFUL_FAULTS.filter(() => prng.chance(0.25)),
    ];
    cluster.holdsStamps = prng.chance(0.5);
    store.ignoresConditions = prng.chance(0.5);
    for (let step = 0; step < STEP_COUNT; step++) {
      this.#archiveFor(STEP_MS);
      // In a pause, the reports catch up with the end of the log.
      if (step % 40 < 25) cluster.write();
      if (prng.chance(0.15)) world.spawn(this.#checkRestore());
      if (step % 10 === 9) this.#checkSurvivor(prng.split(`survivor ${step}`));
      if (faults.length > 0 && prng.chance(0.07)) this.#inject(prng.pick(faults));
    }
    this.#requireHealing();
    this.#checkTimes();
    // With a shorter retention, the next snapshot would soon hide how the archiver treats the first.
    if (this.#plan.keepMs === FOREVER_MS) this.#interruptFirstSnapshot();
  }

  #archiveFor(durationMs: number): void {
    const world = this.#world;
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += STEP_MS) {
      const refusal = this.#archivers.find((each) => each.refusal !== undefined)?.refusal;
      if (refusal !== undefined && !this.#met.has('rollback'))
        throw new InvariantViolation(48, `the only log was rejected: ${refusal.message}`);
      this.#archivers = this.#archivers.filter(({ isAlive }) => isAlive);
      if (this.#archivers.length === 0)
        this.#archivers.push(world.startArchiver(refusal ? this.#adoption() : this.#plan));
      world.run(STEP_MS);
    }
  }

  /** The operator answers each refusal with `adopt --yes`, whose archiver then stays. */
  #adoption(): ArchiverPlan {
    return {
      ...this.#plan,
      onEvent: (event) => this.#checkEvent(event, true),
      onDivergence: ({ entryCount }) => this.#trace(`${entryCount} entries are given up`),
    };
  }

  #requireHealing(): void {
    const world = this.#world;
    this.#archiveFor(HEALING_MS);
    const latest = requireRestore('the latest state', () => world.restore({ kind: 'latest' }));
    if (latest !== world.cluster.stateMachine.digest())
      throw new InvariantViolation(
        47,
        'the archive lacks the latest state long after the last fault',
      );
  }

  /**
   * The store fails just after it has accepted a new history's first snapshot, and later loses a part
   * of that history's log (Y9). Random faults seldom meet in this order.
   */
  #interruptFirstSnapshot(): void {
    const { cluster, store, queue } = this.#world;
    this.#trace('fault: loss of all snapshots');
    this.#met.add('loss');
    for (const { name } of this.#world.catalog().contents.snapshots) store.delete(name);
    store.onStored = (name) => {
      if (!name.endsWith('.snapshot')) return;
      store.onStored = undefined;
      store.failureChance = 1;
      queue.after(PACE.retryMs * 1_000, () => (store.failureChance = 0));
    };
    this.#requireHealing();
    cluster.write();
    this.#archiveFor(PACE.quietMs);
    const { logs } = this.#world.catalog().contents;
    this.#trace('fault: loss of the newest entries');
    store.delete(logs.findLast(({ firstIdx, endIdx }) => endIdx > firstIdx)?.name ?? 'none');
    this.#requireHealing();
  }

  /** A wrong clock affects few instants, which the restores of random moments seldom meet. */
  #checkTimes(): void {
    const catalog = this.#world.catalog();
    for (const { trueMs: timeMs, idx, isUndone } of this.#world.cluster.instants) {
      if (isUndone) continue;
      try {
        const place = atOnce(placeTime(catalog, { kind: 'at', timeMs }));
        if (place.idx !== idx && !this.#isEquivalent(place.idx, idx))
          throw new InvariantViolation(46, `${timeMs} is placed at index ${place.idx}, not ${idx}`);
      } catch (error) {
        if (errorIdOf(error) === undefined) throw error;
      }
    }
  }

  /** If the clocks disagree, `--at` may choose among other places between which no write lies (Y23). */
  #isEquivalent(otherIdx: number, idx: number): boolean {
    const { cluster } = this.#world;
    const [fromIdx, toIdx] = [Math.min(otherIdx, idx), Math.max(otherIdx, idx)];
    if (!this.#met.has('wrongClock') || fromIdx >= Math.min(toIdx, cluster.log.length))
      return false;
    return !cluster.hasWriteBetween(fromIdx, toIdx);
  }

  #inject(fault: Fault): void {
    const [prng, world] = [this.#prng, this.#world];
    const { cluster, store, queue } = world;
    const durationUs = prng.int(100, 2_500) * 1_000;
    const names = [...store.objects.keys()].filter((name) => !name.endsWith('.lease'));
    // Most objects are not needed, because they were merged or hold no entry.
    const snapshots = names.filter((name) => name.endsWith('.snapshot'));
    const name = prng.pick(['none', ...(prng.chance(0.5) ? snapshots : names)]);
    const forAWhile = <Owner, Key extends keyof Owner>(
      owner: Owner,
      key: Key,
      during: Owner[Key],
      after: Owner[Key],
    ): void => {
      if (owner[key] !== after) return;
      owner[key] = during;
      queue.after(durationUs, () => (owner[key] = after));
    };
    const actions: Record<Fault, () => void> = {
      kill: () => (prng.pick(this.#archivers).isAlive = false),
      clusterOutage: () => {
        cluster.reconnect();
        forAWhile(cluster, 'isReachable', false, true);
      },
      storeOutage: () => forAWhile(store, 'failureChance', prng.pick([0.2, 1]), 0),
      wrongClock: () => {
        // An archive that begins under a wrong clock has nothing to compare it with.
        if (names.length > 0)
          forAWhile(cluster, 'clockErrorMs', prng.pick([-1, 1]) * CLOCK_ERROR_MS, 0);
      },
      rollback: () => {
        cluster.rollBack(prng.int(1, 6));
        if (prng.chance(0.7)) actions.clusterOutage();
      },
      bound: () => cluster.dropKeptLog(),
      loss: () => store.delete(name),
      flip: () => {
        const bytes = store.objects.get(name);
        if (bytes !== undefined) bytes[prng.int(0, bytes.length - 1)]! ^= 16;
        this.#flipped.push(name);
      },
      full: () => forAWhile(store, 'capacityBytes', store.sizeBytes, Infinity),
      secondWriter: () => {
        prng.pick(this.#archivers).pausedUntilUs = queue.nowUs + durationUs;
        this.#archivers.push(world.startArchiver(this.#plan));
      },
    };
    this.#trace(`fault: ${fault}`);
    this.#met.add(fault);
    actions[fault]();
  }

  /** The reader takes time, so the writer may merge and prune under it. */
  *#checkRestore(): Task {
    const prng = this.#prng;
    const { cluster, store } = this.#world;
    const instant = prng.pick(cluster.instants.slice(-prng.pick([20, 200])));
    try {
      const catalog = new Catalog(new StoreClient(store, prng));
      yield* catalog.open();
      const { ranges, logs } = catalog.contents;
      // An archive that ends under a wrong clock cannot know that the clock was wrong.
      const isClockKnown = Math.abs((logs.at(-1)?.toMs ?? 0) - cluster.trueMs) < CLOCK_ERROR_MS / 2;
      const history = ranges.length > 0 ? numberOf(prng.pick(ranges).history) : undefined;
      const moment = prng.pick<Moment>([
        { kind: 'latest' },
        { kind: 'before', idx: instant.idx + prng.int(0, 2), history },
        ...(isClockKnown ? [{ kind: 'at', timeMs: instant.trueMs } as const] : []),
      ]);
      const { stateMachine } = yield* replayMoment(catalog, moment);
      const digest = stateMachine.digest();
      const isRight =
        cluster.digests.has(digest) &&
        (moment.kind !== 'before' || stateMachine.appliedIdx === moment.idx) &&
        (moment.kind !== 'at' ||
          instant.isUndone ||
          digest === instant.digest ||
          this.#isEquivalent(stateMachine.appliedIdx, instant.idx));
      const what = `${JSON.stringify(moment)} gives a wrong state at index ${stateMachine.appliedIdx}`;
      if (!isRight) throw new InvariantViolation(46, what);
      this.#options.onMark?.('archive restored');
      if (logs.some(({ form }) => form === 'merged')) this.#options.onMark?.('archive merged');
    } catch (error) {
      if (errorIdOf(error) === undefined) throw error;
    }
  }

  /** The survivor was cut off some entries ago, and may since have accepted others that were never chosen. */
  #checkSurvivor(prng: Prng): void {
    // After a rollback, the archive and the cluster have decided different entries.
    if (this.#met.has('rollback')) return;
    const { log } = this.#world.cluster;
    const before = (idx: number): number => Math.max(0, idx - prng.int(0, prng.pick([3, 30])));
    const chosenIdx = before(log.length);
    const decidedIdx = before(chosenIdx);
    const fromIdx = before(decidedIdx);
    const checksums = [
      ...log.slice(fromIdx, chosenIdx).map((entry) => crc32(entry)),
      ...Array.from({ length: prng.pick([0, 2, 40]) }, () => prng.next()),
    ];
    try {
      const catalog = this.#world.catalog();
      const archivedIdx = latestPlace(catalog.contents).idx;
      const { kind } = atOnce(compareLog(catalog, { fromIdx, decidedIdx, checksums }));
      const restoredIdx = { survivor: chosenIdx, archive: archivedIdx, conflict: -1 }[kind];
      const what = `a survivor with ${chosenIdx} chosen entries and an archive with ${archivedIdx}`;
      if (restoredIdx < Math.max(decidedIdx, archivedIdx))
        throw new InvariantViolation(56, `the comparison of ${what} results in "${kind}"`);
    } catch (error) {
      if (errorIdOf(error) === undefined) throw error;
    }
  }

  #checkReport({ ageMs, windowStartMs }: ArchiveReport, client: StoreClient): void {
    const { cluster, store } = this.#world;
    if (ageMs === undefined || !client.isInformed) return;
    if (this.#flipped.some((name) => store.objects.has(name))) return;
    const catalog = this.#world.catalog();
    const instant = cluster.instants.findLast(({ trueMs }) => trueMs < cluster.trueMs - ageMs - 1);
    const isTimed = !this.#met.has('wrongClock');
    const endIdx = isTimed && instant?.isUndone === false ? instant.writtenIdx : 0;
    const range = catalog.contents.ranges.findLast(({ fromMs, toIdx }) => {
      return (!isTimed || fromMs <= windowStartMs!) && toIdx >= endIdx;
    });
    const window = `the window from ${windowStartMs} with an age of ${ageMs} ms`;
    if (range === undefined) throw new InvariantViolation(47, `the store lacks ${window}`);
    const replay = requireRestore(window, () =>
      atOnce(replayTo(catalog, { history: range.history, idx: range.fromIdx })),
    );
    requireRestore(window, () => atOnce(replay.run(range.toIdx)));
    if (!cluster.digests.has(replay.stateMachine.digest()))
      throw new InvariantViolation(46, `${window} ends in a state that the cluster never had`);
  }

  #checkEvent(event: ArchiveEvent, mayGiveUp: boolean): void {
    this.#trace(JSON.stringify(event));
    if (event.kind !== 'gap') return;
    this.#options.onMark?.('archive began a new history');
    if (!HARMFUL_FAULTS.some((fault) => this.#met.has(fault)))
      throw new InvariantViolation(48, `a gap follows index ${event.fromIdx}: ${event.cause}`);
    if (event.toIdx < event.fromIdx && !mayGiveUp)
      throw new InvariantViolation(48, `a log of ${event.toIdx} entries buries ${event.fromIdx}`);
  }

  #trace(line: string): void {
    this.#options.onTrace?.(
      `archive at ${Math.floor(this.#world.queue.nowUs / 1_000)} ms: ${line}`,
    );
  }
}

function requireRestore<Result>(what: string, restore: () => Result): Result {
  try {
    return restore();
  } catch (cause) {
    throw new InvariantViolation(47, `${what} cannot be restored: ${reasonOf(cause)}`, { cause });
  }
}
