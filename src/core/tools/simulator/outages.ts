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

import type { Operation } from '../../logic/kv/operations/index.js';
import { OUTAGE_MS } from '../../base/limits.js';
import type { ClientRequestBody, ServerReplyBody } from '../../logic/wire/client-messages.js';
import { isReplicaRequest } from '../../logic/wire/client-request-codec.js';
import type { Mark } from './base/marks.js';
import { MAX_CLOCK_DRIFT, type OutagePlan } from './base/plan.js';
import type { Prng } from './base/prng.js';
import { InvariantViolation, violationIn } from './invariants/invariant-violation.js';
import { observeAnswer } from './invariants/observe-answers.js';
import { healCluster } from './liveness.js';
import type { CutLink } from './network/partitions.js';
import type { World } from './world.js';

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
const ANSWER_MS = 20_000;
const ATTEMPT_MS = 3_000;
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
  #requestCount = 0;

  constructor(world: World, plan: OutagePlan, prng: Prng) {
    this.#world = world;
    this.#plan = plan;
    this.#prng = prng;
  }

  run(): void {
    try {
      for (let round = 0; round < this.#plan.roundCount; round++) {
        if (this.#world.violation === undefined) this.#runRound(`outage ${round}`);
      }
      if (this.#plan.isStaggered && this.#world.violation === undefined)
        this.#runStaggered('staggered');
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
    if (prng.chance(0.5) && this.#hasSpareMember()) {
      this.#wait(CLOCK_MARGIN_MS);
      const leader = this.#leader();
      if (leader !== undefined) world.kill(leader);
    }
    const deadlinesUs = this.#writeKeys(name);
    const writtenUs = world.queue.nowUs;
    this.#wait(prng.pick([0, CLOCK_MARGIN_MS, CLOCK_MARGIN_MS, 4 * CLOCK_MARGIN_MS]));
    const isSettled =
      world.queue.nowUs >= writtenUs + CLOCK_MARGIN_MS * 1_000 && world.leaderReadyUs <= writtenUs;
    const hasWitnesses = this.#running().length >= world.inForce.readQuorumSize;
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
    if (!this.#hasSpareMember()) return;
    this.#scan(`${name}/`);
    const fromUs = world.queue.nowUs;
    this.#wait(2 * CLOCK_MARGIN_MS);
    const hasReadings = world.leaderReadyUs <= fromUs;
    const first = this.#stopSpareMembers();
    const deadlinesUs = this.#writeKeys(name);
    const writtenUs = world.queue.nowUs;
    this.#wait(CLOCK_MARGIN_MS);
    const order = [...first, ...prng.shuffle(this.#running())];
    for (const pid of new Set([...order, ...world.pids])) this.#shutDown(pid, 300);
    const isSettled = hasReadings && world.leaderReadyUs <= writtenUs;
    const jumpMs = this.#stayDown();
    this.#wait(prng.pick([0, MAX_TTL_MS]));
    const endedUs = world.queue.nowUs;
    world.network.healAll();
    for (const pid of order.slice(0, this.#quorumSize)) {
      if (world.stateOf(pid) === 'down') world.start(pid);
      this.#wait(prng.fraction() * prng.pick([0, 4_000]));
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
    while (this.#hasSpareMember() && this.#world.violation === undefined) {
      const pid = this.#running().find((each) => each === this.#leader()) ?? this.#running()[0]!;
      stopped.push(pid);
      this.#shutDown(pid, CLOCK_MARGIN_MS);
    }
    // Each interruption is too short to count, so the readings of the stopped nodes get ahead of the log.
    for (let count = this.#prng.pick([0, 1, 1, 3]); count > 0; count--) {
      this.#scan('none/');
      this.#wait(CLOCK_MARGIN_MS);
      const running = this.#running();
      for (const pid of running) this.#world.kill(pid);
      this.#wait(OUTAGE_MS / 2);
      for (const pid of running) this.#world.start(pid);
    }
    return stopped;
  }

  #shutDown(pid: number, maxPauseMs: number): void {
    if (!this.#world.node(pid).isAlive) return;
    if (this.#prng.chance(0.8)) this.#world.powerCut(pid);
    else this.#world.kill(pid);
    this.#wait(this.#prng.fraction() * maxPauseMs);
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
    // An election among the others is not counted.
    const countedUntilUs = world.queue.nowUs - Math.max(0, world.leaderReadyUs - fromUs);
    const gapMs = prng.pick([0, 0, MAX_WAKING_MS / count]);
    for (const pid of sleepers) {
      world.resume(pid);
      if (gapMs > 0) this.#wait(prng.fraction() * gapMs);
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
    this.#wait(MIN_OUTAGE_MS + this.#prng.fraction() * 8_000);
    return jumpMs;
  }

  /** Returns for each key the true time by which even the slowest clock has passed its deadline. */
  #writeKeys(name: string): Map<string, number> {
    const statements = Array.from({ length: KEY_COUNT }, (_, i) => {
      const ttlMs = Math.ceil(((i + this.#prng.fraction()) * MAX_TTL_MS) / KEY_COUNT) + 1;
      const value = { kind: 'u64', value: 1n } as const;
      return { kind: 'put', key: `${name}/${i}`, value, condition: undefined, ttlMs } as const;
    });
    const operation: Operation = { kind: 'transaction', checks: [], statements, onError: 'abort' };
    const nonce = new TextEncoder().encode(name.padEnd(16));
    const floorIdx = this.#world.invariants.decided.length;
    this.#ask({ kind: 'execute', command: { kind: 'oneShot', nonce, floorIdx, operation } });
    const { nowUs } = this.#world.queue;
    return new Map(
      statements.map(({ key, ttlMs }) => [key, nowUs + (ttlMs * 1_000) / (1 - MAX_CLOCK_DRIFT)]),
    );
  }

  /** Returns the keys that exist. */
  #scan(prefix: string): readonly string[] {
    const bounds = { prefix, from: undefined, to: undefined };
    const range = { ...bounds, limit: KEY_COUNT, isReverse: false, isKeysOnly: false };
    const reply = this.#ask({ kind: 'scan', range, consistency: 'linearizable' });
    if (reply?.kind === 'items') return reply.items.map(({ key }) => key);
    const message = `no read was answered within ${ANSWER_MS} ms after an outage`;
    this.#world.violation ??= new InvariantViolation(38, message);
    return [];
  }

  #interrupt(kind: (typeof KINDS)[number]): void {
    const world = this.#world;
    world.marks.hit('outage');
    const leader = this.#leader();
    const alive = world.pids.filter((pid) => world.node(pid).isAlive);
    if (kind === 'power cut') world.blackout();
    else if (kind === 'pause') for (const pid of alive) world.stop(pid);
    else if (kind === 'partition') {
      const cuts = alive.flatMap((a) => alive.flatMap((b): CutLink[] => (a === b ? [] : [[a, b]])));
      world.partition('every node alone', cuts);
    } else for (const pid of alive) if (kind === 'kill' || pid !== leader) world.kill(pid);
  }

  /** Returns false if a leader was elected meanwhile, because an election is not counted. */
  #killAroundFrozenNode(): boolean {
    const [world, prng] = [this.#world, this.#prng];
    const { leaderReadyUs } = world;
    const frozen = prng.pick(this.#running());
    world.marks.hit('node frozen during an outage');
    world.stop(frozen);
    this.#wait(prng.int(500, 2_000));
    for (const pid of world.pids) if (pid !== frozen && world.node(pid).isAlive) world.kill(pid);
    return world.leaderReadyUs === leaderReadyUs;
  }

  #crashInRecovery(): void {
    const prng = this.#prng;
    this.#wait(prng.fraction() * prng.pick([50, 500, 1_500]));
    this.#interrupt(prng.pick(['kill', 'power cut'] as const));
    this.#wait(prng.pick([10, MIN_OUTAGE_MS]));
    healCluster(this.#world);
  }

  /** Sends the request to each leader in turn, as soon as it is elected, until one answers it. */
  #ask(body: ClientRequestBody): ServerReplyBody | undefined {
    const world = this.#world;
    const untilUs = world.queue.nowUs + ANSWER_MS * 1_000;
    while (world.queue.nowUs < untilUs && world.run(untilUs, () => this.#leader() !== undefined)) {
      const node = world.node(this.#leader()!);
      const id = ++this.#requestCount;
      const request = { id, deadlineMs: ATTEMPT_MS, body, commandBytes: undefined };
      if (!isReplicaRequest(request)) throw new Error(`a replica does not serve ${body.kind}`);
      const observe = observeAnswer(world.invariants, node, request);
      const replies: ServerReplyBody[] = [];
      const reply = (_id: number, answer: ServerReplyBody): void => {
        observe(answer);
        replies.push(answer);
      };
      node.handle((replica) => replica.submit({ reply }, request));
      world.run(world.queue.nowUs + ATTEMPT_MS * 1_000, () => replies.length > 0);
      const [answer] = replies;
      if (answer !== undefined && !['refused', 'unknown'].includes(answer.kind)) return answer;
      this.#wait(20);
    }
    return undefined;
  }

  /** A node with a damaged file can lead, as long as it does not need that file. */
  #leader(): number | undefined {
    const world = this.#world;
    return world.inForce.members.findLast((pid) => {
      if (world.stateOf(pid) !== 'running') return false;
      return world.node(pid).consensus.getCurrentLeader()?.pid === pid;
    });
  }

  /** The members that run, and whose data is intact. */
  #running(): readonly number[] {
    const world = this.#world;
    return world.inForce.members.filter((pid) => {
      return world.stateOf(pid) === 'running' && !world.node(pid).isDamaged;
    });
  }

  /** How many members can elect a leader and decide its writes. */
  get #quorumSize(): number {
    const { readQuorumSize, writeQuorumSize } = this.#world.inForce;
    return Math.max(readQuorumSize, writeQuorumSize);
  }

  #hasSpareMember(): boolean {
    return this.#running().length > this.#quorumSize;
  }

  #wait(ms: number): void {
    const { queue } = this.#world;
    // Time advances only with events, and a cluster that is down has none.
    queue.after(Math.round(ms * 1_000), () => undefined);
    this.#world.run(queue.nowUs + Math.round(ms * 1_000));
  }
}
