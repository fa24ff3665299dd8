/** What the phases in which a leader must stay have in common. */

import { ballotsEqual, type Ballot } from '../../core/log/omnipaxos/model/ballot.ts';
import type { RunPlan } from './base/plan.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import type { World } from './world.ts';

/** The time in which a healed cluster must have a leader that then stays for `STABLE_ROUNDS`. */
export const SETTLE_MS = 20_000;
const STABLE_ROUNDS = 5;

/** The allowance for one heartbeat round, or for a request's round trips. */
export function roundMsOf({ cluster, network }: RunPlan): number {
  return cluster.electionTickTimeout * cluster.tickMs + (4 * network.distanceUs) / 1_000;
}

export function runFor(world: World, ms: number, isReached?: () => boolean): boolean {
  return world.run(world.queue.nowUs + Math.round(ms * 1_000), isReached);
}

export function liveMembers(world: World): readonly SimulatedNode[] {
  return world.inForce.members.map((pid) => world.node(pid)).filter((node) => node.isAlive);
}

export function isServing({ consensus }: SimulatedNode): boolean {
  return consensus.getCurrentLeader()?.isReady === true && consensus.status().isServing;
}

/** Returns a member's promise that differs from `ballot`, if there is one. */
export function rivalOf(world: World, ballot: Ballot): Ballot | undefined {
  const promises = liveMembers(world).map(({ consensus }) => consensus.getPromise());
  return promises.find((promise) => !ballotsEqual(promise, ballot));
}

/**
 * Stops the nodes with corrupted data, which may exit at any time, and waits for a leader that
 * stays. If priorities move the leader, only the preferred node stays, or a leader that the nemesis
 * has asked to hand over to itself (E19).
 */
export function awaitStableLeader(world: World, plan: RunPlan): SimulatedNode | undefined {
  const roundMs = roundMsOf(plan);
  // Let the restarts that are already scheduled happen.
  runFor(world, roundMs);
  for (const { pid, isDamaged, isAlive } of world.nodes.values()) {
    if (isDamaged && isAlive) world.kill(pid);
  }
  const priorityOf = ({ pid }: SimulatedNode): number =>
    plan.preference === undefined ? 0 : (plan.cluster.leaderPriorities[pid - 1] ?? 0);
  const topPriority = Math.max(...liveMembers(world).map(priorityOf));
  const mayStay = (node: SimulatedNode): boolean =>
    priorityOf(node) === topPriority || node.replica.preferredLeader?.state === 'overridden';
  const untilUs = world.queue.nowUs + SETTLE_MS * 1_000;
  while (world.queue.nowUs < untilUs && world.violation === undefined) {
    const leader = liveMembers(world).find((node) => isServing(node) && mayStay(node));
    const ballot = leader?.consensus.getPromise();
    runFor(world, STABLE_ROUNDS * roundMs);
    if (ballot !== undefined && rivalOf(world, ballot) === undefined) return leader;
  }
  const message = `no leader stayed within ${SETTLE_MS} ms`;
  world.violation ??= { title: 'a healed cluster keeps its leader', message };
  return undefined;
}
