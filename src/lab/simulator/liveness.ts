/**
 * The liveness phase, after the faults end: a random quorum-connected subset of the members (the
 * "core") must make progress, and then all nodes must catch up.
 *
 * One node of the core reaches an accept quorum and a prepare quorum. Every other link may be cut,
 * and every other node may be down, stopped or isolated. OmniPaxos needs no more than that, so a
 * new entry must be decided within a few election timeouts, plus an allowance for repairing
 * connections and logs. Otherwise the run fails as it would for a broken invariant.
 */

import { HANDSHAKE_TIMEOUT_MS, RECONNECT_BACKOFF_MAX_MS } from '../../core/base/limits.ts';
import { differenceOf } from '../../core/base/membership.ts';
import { MAX_KEY_COUNT, type ClientPlan } from './clients/client-plan.ts';
import { ACCOUNTS, COORDINATION_KEYS } from './clients/coordination-mix.ts';
import { keyName } from './clients/operation-mix.ts';
import { InvariantViolation } from './invariants/invariant-violation.ts';
import { checkOverdue, mayBeInGrace } from './invariants/leases.ts';
import type { CutLink } from './network/partitions.ts';
import type { RunPlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import type { World } from './world.ts';

/** One timeout for the round that the cut interrupted, and four for the partition pattern. */
const ELECTION_TIMEOUTS = 5;
/** One each to connect, to promise, to fetch missing entries, to synchronise and to decide. */
const REPAIR_ROUND_TRIPS = 5;
const CONVERGENCE_MS = 20_000;
const FINAL_READS_MS = 20_000;
const EXPIRY_CHECK_MS = 20;
/**
 * Enough for two clock entries (the log entries that advance time for TTLs) on the slowest local
 * network and disks, plus a few ticks.
 */
const EXPIRY_ALLOWANCE_MS = 200;
/**
 * Simulated logs are short, so a learner (a joining node without a vote) under load may need
 * several snapshots, but not endless ones.
 */
export const MAX_FETCHES = 4;
/**
 * A simulated node may replace its snapshot within this time. On a longer round trip, the offered
 * snapshot is therefore often gone when the first request for it arrives.
 */
const SNAPSHOT_LIFE_MS = 200;
/** How often a rejected membership change is retried. */
const RETRY_CHANGE_MS = 50;

/**
 * The probe is an extra client that keeps writing, because the random clients may all be readers or
 * idle.
 */
const PROBE_ID = 0;
export const PROBE_PLAN: ClientPlan = {
  weights: { put: 1 },
  keyCount: MAX_KEY_COUNT,
  largeShare: 0,
  largeSizeBytes: 0,
  oneShotShare: 0,
  repeatShare: 0,
  thinkUs: 10_000,
  deadlineMs: 1_000,
  callerCount: 1,
  maxSessions: 1,
  closeEveryMs: Infinity,
  isConfined: false,
};

/**
 * Stops the random faults of disks and networks, heals all cuts, and restores the quorum sizes.
 * Disks that were corrupted stay corrupted, and nodes that are down or stopped stay so.
 */
export function repairMachines(world: World): void {
  world.network.mend();
  world.clientNetwork.mend();
  world.network.healAll();
  for (const node of world.nodes.values()) {
    node.disk.mend();
    node.disk.slowDown(undefined);
    world.editQuorum(node.pid);
    // A node that has promised nothing yet may be running with edited quorum sizes. Kill it, so
    // that its next start reads the original ones.
    const membership = node.isAlive ? node.membership : undefined;
    if (membership !== undefined && differenceOf(membership, world.membership) !== undefined) {
      world.kill(node.pid);
    }
  }
}

/**
 * Waits until the newest configuration has had a leader whose log an accept quorum has accepted.
 * Until then the previous members are still needed (M8), so no node may be cut off.
 */
export function requireSettledMembers(world: World): void {
  if (world.needed.isSettled) return;
  for (const pid of world.pids) bringUp(world, pid);
  const untilUs = world.queue.nowUs + CONVERGENCE_MS * 1_000;
  if (world.run(untilUs, () => world.needed.isSettled)) return;
  const { configurationId, members } = world.inForce;
  const names = `configuration ${configurationId} of ${members.join(', ')}`;
  fail(world, `no node leads ${names}, ${CONVERGENCE_MS} ms after everything was repaired`);
}

export function requireProgress(world: World, plan: RunPlan, prng: Prng): void {
  const { core, center } = drawCore(world, prng);
  const cuts = drawCuts({ pids: world.pids, core, center, prng });
  world.partition(`all but the core ${core.join(',')} around ${center}`, cuts);
  for (const pid of world.pids) {
    if (core.includes(pid)) bringUp(world, pid);
    else setRandomState(world, pid, prng);
  }
  world.addClient(PROBE_ID, PROBE_PLAN).start();
  const before = mostDecided(world);
  const budgetMs = progressBudgetMs(plan);
  const isReached = (): boolean => mostDecided(world) > before;
  if (world.run(world.queue.nowUs + budgetMs * 1_000, isReached)) {
    world.marks.hit('progress of a quorum-connected core');
    world.fetchCounts.clear();
  } else {
    fail(world, `nothing new was decided within ${budgetMs} ms: core ${core.join(',')}`);
  }
}

/**
 * Checks that, under load, a new node can replace all lost or corrupted members. If it needs a
 * snapshot, it must not keep starting over while the others advance.
 */
export function requireNewMember(world: World): void {
  healCluster(world);
  const pid = world.join();
  world.node(pid).disk.mend();
  world.start(pid);
  const untilUs = world.queue.nowUs + CONVERGENCE_MS * 1_000;
  const hasJoined = (): boolean => world.inForce.members.includes(pid) && world.needed.isSettled;
  while (!hasJoined() && world.violation === undefined) {
    if (world.queue.nowUs >= untilUs) {
      const message = `node ${pid} is no member after ${CONVERGENCE_MS} ms`;
      world.violation = new InvariantViolation(20, message);
      return;
    }
    askForMember(world, pid);
    world.run(world.queue.nowUs + RETRY_CHANGE_MS * 1_000, hasJoined);
  }
}

/** Asks the leader, if there is one, to add the node and to remove all damaged members. */
export function askForMember(world: World, pid: number): void {
  const leader = world.pids.find((each) => {
    const node = world.node(each);
    return node.state === 'running' && node.consensus.status().isServing;
  });
  if (leader === undefined) return;
  const { configurationId: ends, members } = world.inForce;
  const trusted = members.filter((each) => !world.node(each).isDamaged);
  if (!members.includes(pid)) {
    world.reconfigure(leader, { ends, members: [...trusted, pid], flexibleQuorum: undefined });
  }
}

/** Repairs everything, then checks that all healthy members converge and every client call ends. */
export function requireConvergence(world: World): void {
  healCluster(world);
  for (const client of world.clients.values()) client.stopNew();
  const untilUs = world.queue.nowUs + CONVERGENCE_MS * 1_000;
  if (!world.run(untilUs, () => isIdle(world) && hasConverged(world))) {
    fail(world, `no agreement ${CONVERGENCE_MS} ms after everything was repaired`);
  }
  // The probe knows every node. Another client may know only one, which may be permanently
  // corrupted.
  const reader = world.clients.get(PROBE_ID) ?? world.addClient(PROBE_ID, PROBE_PLAN);
  const keys = Array.from({ length: MAX_KEY_COUNT }, (_, index) => keyName(index));
  reader.readAll(
    world.invariants.coordination.level > 1 ? [...keys, ...COORDINATION_KEYS, ...ACCOUNTS] : keys,
  );
  if (!world.run(world.queue.nowUs + FINAL_READS_MS * 1_000, () => isIdle(world))) {
    fail(world, `the final reads were not answered within ${FINAL_READS_MS} ms`);
  }
}

/**
 * In a healed cluster whose clients have stopped, every ticket (a place in a lock's queue) and
 * every key with a TTL must expire.
 */
export function requireExpiry(world: World, plan: RunPlan): void {
  const allowanceMs = EXPIRY_ALLOWANCE_MS + 2 * roundTripMs(plan);
  const { coordination, redis } = world.invariants;
  const leases = (): typeof redis.leases => [...coordination.leases, ...redis.leases];
  let sinceUs = world.queue.nowUs;
  while (leases().length > 0 && world.violation === undefined) {
    world.queue.after(EXPIRY_CHECK_MS * 1_000, () => {
      const { leaderReadyUs, queue } = world;
      const { nowUs } = queue;
      const isInGrace =
        plan.countsDowntime && mayBeInGrace(coordination.ticketLeases, leaderReadyUs, nowUs);
      sinceUs = Math.max(sinceUs, isInGrace ? nowUs : leaderReadyUs);
      checkOverdue(leases(), { sinceUs, nowUs, allowanceMs });
    });
    world.run(world.queue.nowUs + EXPIRY_CHECK_MS * 1_000);
  }
}

/**
 * Fails if a node has begun to fetch too many snapshots since the core made progress and the faults
 * ended.
 */
export function checkFetches(world: World, plan?: RunPlan): void {
  const isDistant = plan !== undefined && roundTripMs(plan) > SNAPSHOT_LIFE_MS;
  const maxCount = isDistant ? 2 * MAX_FETCHES : MAX_FETCHES;
  for (const [pid, count] of world.fetchCounts) {
    if (count <= maxCount) continue;
    const message = `node ${pid} has begun to fetch ${count} snapshots`;
    world.violation ??= new InvariantViolation(20, message);
  }
}

export function healCluster(world: World): void {
  world.network.healAll();
  for (const pid of world.pids) bringUp(world, pid);
}

function roundTripMs({ network }: RunPlan): number {
  return (2 * network.distanceUs) / 1_000;
}

function progressBudgetMs(plan: RunPlan): number {
  const { electionTickTimeout, tickMs, clockRates } = plan.cluster;
  const roundMs = Math.max(electionTickTimeout * tickMs, 2 * roundTripMs(plan));
  const electionTimeoutMs = roundMs / Math.min(...clockRates);
  const repairMs =
    HANDSHAKE_TIMEOUT_MS + 2 * RECONNECT_BACKOFF_MAX_MS + REPAIR_ROUND_TRIPS * roundTripMs(plan);
  return Math.ceil(ELECTION_TIMEOUTS * electionTimeoutMs + repairMs);
}

function drawCore(world: World, prng: Prng): { core: readonly number[]; center: number } {
  const { members, readQuorumSize, writeQuorumSize } = world.inForce;
  const size = Math.max(readQuorumSize, writeQuorumSize);
  const trusted = members.filter((pid) => !world.node(pid).isDamaged);
  const core = prng.shuffle(trusted).slice(0, prng.int(size, Math.max(size, trusted.length)));
  return { core: [...core].sort((a, b) => a - b), center: prng.pick(core) };
}

interface CoreOptions {
  readonly pids: readonly number[];
  readonly core: readonly number[];
  readonly center: number;
  readonly prng: Prng;
}

function drawCuts({ pids, core, center, prng }: CoreOptions): readonly CutLink[] {
  const cutShare = prng.pick([0, 0.5, 1]);
  const cuts: CutLink[] = [];
  for (const a of pids) {
    for (const b of pids) {
      if (a >= b) continue;
      const isSpoke = core.includes(a) && core.includes(b) && (a === center || b === center);
      if (!isSpoke && prng.chance(cutShare)) cuts.push([a, b], [b, a]);
    }
  }
  return cuts;
}

function setRandomState(world: World, pid: number, prng: Prng): void {
  const { state } = world.node(pid);
  if (prng.chance(0.5)) bringUp(world, pid);
  else if (state === 'running' && prng.chance(0.5)) world.kill(pid);
  else if (state === 'running') world.stop(pid);
}

function bringUp(world: World, pid: number): void {
  const { state } = world.node(pid);
  if (state === 'down') world.start(pid);
  if (state === 'stopped') world.resume(pid);
}

/**
 * Returns the highest decided index of any live node. Entries that only dead nodes knew to be
 * decided are in a quorum's logs, and will be decided again.
 */
function mostDecided(world: World): number {
  let most = 0;
  for (const node of world.nodes.values()) {
    if (node.isAlive) most = Math.max(most, node.consensus.getDecidedIdx());
  }
  return most;
}

function isIdle(world: World): boolean {
  for (const client of world.clients.values()) if (!client.isIdle) return false;
  return true;
}

function hasConverged(world: World): boolean {
  const most = mostDecided(world);
  const { members, configurationId } = world.inForce;
  for (const pid of members) {
    const node = world.node(pid);
    if (node.state === 'refused' || node.state === 'lost') continue;
    if (!node.isAlive) {
      if (node.isDamaged) continue;
      return false;
    }
    if (node.stateMachine.appliedIdx !== most || node.consensus.getAcceptedIdx() !== most) {
      return false;
    }
    // A node that missed the start of the configuration would follow the log forever without
    // voting.
    if (node.replica.configuration?.configurationId !== configurationId) return false;
  }
  return true;
}

function fail(world: World, message: string): void {
  world.violation ??= { title: 'a quorum-connected core makes progress', message };
}
