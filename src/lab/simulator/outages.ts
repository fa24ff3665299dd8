/**
 * The outage phase: a healed cluster gets keys with long TTLs, and then goes down or loses its
 * quorum for longer than an election, while one host's wall clock is set wrong. One node may be frozen
 * just before, so that it reads the last messages of the others only after the outage. In some
 * runs the outage is a suspension of all hosts or of some, whose monotonic clocks stand still (V20).
 * In others the hosts stop one after another, and only the first of them return (V14).
 *
 * Invariant 21 checks throughout that no key expires early. This phase checks the other direction:
 * the first read after an outage finds no key whose time had passed in it (38).
 */

import { OUTAGE_MS } from '../../core/base/limits.ts';
import type { Mark } from './base/marks.ts';
import { MAX_CLOCK_DRIFT, type OutagePlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import { Deadlines } from './deadlines.ts';
import { InvariantViolation, violationIn } from './invariants/invariant-violation.ts';
import { ANSWER_MS, LeaderProbe } from './leader-probe.ts';
import { healCluster } from './liveness.ts';
import type { CutLink } from './network/partitions.ts';
import type { World } from './world.ts';

const KEY_COUNT = 12;
const MAX_TTL_MS = 24_000;
/** An outage is at least this long, so that the slowest clock takes it for one. */
const MIN_OUTAGE_MS = OUTAGE_MS + 1_500;
/** For the leader's margin, a stale anchor, and the start of a TTL on distant nodes. */
const ALLOWANCE_MS = 1_500;
/** By then every running node has stored a reading of the leader's clock. */
const CLOCK_MARGIN_MS = 1_500;
/** Hosts wake within this time of each other, which a new leader waits for their readings. */
const MAX_WAKING_MS = 1_500;
const KINDS = ['kill', 'power cut', 'followers down', 'partition', 'pause'] as const;

interface Outage {
  /** The keys whose time had passed by then must be gone. */
  readonly countedUntilUs: number;
  /** False if the cluster may rightly have lost an unknown amount of time. */
  readonly isComparable: boolean;
  readonly haveAllDied: boolean;
  readonly jumpMs: number;
  readonly mark: Mark;
}

export class Outages {
  readonly #world: World;
  readonly #plan: OutagePlan;
  readonly #prng: Prng;
  readonly #probe: LeaderProbe;

  constructor(world: World, plan: OutagePlan, prng: Prng) {
    this.#world = world;
    this.#plan = plan;
    this.#prng = prng;
    this.#probe = new LeaderProbe(world);
  }

  run(): void {
    try {
      for (let round = 0; round < this.#plan.roundCount; round++) {
        if (this.#world.violation === undefined) this.#runRound(`outage ${round}`);
      }
      if (this.#plan.isStaggered && this.#world.violation === undefined)
        this.#runStaggered('staggered');
      if (this.#plan.isCounted && this.#world.violation === undefined)
        new Deadlines(this.#world, this.#probe, this.#prng.split('deadlines')).run(this.#plan);
    } catch (error) {
      // A crash or a request runs the checks outside of `World.run`.
      const violation = violationIn(error);
      if (violation === undefined) throw error;
      this.#world.violation ??= violation;
    }
  }

  #runRound(name: string): void {
    const [world, prng] = [this.#world, this.#prng];
    // A leader that dies first keeps a reading of its own clock, which its successor has superseded.
    if (prng.chance(0.5) && this.#probe.hasSpareMember()) {
      this.#probe.wait(CLOCK_MARGIN_MS);
      const leader = this.#probe.leader();
      if (leader !== undefined) world.kill(leader);
    }
    const deadlinesUs = this.#writeKeys(name);
    const writtenUs = world.queue.nowUs;
    this.#probe.wait(prng.pick([0, CLOCK_MARGIN_MS, CLOCK_MARGIN_MS, 4 * CLOCK_MARGIN_MS]));
    const isSettled =
      world.queue.nowUs >= writtenUs + CLOCK_MARGIN_MS * 1_000 && world.leaderReadyUs <= writtenUs;
    const hasWitnesses = this.#probe.running().length >= world.inForce.readQuorumSize;
    const outage = prng.split(`${name} suspended`).chance(this.#plan.suspendedShare)
      ? this.#suspend()
      : this.#goDown(name);
    const crashCount = prng.pick([0, 0, 1, 2]);
    for (let i = 0; i < crashCount; i++) this.#crashInRecovery();
    const found = this.#scan(`${name}/`);
    // Without a quorum of good readings, an outage rightly goes uncounted.
    const needsWallClocks = crashCount > 0 || outage.haveAllDied;
    if (!this.#plan.isCounted || !isSettled || !hasWitnesses || !outage.isComparable) return;
    if (outage.jumpMs < 0 && needsWallClocks) return;
    world.marks.hit(outage.mark);
    this.#requireGone(found, deadlinesUs, outage.countedUntilUs, ALLOWANCE_MS);
  }

  /** The quorum that returns has as few nodes as possible that have heard the last leader. */
  #runStaggered(name: string): void {
    const [world, prng] = [this.#world, this.#prng];
    if (!this.#probe.hasSpareMember()) return;
    this.#scan(`${name}/`);
    const fromUs = world.queue.nowUs;
    this.#probe.wait(2 * CLOCK_MARGIN_MS);
    const hasReadings = world.leaderReadyUs <= fromUs;
    const first = this.#stopSpareMembers();
    const deadlinesUs = this.#writeKeys(name);
    const writtenUs = world.queue.nowUs;
    this.#probe.wait(CLOCK_MARGIN_MS);
    const order = [...first, ...prng.shuffle(this.#probe.running())];
    for (const pid of new Set([...order, ...world.pids])) this.#shutDown(pid, 300);
    const isSettled = hasReadings && world.leaderReadyUs <= writtenUs;
    const jumpMs = this.#stayDown();
    this.#probe.wait(prng.pick([0, MAX_TTL_MS]));
    const endedUs = world.queue.nowUs;
    world.network.healAll();
    for (const pid of order.slice(0, this.#probe.quorumSize)) {
      if (world.stateOf(pid) === 'down') world.start(pid);
      this.#probe.wait(prng.fraction() * prng.pick([0, 4_000]));
    }
    const found = this.#scan(`${name}/`);
    healCluster(world);
    if (!this.#plan.isCounted || !isSettled) return;
    world.marks.hit('first read after a staggered restart checked');
    // Two clocks drift apart at twice the rate of one, and V14 deducts their difference twice.
    const errorMs = Math.abs(jumpMs) + (2 * MAX_CLOCK_DRIFT * (endedUs - fromUs)) / 1_000;
    this.#requireGone(
      found,
      deadlinesUs,
      endedUs,
      ALLOWANCE_MS + Math.max(OUTAGE_MS + errorMs, 2 * errorMs),
    );
  }

  /** Stops one leader after another while the others can serve, and returns their ids. */
  #stopSpareMembers(): readonly number[] {
    const stopped: number[] = [];
    while (this.#probe.hasSpareMember() && this.#world.violation === undefined) {
      const pid =
        this.#probe.running().find((each) => each === this.#probe.leader()) ??
        this.#probe.running()[0]!;
      stopped.push(pid);
      this.#shutDown(pid, CLOCK_MARGIN_MS);
    }
    // Each restart loses time, so the readings of the stopped nodes get ahead of the log.
    for (let count = this.#prng.pick([0, 1, 1, 3]); count > 0; count--) {
      this.#scan('none/');
      this.#probe.wait(CLOCK_MARGIN_MS);
      const running = this.#probe.running();
      for (const pid of running) this.#world.kill(pid);
      this.#probe.wait(OUTAGE_MS / 2);
      for (const pid of running) this.#world.start(pid);
    }
    return stopped;
  }

  #shutDown(pid: number, maxPauseMs: number): void {
    if (!this.#world.node(pid).isAlive) return;
    if (this.#prng.chance(0.8)) this.#world.powerCut(pid);
    else this.#world.kill(pid);
    this.#probe.wait(this.#prng.fraction() * maxPauseMs);
  }

  #requireGone(
    found: readonly string[],
    deadlinesUs: ReadonlyMap<string, number>,
    endedUs: number,
    allowanceMs: number,
  ): void {
    for (const key of found) {
      const lateMs = (endedUs - deadlinesUs.get(key)!) / 1_000;
      if (lateMs <= allowanceMs) continue;
      const message = `${key} was read, although its time passed ${lateMs} ms before the outage ended`;
      this.#world.violation ??= new InvariantViolation(38, message);
    }
  }

  /** Interrupts the service for a while, and then heals the cluster. */
  #goDown(name: string): Outage {
    const [world, prng] = [this.#world, this.#prng];
    const isFrozen = prng.split(name).chance(this.#plan.frozenShare);
    const kind = isFrozen ? 'kill' : prng.pick(KINDS);
    let isComparable = true;
    if (isFrozen) isComparable = this.#killAroundFrozenNode();
    else this.#interrupt(kind);
    const jumpMs = this.#stayDown();
    const countedUntilUs = world.queue.nowUs;
    healCluster(world);
    const haveAllDied = kind === 'kill' || kind === 'power cut';
    const mark = 'first read after an outage checked';
    return { countedUntilUs, isComparable, haveAllDied, jumpMs, mark };
  }

  /** Suspends all hosts or some, and wakes them together or one by one. The others may serve on. */
  #suspend(): Outage {
    const [world, prng] = [this.#world, this.#prng];
    const running = prng.shuffle(world.pids.filter((pid) => world.stateOf(pid) === 'running'));
    const count = prng.chance(0.5) ? running.length : prng.int(1, running.length);
    const sleepers = running.slice(0, count);
    const fromUs = world.queue.nowUs;
    for (const pid of sleepers) world.suspend(pid);
    const jumpMs = this.#stayDown();
    const sleptMs = (world.queue.nowUs - fromUs) / 1_000;
    // If the others elect a leader, their readings may not prove the time until then.
    const countedUntilUs = world.queue.nowUs - Math.max(0, world.leaderReadyUs - fromUs);
    const gapMs = prng.pick([0, 0, MAX_WAKING_MS / count]);
    for (const pid of sleepers) {
      world.resume(pid);
      if (gapMs > 0) this.#probe.wait(prng.fraction() * gapMs);
    }
    healCluster(world);
    return {
      countedUntilUs,
      // A leader does not notice a suspension if its wall clock is set back by just that time.
      isComparable: Math.abs(jumpMs + sleptMs) > sleptMs * 2 * MAX_CLOCK_DRIFT,
      haveAllDied: false,
      jumpMs,
      mark: `first read after a suspension of ${count < running.length ? 'some' : 'all'} hosts checked`,
    };
  }

  /** Lets the time of an outage pass. Returns by how much a wall clock was set meanwhile. */
  #stayDown(): number {
    const jumpMs = this.#prng.chance(0.7) ? this.#world.setWrongClock(this.#prng) : 0;
    this.#probe.wait(MIN_OUTAGE_MS + this.#prng.fraction() * 8_000);
    return jumpMs;
  }

  #writeKeys(name: string): Map<string, number> {
    const ttlsMs = Array.from({ length: KEY_COUNT }, (_, i) => {
      return Math.ceil(((i + this.#prng.fraction()) * MAX_TTL_MS) / KEY_COUNT) + 1;
    });
    return this.#probe.writeKeys(name, ttlsMs);
  }

  /** Returns the keys that exist. */
  #scan(prefix: string): readonly string[] {
    const bounds = { prefix, from: undefined, to: undefined };
    const range = { ...bounds, limit: KEY_COUNT, isReverse: false, isKeysOnly: false };
    const reply = this.#probe.ask({ kind: 'scan', range, consistency: 'linearizable' });
    if (reply?.kind === 'items') return reply.items.map(({ key }) => key);
    const message = `no read was answered within ${ANSWER_MS} ms after an outage`;
    this.#world.violation ??= new InvariantViolation(38, message);
    return [];
  }

  #interrupt(kind: (typeof KINDS)[number]): void {
    const world = this.#world;
    world.marks.hit('outage');
    const leader = this.#probe.leader();
    const alive = world.pids.filter((pid) => world.node(pid).isAlive);
    if (kind === 'power cut') world.blackout();
    else if (kind === 'pause') for (const pid of alive) world.stop(pid);
    else if (kind === 'partition') {
      const cuts = alive.flatMap((a) => alive.flatMap((b): CutLink[] => (a === b ? [] : [[a, b]])));
      world.partition('every node alone', cuts);
    } else for (const pid of alive) if (kind === 'kill' || pid !== leader) world.kill(pid);
  }

  /** Returns false if a leader was elected meanwhile, whose predecessor's last notices may have waited. */
  #killAroundFrozenNode(): boolean {
    const [world, prng] = [this.#world, this.#prng];
    const { leaderReadyUs } = world;
    const frozen = prng.pick(this.#probe.running());
    world.marks.hit('node frozen during an outage');
    world.stop(frozen);
    this.#probe.wait(prng.int(500, 2_000));
    for (const pid of world.pids) if (pid !== frozen && world.node(pid).isAlive) world.kill(pid);
    return world.leaderReadyUs === leaderReadyUs;
  }

  #crashInRecovery(): void {
    const prng = this.#prng;
    this.#probe.wait(prng.fraction() * prng.pick([50, 500, 1_500]));
    this.#interrupt(prng.pick(['kill', 'power cut'] as const));
    this.#probe.wait(prng.pick([10, MIN_OUTAGE_MS]));
    healCluster(this.#world);
  }
}
