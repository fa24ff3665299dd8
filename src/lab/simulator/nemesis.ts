/**
 * The nemesis injects faults into a simulated cluster: kills, power cuts, pauses, suspended hosts,
 * partitions, clogged (stalled) and flapping links, slow disks, disk corruption and a wrong wall
 * clock. It also triggers leader hand-overs and membership changes.
 *
 * Each class of faults has its own timer and random stream, and all but corruption, hand-overs and
 * membership changes are undone after a while. After `end`, the caller must repair whatever is
 * still broken. Data is corrupted on so few nodes that the others can always form a quorum.
 */

import type { FlexibleQuorum } from '../../core/base/membership.ts';
import type { EventQueue } from './base/event-queue.ts';
import { MemberChanges } from './member-changes.ts';
import { PARTITIONS, type CutLink, type PartitionKind } from './network/partitions.ts';
import { FAIR, type LinkWeather } from './network/path.ts';
import type { NemesisPlan, OutagePlan, SlowDiskPlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import type { NodeState } from './node/simulated-node.ts';
import type { World } from './world.ts';

export interface NemesisOptions {
  readonly plan: NemesisPlan;
  readonly slowDisks?: SlowDiskPlan | undefined;
  readonly outages?: OutagePlan | undefined;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly victim: World;
}

/** The delay before a node is restarted once the nemesis has ended. */
const RESTART_AFTER_END_US = 10_000;
/** A leader's parts are interrupted at most this often, so that commands also get through. */
const INTERRUPT_EVERY_US = 400_000;
const LOSSY: LinkWeather = { lossProbability: 0.3, extraLatencyUs: 0 };
const SLOW: LinkWeather = { lossProbability: 0, extraLatencyUs: 500_000 };
const PARTITION_KINDS = Object.keys(PARTITIONS) as PartitionKind[];

export class Nemesis {
  readonly #options: NemesisOptions;
  readonly #partsPrng: Prng;
  #hasEnded = false;
  #interruptedUs = -Infinity;

  constructor(options: NemesisOptions) {
    this.#options = options;
    this.#partsPrng = options.prng.split('parts');
  }

  start(): void {
    const { plan, slowDisks, outages, victim } = this.#options;
    this.#repeat('kill', plan.killEveryMs, (prng) => {
      const pid = this.#pick(prng, ['running', 'stopped']);
      if (pid !== undefined) this.#crash(prng, [pid], () => victim.kill(pid));
    });
    this.#repeat('power cut', plan.powerCutEveryMs, (prng) => {
      const pid = this.#pick(prng, ['running', 'stopped']);
      if (pid !== undefined) this.#crash(prng, [pid], () => victim.powerCut(pid));
    });
    this.#repeat('blackout', plan.blackoutEveryMs, (prng) => {
      this.#crash(prng, victim.pids, () => victim.blackout());
    });
    this.#repeat('pause', plan.pauseEveryMs, (prng) => this.#pause(prng));
    this.#repeat('suspension', outages?.suspendEveryMs ?? Infinity, (prng) => this.#suspend(prng));
    this.#repeat('partition', plan.partitionEveryMs, (prng) => this.#partition(prng));
    this.#repeat('clog', plan.clogEveryMs, (prng) => this.#clog(prng));
    this.#repeat('flap', plan.flapEveryMs, (prng) => this.#flap(prng));
    this.#repeat('lossy', plan.lossyEveryMs, (prng) => {
      const link = this.#pickLink(prng);
      if (link !== undefined) this.#badWeather(prng, bothWays([link]), LOSSY);
    });
    this.#repeat('slow', plan.slowEveryMs, (prng) => {
      const slow = prng.pick(victim.pids);
      const others = victim.pids.filter((pid) => pid !== slow);
      this.#badWeather(prng, bothWays(others.map((pid): CutLink => [pid, slow])), SLOW);
    });
    this.#repeat('disk speed', slowDisks?.changeEveryMs ?? Infinity, (prng) => {
      const { disk } = victim.node(prng.pick(victim.pids));
      if (prng.chance(0.2)) disk.stall();
      else disk.slowDown(prng.chance(0.7) ? slowDisks : undefined);
    });
    this.#repeat('clock', outages?.jumpEveryMs ?? Infinity, (prng) => victim.setWrongClock(prng));
    this.#repeat('edit', plan.editEveryMs, (prng) => this.#edit(prng));
    this.#repeat('hand-over', plan.handOverEveryMs, (prng) => this.#handOver(prng));
    this.#repeat('damage', plan.damageEveryMs, (prng) => this.#damage(prng));
    this.#repeat('snapshot damage', plan.damageEveryMs / 20, (prng) => this.#damageSnapshot(prng));
    const changes = new MemberChanges({
      world: victim,
      onProposed: (prng, pid) => this.#disturb(prng, pid),
    });
    this.#repeat('members', plan.changeEveryMs, (prng) => changes.strike(prng));
  }

  /** Adds a class of faults. If `strike` returns a node, another fault may then hit that node. */
  add(name: string, meanMs: number, strike: (prng: Prng) => number | undefined): void {
    this.#repeat(name, meanMs, (prng) => {
      const pid = strike(prng);
      if (pid !== undefined) this.#disturb(prng, pid);
    });
  }

  /**
   * In half of the runs that edit quorum sizes, gives one node random sizes from the start, when it
   * has no data to contradict them (M12).
   */
  editBeforeFirstStart(): void {
    const { plan, victim } = this.#options;
    const prng = this.#options.prng.split('first edit');
    if (plan.editEveryMs === Infinity || prng.chance(0.5)) return;
    const pid = prng.pick(victim.pids);
    victim.editQuorum(pid, drawSizes(prng, victim.pids.length));
    this.#after(prng.exponential(plan.partitionMs), () => {
      victim.editQuorum(pid, undefined);
      const isAlive = ['running', 'stopped'].includes(victim.stateOf(pid));
      if (isAlive) this.#crash(prng, [pid], () => victim.kill(pid));
    });
  }

  end(): void {
    this.#hasEnded = true;
  }

  /** Schedules the restart of a node that exited by itself. */
  restartLater(pid: number): void {
    if (this.#hasEnded) {
      // A stopped or slow node may see a disk error only after the faults have ended.
      this.#options.queue.after(RESTART_AFTER_END_US, () => this.#startIfDown(pid));
      return;
    }
    const prng = this.#options.prng.split(`restart ${this.#options.queue.nowUs} ${pid}`);
    // With no delay, the same draw would repeat, and a full disk would stall virtual time forever.
    const downMs = Math.max(1, prng.exponential(this.#options.plan.downMs));
    this.#after(downMs, () => this.#startIfDown(pid));
  }

  /** May strike a leader between two parts of a command, which a random timer rarely does (G20). */
  interruptParts(pid: number): void {
    const { nowUs } = this.#options.queue;
    if (nowUs < this.#interruptedUs + INTERRUPT_EVERY_US || !this.#partsPrng.chance(0.02)) return;
    this.#interruptedUs = nowUs;
    this.#disturb(this.#partsPrng, pid, 0);
  }

  #crash(prng: Prng, pids: readonly number[], crash: () => void): void {
    crash();
    for (const pid of pids) {
      this.#after(prng.exponential(this.#options.plan.downMs), () => this.#startIfDown(pid));
    }
  }

  #startIfDown(pid: number): void {
    const { victim } = this.#options;
    if (victim.stateOf(pid) === 'down') victim.start(pid);
  }

  #pause(prng: Prng): void {
    const { victim, plan } = this.#options;
    const pid = this.#pick(prng, ['running']);
    if (pid === undefined) return;
    victim.stop(pid);
    this.#after(prng.exponential(plan.pauseMs), () => victim.resume(pid));
  }

  /** Suspends the hosts of all nodes, or of some. */
  #suspend(prng: Prng): void {
    const { victim, plan } = this.#options;
    const share = prng.pick([0.4, 1]);
    const pids = victim.pids.filter(
      (pid) => victim.stateOf(pid) === 'running' && prng.chance(share),
    );
    for (const pid of pids) victim.suspend(pid);
    this.#after(prng.exponential(plan.pauseMs), () => {
      for (const pid of pids) victim.resume(pid);
    });
  }

  #partition(prng: Prng): void {
    const { victim, plan } = this.#options;
    if (victim.pids.length < 2) return;
    const kind = prng.pick(PARTITION_KINDS);
    const cuts = PARTITIONS[kind](victim.pids, prng, {});
    victim.partition(kind, cuts);
    this.#after(prng.exponential(plan.partitionMs), () => victim.heal(cuts));
  }

  #clog(prng: Prng): void {
    const { victim } = this.#options;
    const link = this.#pickLink(prng);
    if (link !== undefined) victim.clog(link, Math.round(prng.exponential(300) * 1_000));
  }

  #flap(prng: Prng): void {
    const { victim } = this.#options;
    const link = this.#pickLink(prng);
    if (link === undefined) return;
    let atMs = 0;
    for (let i = prng.int(2, 8); i > 0; i--) {
      this.#after(atMs, () => victim.partition('flapping', [link]));
      atMs += flapMs(prng);
      this.#after(atMs, () => victim.heal([link]));
      atMs += flapMs(prng);
    }
  }

  #badWeather(prng: Prng, links: readonly CutLink[], weather: LinkWeather): void {
    const { victim, plan } = this.#options;
    victim.setWeather(links, weather);
    this.#after(prng.exponential(plan.partitionMs), () => victim.setWeather(links, FAIR));
  }

  /**
   * Asks every node to hand over its leadership, because the nemesis does not know which one leads.
   * Sometimes it also kills a node during the hand-over (S1).
   */
  #handOver(prng: Prng): void {
    const { victim } = this.#options;
    const to = prng.chance(0.5) ? 0 : prng.pick(victim.pids);
    for (const pid of victim.pids) victim.handOver(pid, to);
    if (!prng.chance(0.3)) return;
    const leaving = this.#pick(prng, ['running']);
    if (leaving === undefined) return;
    this.#after(prng.fraction() * 20, () => {
      if (victim.stateOf(leaving) === 'running') {
        this.#crash(prng, [leaving], () => victim.kill(leaving));
      }
    });
  }

  /**
   * Edits the quorum sizes in every node's configuration; each node reads them at its next start.
   * This waits for the first decided entry, because a new cluster may legitimately start with sizes
   * other than those that the invariants assume.
   */
  #edit(prng: Prng): void {
    const { victim, plan } = this.#options;
    if (!victim.hasBegun) return;
    const flexibleQuorum = drawSizes(prng, victim.pids.length);
    for (const pid of victim.pids) victim.editQuorum(pid, flexibleQuorum);
    const restarted = this.#pick(prng, ['running']);
    if (restarted !== undefined) this.#crash(prng, [restarted], () => victim.kill(restarted));
    this.#after(plan.downMs + prng.exponential(plan.partitionMs), () => {
      for (const pid of victim.pids) {
        victim.editQuorum(pid, undefined);
        this.#startIfDown(pid);
      }
    });
  }

  #damage(prng: Prng): void {
    const { victim } = this.#options;
    const pid = this.#pick(prng, ['down']);
    if (pid !== undefined && victim.needed.canSpare(pid)) victim.damage(pid);
  }

  /** Corrupts a snapshot only while a peer needs it: otherwise the next one replaces it unread. */
  #damageSnapshot(prng: Prng): void {
    const { victim } = this.#options;
    const pid = this.#pick(prng, ['running']);
    if (pid === undefined || !victim.needed.canSpare(pid)) return;
    const compactedIdx = victim.node(pid).consensus.getCompactedIdx();
    const isNeeded = victim.nodes
      .values()
      .some((peer) => peer.isAlive && peer.consensus.getDecidedIdx() < compactedIdx);
    if (isNeeded) victim.damageSnapshot(pid);
  }

  /** May inject a fault into a node that has just begun something, often without any delay. */
  #disturb(prng: Prng, pid: number, delayMs?: number): void {
    const { victim, plan } = this.#options;
    const kind = prng.pick(['none', 'none', 'none', 'kill', 'power cut', 'blackout', 'isolate']);
    if (kind === 'none') return;
    this.#after(delayMs ?? prng.fraction() * prng.pick([0, 2, 20]), () => {
      if (kind === 'blackout') this.#crash(prng, victim.pids, () => victim.blackout());
      else if (victim.stateOf(pid) !== 'running') return;
      else if (kind === 'power cut') this.#crash(prng, [pid], () => victim.powerCut(pid));
      else if (kind === 'kill') this.#crash(prng, [pid], () => victim.kill(pid));
      else {
        const others = victim.pids.filter((other) => other !== pid);
        const cuts = bothWays(others.map((other): CutLink => [other, pid]));
        victim.partition('the node that was asked', cuts);
        this.#after(prng.exponential(plan.partitionMs), () => victim.heal(cuts));
      }
    });
  }

  #pick(prng: Prng, states: readonly NodeState[]): number | undefined {
    const { victim } = this.#options;
    const pids = victim.pids.filter((pid) => states.includes(victim.stateOf(pid)));
    return pids.length === 0 ? undefined : prng.pick(pids);
  }

  #pickLink(prng: Prng): CutLink | undefined {
    const { pids } = this.#options.victim;
    if (pids.length < 2) return undefined;
    const [from, to] = prng.shuffle(pids);
    return [from!, to!];
  }

  #repeat(name: string, meanMs: number, strike: (prng: Prng) => void): void {
    if (meanMs === Infinity) return;
    const prng = this.#options.prng.split(name);
    const next = (): void => {
      this.#after(prng.exponential(meanMs), () => {
        strike(prng);
        next();
      });
    };
    next();
  }

  #after(delayMs: number, act: () => void): void {
    this.#options.queue.after(delayMs * 1_000, () => {
      if (!this.#hasEnded) act();
    });
  }
}

function drawSizes(prng: Prng, nodeCount: number): FlexibleQuorum {
  const writeQuorumSize = prng.int(1, nodeCount);
  return { readQuorumSize: prng.int(nodeCount - writeQuorumSize + 1, nodeCount), writeQuorumSize };
}

/** Returns 50 to 500 ms: usually brief, but sometimes longer than an election timeout. */
function flapMs(prng: Prng): number {
  return 50 * 10 ** prng.fraction();
}

function bothWays(links: readonly CutLink[]): readonly CutLink[] {
  return links.flatMap(([from, to]): CutLink[] => [
    [from, to],
    [to, from],
  ]);
}
