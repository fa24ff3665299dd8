/**
 * The phase with slow disks, which runs on a healed cluster whose other clients have stopped.
 *
 * First all disks become slow. The leader must stay, writes must continue at the speed of the disks,
 * and a lock whose TTL is a few syncs long must be kept (E11, E13). Then the leader crashes or its
 * disk stalls. The others must elect a leader without any of them running twice (E12), and a deposed
 * leader must let its clients go (E13).
 */

import { Claims } from '../../core/client/coordination/claims.ts';
import type { OmnikvError } from '../../core/base/errors.ts';
import { ballotsEqual, formatBallot, type Ballot } from '../../core/log/omnipaxos/model/ballot.ts';
import type { RunPlan, SlowDiskPlan } from './base/plan.ts';
import type { Actor, ClientProcess } from './clients/simulated-client.ts';
import { PROBE_PLAN } from './liveness.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import {
  awaitStableLeader,
  isServing,
  liveMembers,
  rivalOf,
  roundMsOf,
  runFor,
  SETTLE_MS,
} from './stable-leader.ts';
import type { World } from './world.ts';

const CLIENT_ID = 8;
const LOCK_TTL_SYNCS = 5;
/** The slow period covers more than one TTL. */
const SLOW_SYNCS = 7;
/** An entry waits for the flush in progress and for its own. */
const MAX_GAP_SYNCS = 2;
/** A leader notices its stall after this many times the time that its followers take for an entry. */
const NOTICE_FACTOR = 5;
/**
 * After a stall is noticed, an election takes one sync until a follower may run, two for each side's
 * promise, which may wait behind another flush, and two for the adopted log.
 */
const ELECTION_SYNCS = NOTICE_FACTOR + 7;
const ELECTION_ROUNDS = 10;
const RELEASE_MS = 1_000;

export function requireSlowProgress(world: World, plan: RunPlan, slow: SlowDiskPlan): void {
  new SlowDiskPhase(world, plan, slow).run();
}

class SlowDiskPhase {
  readonly #world: World;
  readonly #plan: RunPlan;
  readonly #slow: SlowDiskPlan;
  readonly #roundMs: number;
  readonly #maxGapMs: number;

  constructor(world: World, plan: RunPlan, slow: SlowDiskPlan) {
    this.#world = world;
    this.#plan = plan;
    this.#slow = slow;
    this.#roundMs = roundMsOf(plan);
    this.#maxGapMs = MAX_GAP_SYNCS * slow.syncMs + 5 * this.#roundMs;
  }

  run(): void {
    const world = this.#world;
    const { syncMs } = this.#slow;
    const holder = new LockHolder(LOCK_TTL_SYNCS * (syncMs + this.#roundMs));
    const client = world.addClient(
      CLIENT_ID,
      { ...PROBE_PLAN, callerCount: 2, maxSessions: 2, thinkUs: 200_000, deadlineMs: 60_000 },
      (process) => [holder.on(process)],
    );
    const leader = awaitStableLeader(world, this.#plan);
    if (leader === undefined) return;
    client.start();
    const isReady = (): boolean => holder.isHeld || holder.isRejected;
    if (!runFor(this.#world, SETTLE_MS, isReady)) this.#fail('a free lock was not granted');
    for (const node of world.nodes.values()) node.disk.slowDown(this.#slow);
    world.marks.hit('all disks slow');
    this.#requireSteadyLeader(leader);
    if (!isReady()) this.#fail(`a lock with a TTL of ${LOCK_TTL_SYNCS} syncs was lost`);
    if (world.violation === undefined) this.#requireSuccessor(leader);
    for (const node of world.nodes.values()) node.disk.slowDown(undefined);
  }

  #requireSteadyLeader({ consensus }: SimulatedNode): void {
    const { queue } = this.#world;
    const { syncMs } = this.#slow;
    const ballot = consensus.getPromise();
    const untilUs = queue.nowUs + SLOW_SYNCS * (syncMs + this.#roundMs) * 1_000;
    const maxGapMs = this.#maxGapMs;
    while (queue.nowUs < untilUs && this.#world.violation === undefined) {
      const decidedIdx = consensus.getDecidedIdx();
      const hasDecided = runFor(
        this.#world,
        maxGapMs,
        () => consensus.getDecidedIdx() > decidedIdx,
      );
      const other = rivalOf(this.#world, ballot);
      if (other !== undefined) this.#fail(`${formatBallot(other)} ran against a working leader`);
      if (!hasDecided) this.#fail(`nothing was decided for ${Math.round(maxGapMs)} ms`);
    }
  }

  #requireSuccessor(old: SimulatedNode): void {
    const world = this.#world;
    const { syncMs, leaderFault } = this.#slow;
    const others = liveMembers(world).filter((node) => node !== old);
    const { readQuorumSize, writeQuorumSize } = world.inForce;
    if (others.length < Math.max(readQuorumSize, writeQuorumSize)) return;
    if (leaderFault === 'crash') world.kill(old.pid);
    else old.disk.stall();
    if (leaderFault === 'stallAlone') for (const node of others) node.disk.slowDown(undefined);
    const ballots = new Map<number, Ballot>();
    const isElected = (): boolean => {
      for (const { pid, consensus } of others) {
        const ballot = consensus.getPromise();
        if (ballot.pid !== pid) continue;
        const isFirst = ballotsEqual(ballots.get(pid) ?? ballot, ballot);
        if (!isFirst && leaderFault !== 'stallAlone') this.#fail(`node ${pid} ran twice`);
        ballots.set(pid, ballot);
      }
      return others.some(isServing);
    };
    const faultUs = world.queue.nowUs;
    const servedMs = leaderFault === 'stall' ? this.#runWhileServing(old, isElected) : 0;
    const lateMs = Math.max(0, servedMs - NOTICE_FACTOR * syncMs);
    if (lateMs > MAX_GAP_SYNCS * syncMs) world.marks.hit('stalled leader stayed long');
    const budgetMs = Math.round(lateMs + ELECTION_SYNCS * syncMs + ELECTION_ROUNDS * this.#roundMs);
    const elapsedMs = (world.queue.nowUs - faultUs) / 1_000;
    if (!runFor(this.#world, budgetMs - elapsedMs, isElected)) {
      this.#fail(`node ${old.pid} was not replaced within ${budgetMs} ms of its ${leaderFault}`);
    }
    world.marks.hit('leader replaced on slow disks');
    if (leaderFault === 'crash') return;
    runFor(this.#world, RELEASE_MS);
    const { pendingCount, longPollCount } = old.replica;
    if (pendingCount + longPollCount > 0) this.#fail(`deposed node ${old.pid} holds its clients`);
  }

  /**
   * Runs while a stalled leader decides entries, and returns the time until it last led happily. If entries
   * wait behind the Mark of an idle follower, its disk looks half as fast, and the leader stays twice as
   * long. That can begin just after the leader has become unhappy, which makes it happy again.
   */
  #runWhileServing({ consensus }: SimulatedNode, isElected: () => boolean): number {
    const world = this.#world;
    const startUs = world.queue.nowUs;
    const ballot = consensus.getPromise();
    let happyUs = startUs;
    let decided = { idx: consensus.getDecidedIdx(), atUs: startUs };
    runFor(world, NOTICE_FACTOR * MAX_GAP_SYNCS * this.#slow.syncMs, () => {
      const { nowUs } = world.queue;
      const idx = consensus.getDecidedIdx();
      if (idx > decided.idx) decided = { idx, atUs: nowUs };
      const isStuck = nowUs - decided.atUs > 1_000 * this.#maxGapMs;
      if (isElected() || isStuck || rivalOf(world, ballot) !== undefined) return true;
      if (consensus.status().election.isHappy) happyUs = nowUs;
      return false;
    });
    return (happyUs - startUs) / 1_000;
  }

  #fail(what: string): void {
    const message = `${what}, with syncs of up to ${Math.round(this.#slow.syncMs)} ms`;
    this.#world.violation ??= { title: 'slow disks only slow the cluster down', message };
  }
}

/** Holds one lock, and keeps a second claim waiting for it, so that a node has a long poll. */
class LockHolder {
  readonly #ttlMs: number;
  isHeld = false;
  /** The quota may be used up. */
  isRejected = false;

  constructor(ttlMs: number) {
    this.#ttlMs = Math.round(ttlMs);
  }

  on({ sender, ports }: ClientProcess): Actor {
    const claims = new Claims(sender, ports);
    const ignore = (): void => undefined;
    const failed = ({ code }: OmnikvError): void => {
      this.isRejected ||= code === 'OMNIKV_QUOTA_EXCEEDED';
    };
    const open = (held: () => void): void => {
      const request = { name: 'slow', limit: 1, ttlMs: this.#ttlMs, label: '', waits: true };
      claims.open(
        { ...request, timeoutMs: Infinity, isPersistent: true },
        { held, busy: ignore, failed, lost: () => (this.isHeld = false) },
      );
    };
    const start = (): void => {
      open(() => {
        this.isHeld = true;
        open(ignore);
      });
    };
    return { isIdle: true, start, stopNew: () => claims.close(ignore) };
  }
}
