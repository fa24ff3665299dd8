/**
 * The phase with a preferred leader, which runs on a healed cluster whose other clients have stopped.
 *
 * The member with the highest priority must get the leadership (E16). Then its disk stalls whenever
 * it leads, or it reaches only the leader. It must not take over more often than its doubling wait
 * allows (E17, invariant 57).
 */

import { compareBallots } from '../../core/log/omnipaxos/model/ballot.ts';
import type { ReturnTiming } from '../../core/node/replica/requests/return-wait.ts';
import { MAX_CLOCK_DRIFT, type PreferencePlan, type RunPlan } from './base/plan.ts';
import { InvariantViolation } from './invariants/invariant-violation.ts';
import { PROBE_PLAN } from './liveness.ts';
import type { CutLink } from './network/partitions.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import { isServing, liveMembers, roundMsOf, runFor, SETTLE_MS } from './stable-leader.ts';
import type { World } from './world.ts';

const CLIENT_ID = 9;
const FAULT_MS = 30_000;

export class PreferredLeaderPhase {
  readonly #world: World;
  readonly #plan: RunPlan;
  readonly #preference: PreferencePlan;

  constructor(world: World, plan: RunPlan, preference: PreferencePlan) {
    this.#world = world;
    this.#plan = plan;
    this.#preference = preference;
  }

  run(): void {
    const world = this.#world;
    // Let the restarts that are already scheduled happen. A node with corrupted data may exit later.
    runFor(world, roundMsOf(this.#plan));
    for (const { pid, isDamaged, isAlive } of world.nodes.values()) {
      if (isDamaged && isAlive) world.kill(pid);
    }
    const priorityOf = ({ pid }: SimulatedNode) =>
      this.#plan.cluster.leaderPriorities[pid - 1] ?? 0;
    const [preferred, ...others] = [...liveMembers(world)].sort((a, b) => {
      return priorityOf(b) - priorityOf(a);
    });
    const { readQuorumSize, writeQuorumSize } = world.inForce;
    if (others.length < Math.max(readQuorumSize, writeQuorumSize)) return;
    if (preferred === undefined || priorityOf(preferred) === 0) return;
    world.addClient(CLIENT_ID, { ...PROBE_PLAN, thinkUs: 200_000, deadlineMs: 60_000 }).start();
    const leader = this.#replace(preferred, others);
    if (leader === undefined) return;
    if (this.#preference.fault === 'reachesOnlyLeader') {
      const cuts = others
        .filter((node) => node !== leader)
        .flatMap(({ pid }): CutLink[] => [
          [pid, preferred.pid],
          [preferred.pid, pid],
        ]);
      world.partition('preferred node', cuts);
      world.start(preferred.pid);
      this.#limitTakeovers(preferred, () => undefined);
      world.heal(cuts);
      this.#requireReturn(preferred);
    } else {
      world.start(preferred.pid);
      this.#requireReturn(preferred);
      this.#stallWhileLeading(preferred, others);
    }
  }

  /** Kills the preferred node, and returns its successor. */
  #replace(preferred: SimulatedNode, others: readonly SimulatedNode[]): SimulatedNode | undefined {
    const world = this.#world;
    // The nemesis may have asked a leader to hand over to itself, which lasts until it stops (E19).
    for (const node of others.filter(isServing)) {
      world.kill(node.pid);
      world.start(node.pid);
    }
    world.kill(preferred.pid);
    if (runFor(world, SETTLE_MS, () => others.some(isServing))) return others.find(isServing);
    this.#fail(`no node replaced node ${preferred.pid} within ${SETTLE_MS} ms`);
    return undefined;
  }

  #requireReturn(preferred: SimulatedNode): void {
    const budgetMs = this.#preference.timing.maxWaitMs + SETTLE_MS;
    if (runFor(this.#world, budgetMs, () => isServing(preferred))) {
      this.#world.marks.hit('preferred node leads again');
    } else this.#fail(`node ${preferred.pid} did not lead within ${budgetMs} ms`);
  }

  /** The disk is fast while the node follows, so nothing but its history speaks against it. */
  #stallWhileLeading(preferred: SimulatedNode, others: readonly SimulatedNode[]): void {
    let isStalled = false;
    this.#limitTakeovers(preferred, () => {
      const own = preferred.consensus.getPromise();
      const isDeposed = others.some((node) => {
        return compareBallots(node.consensus.getPromise(), own) >= 0 && isServing(node);
      });
      if (!isStalled && !isDeposed && isServing(preferred)) {
        preferred.disk.stall();
        isStalled = true;
      } else if (isStalled && isDeposed) {
        preferred.disk.slowDown(undefined);
        isStalled = false;
        this.#world.marks.hit('preferred node lost the leadership');
      }
    });
    preferred.disk.slowDown(undefined);
  }

  #limitTakeovers(preferred: SimulatedNode, afterEvent: () => void): void {
    const world = this.#world;
    let ballot = preferred.consensus.getPromise();
    let count = 0;
    runFor(world, FAULT_MS, () => {
      afterEvent();
      const promise = preferred.consensus.getPromise();
      if (promise.pid === preferred.pid && ballot.pid !== preferred.pid) count += 1;
      ballot = promise;
      return false;
    });
    const allowed = takeoversWithin(FAULT_MS * (1 + MAX_CLOCK_DRIFT), this.#preference.timing);
    if (count <= allowed) return;
    const message = `node ${preferred.pid} took over ${count} times in ${FAULT_MS} ms; allowed: ${allowed}`;
    world.violation ??= new InvariantViolation(57, message);
  }

  #fail(message: string): void {
    this.#world.violation ??= { title: 'the preferred node leads a healed cluster', message };
  }
}

/** How many of the doubling waits fit into this time. */
function takeoversWithin(ms: number, { firstWaitMs, maxWaitMs }: ReturnTiming): number {
  let count = 0;
  for (let leftMs = ms - firstWaitMs; leftMs >= 0; count++) {
    leftMs -= Math.min(firstWaitMs * 2 ** (count + 1), maxWaitMs);
  }
  return count;
}
