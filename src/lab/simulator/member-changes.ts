/**
 * A simulated operator who changes the membership at random: adds, removes and replaces nodes, and
 * destroys the disks of members and of removed nodes.
 *
 * Changes are sent to any node, sometimes two at once, and faults are injected while they are in
 * progress. Enough members for a quorum are always left (`NeededMembers`).
 */

import { MAX_NODES } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import type { World } from './world.ts';

export interface MemberChangesOptions {
  readonly world: World;
  /**
   * Called right after a node was picked and, usually, asked for a change, so that the nemesis (the
   * fault injector) can inject a fault.
   */
  readonly onProposed: (prng: Prng, pid: number) => void;
}

export class MemberChanges {
  readonly #options: MemberChangesOptions;

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  strike(prng: Prng): void {
    const { world } = this.#options;
    if (!world.hasBegun) return;
    if (prng.chance(0.3)) this.#takeAway(prng);
    const pid = this.#pickNode(prng);
    if (pid !== undefined) {
      this.#propose(prng, pid);
      if (prng.chance(0.2)) this.#propose(prng, this.#pickNode(prng) ?? pid);
      this.#options.onProposed(prng, pid);
    }
    // Start learners (joining nodes that copy the log but do not vote) now. They may or may not
    // have caught up by the next change.
    const joiningCount = world.pids.filter((each) => each > world.inForce.lastPid).length;
    if (joiningCount < prng.int(0, 3) && world.nodes.size < MAX_NODES) {
      world.start(world.join());
    }
  }

  /**
   * Destroys the disk of a removed node that is no longer needed, or else sometimes that of a
   * member.
   */
  #takeAway(prng: Prng): void {
    const { world } = this.#options;
    const released = world.pids.filter((pid) => world.needed.isReleased(pid));
    if (released.length > 0) world.release(prng.pick(released));
    else if (prng.chance(0.4)) {
      const pid = prng.pick(world.pids);
      if (world.needed.canSpare(pid)) world.lose(pid);
    }
  }

  /** Usually picks a leader, because other nodes reject the change. */
  #pickNode(prng: Prng): number | undefined {
    const { world } = this.#options;
    const running = world.pids.filter((pid) => world.stateOf(pid) === 'running');
    const leading = running.filter((pid) => world.node(pid).consensus.status().isServing);
    if (leading.length > 0 && prng.chance(0.9)) return prng.pick(leading);
    return running.length > 0 ? prng.pick(running) : undefined;
  }

  /** Estimates whether a learner has caught up. The leader makes its own check. */
  #hasLearned(pid: number): boolean {
    const { world } = this.#options;
    const node = world.node(pid);
    return node.state === 'running' && node.consensus.getDecidedIdx() >= world.inForce.sinceIdx;
  }

  #propose(prng: Prng, pid: number): void {
    const { world } = this.#options;
    const inForce = world.node(pid).isAlive && world.node(pid).replica.configuration;
    if (inForce === false || inForce === undefined) return;
    const { configurationId: ends, members, lastPid } = inForce;
    const stayChance = prng.pick([0.2, 0.7, 0.9, 1]);
    const staying = members.filter((each) => {
      return world.stateOf(each) !== 'lost' && prng.chance(stayChance);
    });
    const isWaiting = prng.chance(0.8);
    const joining = world.pids.filter((each) => {
      return each > lastPid && prng.chance(0.8) && (!isWaiting || this.#hasLearned(each));
    });
    const next = [...staying, ...joining];
    if (next.length === 0 || next.join() === members.join()) return;
    const writeQuorumSize = prng.int(1, next.length);
    const flexibleQuorum = prng.chance(0.2)
      ? { writeQuorumSize, readQuorumSize: next.length - writeQuorumSize + 1 }
      : undefined;
    const change = { ends, members: next, flexibleQuorum };
    if (world.needed.canFollow(change)) world.reconfigure(pid, change);
  }
}
