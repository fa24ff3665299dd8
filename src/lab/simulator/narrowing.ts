/**
 * Simulated operators who abandon members.
 *
 * During the faults, any node of one fixed half of each configuration narrows and widens at any
 * moment, while the other half keeps running (M18). Afterwards some runs lose the other half for
 * good, and the survivors must then serve again, unless `member abandon` would reject the request.
 */

import { meetsEveryQuorum, type Configuration } from '../../core/base/membership.ts';
import type { NarrowingPlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import { violationIn } from './invariants/invariant-violation.ts';
import { healCluster, repairMachines } from './liveness.ts';
import type { Nemesis } from './nemesis.ts';
import type { World } from './world.ts';

const RECOVERY_MS = 30_000;
const RETRY_MS = 50;
const LONG_TICKS = 6_000;

export class Narrowings {
  readonly #world: World;
  readonly #plan: NarrowingPlan;
  readonly #prng: Prng;

  constructor(world: World, plan: NarrowingPlan, prng: Prng) {
    this.#world = world;
    this.#plan = plan;
    this.#prng = prng;
  }

  start(nemesis: Nemesis): void {
    nemesis.add('narrowing', this.#plan.everyMs, (prng) => this.#strike(prng));
  }

  /** Narrows, widens or proposes a stop sign. Returns the node that was asked, if any. */
  #strike(prng: Prng): number | undefined {
    const world = this.#world;
    const running = this.#running();
    if (!world.hasBegun || running.length === 0) return undefined;
    const narrowed = running.filter((pid) => this.#statusOf(pid).survivors !== undefined);
    const leaders = narrowed.filter((pid) => this.#statusOf(pid).role === 'leader');
    if (leaders.length > 0 && prng.chance(this.#plan.endShare)) {
      for (const pid of leaders) this.#proposeSurvivors(pid);
      return leaders[0];
    }
    const pid = prng.pick(running);
    const { configuration } = world.node(pid).replica;
    const half = configuration && this.#halvesOf(configuration).find((one) => one.includes(pid));
    if (half === undefined) return undefined;
    const forTicks = prng.pick([1, 5, 40, 100, 200]);
    for (const each of prng.chance(0.6) ? half : [pid]) {
      this.#narrow(each, configuration!, half, forTicks);
    }
    return prng.chance(0.2) ? pid : undefined;
  }

  /**
   * Called when the faults end. Returns false if the cluster has lost members that it cannot do
   * without, so that it will never serve again.
   */
  finish(): boolean {
    try {
      return this.#world.violation === undefined && this.#finish();
    } catch (error) {
      // The operator calls the nodes directly, so `World.run` does not see what they throw.
      const violation = violationIn(error);
      if (violation === undefined) throw error;
      this.#world.violation ??= violation;
      return false;
    }
  }

  #finish(): boolean {
    if (this.#plan.losesHalf && this.#world.hasBegun && !this.#loseHalf()) return false;
    for (const node of this.#world.nodes.values()) {
      node.handle((replica) => {
        const { survivors } = replica.status();
        if (survivors !== undefined) replica.narrow(survivors, 1);
      });
    }
    return true;
  }

  #loseHalf(): boolean {
    const world = this.#world;
    const { members } = world.inForce;
    const [half = members] = this.#halvesOf(world.inForce);
    for (const pid of world.pids) {
      const isOther = members.includes(pid) && !half.includes(pid);
      if (isOther || world.node(pid).isDamaged) world.lose(pid);
    }
    repairMachines(world);
    const untilUs = world.queue.nowUs + RECOVERY_MS * 1_000;
    const isServing = (pid: number): boolean => {
      const { isServing, promise } = this.#statusOf(pid);
      return isServing && promise.configurationId === world.inForce.configurationId;
    };
    // A leader that has just lost its followers needs a moment to notice that.
    const hasRecovered = (): boolean => {
      return world.needed.canServe && this.#running().some(isServing);
    };
    while (world.violation === undefined && !hasRecovered()) {
      healCluster(world);
      if (!this.#abandonLost()) {
        world.marks.hit('abandoning rejected');
        return false;
      }
      world.run(world.queue.nowUs + RETRY_MS * 1_000);
      if (world.queue.nowUs < untilUs) continue;
      const message = `nodes ${world.pids.join(', ')} do not serve after ${RECOVERY_MS} ms`;
      world.violation ??= { title: 'survivors that meet every quorum serve again', message };
    }
    return true;
  }

  /** Takes the next step of `member abandon`. Returns false if the command would be rejected. */
  #abandonLost(): boolean {
    const world = this.#world;
    const [configuration] = this.#running()
      .flatMap((pid) => world.node(pid).replica.configuration ?? [])
      .sort((a, b) => b.configurationId - a.configurationId);
    if (configuration === undefined) return world.pids.some((pid) => world.stateOf(pid) === 'down');
    const { configurationId, members, readQuorumSize, writeQuorumSize } = configuration;
    const survivors = members.filter((pid) => world.stateOf(pid) !== 'lost');
    if (survivors.length >= Math.max(readQuorumSize, writeQuorumSize)) return true;
    if (!meetsEveryQuorum(survivors.length, configuration)) return false;
    const earlier = world.invariants.survivorsOf(configurationId);
    if (earlier.some((half) => half.join() !== survivors.join())) return false;
    world.marks.hit('lost half abandoned');
    for (const pid of survivors) this.#narrow(pid, configuration, survivors, LONG_TICKS);
    for (const pid of this.#running()) {
      if (this.#statusOf(pid).role === 'leader') this.#proposeSurvivors(pid);
    }
    return true;
  }

  /** The smallest set that may narrow. With `hasBothHalves`, the other members narrow too. */
  #halvesOf(configuration: Configuration): readonly (readonly number[])[] {
    const { configurationId, members, readQuorumSize, writeQuorumSize } = configuration;
    const size = members.length - Math.min(readQuorumSize, writeQuorumSize) + 1;
    if (size === members.length) return [];
    const chosen = this.#prng.split(`half ${configurationId}`).shuffle(members).slice(0, size);
    const half = members.filter((pid) => chosen.includes(pid));
    const others = members.filter((pid) => !chosen.includes(pid));
    return this.#plan.hasBothHalves ? [half, others] : [half];
  }

  #narrow(pid: number, ends: Configuration, survivors: readonly number[], forTicks: number): void {
    const world = this.#world;
    if (world.stateOf(pid) !== 'running') return;
    world.node(pid).handle((replica) => {
      if (replica.configuration?.configurationId !== ends.configurationId) return;
      if (replica.narrowingObstacle(survivors) !== undefined) return;
      world.invariants.onNarrowed(ends.configurationId, survivors);
      world.marks.hit('configuration narrowed');
      world.trace.record('node', `n${pid}`, [pid, forTicks], () => {
        return `* narrows to ${survivors.join(', ')} for ${forTicks} ticks`;
      });
      replica.narrow(survivors, forTicks);
    });
  }

  #proposeSurvivors(pid: number): void {
    const world = this.#world;
    if (world.stateOf(pid) !== 'running') return;
    const { survivors: members } = this.#statusOf(pid);
    const ends = world.node(pid).replica.configuration?.configurationId;
    if (members === undefined || ends === undefined) return;
    const change = { ends, members, flexibleQuorum: undefined };
    if (world.needed.canFollow(change)) world.reconfigure(pid, change);
  }

  #running(): readonly number[] {
    return this.#world.pids.filter((pid) => this.#world.stateOf(pid) === 'running');
  }

  #statusOf(pid: number) {
    return this.#world.node(pid).consensus.status();
  }
}
