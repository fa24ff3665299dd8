/**
 * E4 at all sizes: hub, chain, constrained and quorum-loss on three to seven nodes, drawn from a
 * seed.
 *
 * While one node still reaches a quorum, a new entry is decided within the budget, and the leader
 * then stays. If no node does, nothing is decided until the links heal. A failure prints its seed.
 *
 * To run more seeds: `OMNIKV_SEEDS=10000 OMNIKV_FIRST_SEED=300`.
 */

import { expect, test } from 'vitest';
import type { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import {
  chain,
  constrained,
  type CutLink,
  hub,
  quorumLoss,
} from '../../../../src/lab/simulator/network/partitions.ts';
import { quorumConnectedNodes } from '../../../support/connectivity.ts';
import type { Cluster } from '../../../support/cluster.ts';
import { ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import type { ClusterNode } from '../../../support/cluster-node.ts';
import {
  distribution,
  measureRecovery,
  type Recovery,
  settledCluster,
} from '../../../support/scenarios.ts';
import { sweep } from '../../../support/sweep.ts';

const SEEDS = Number(process.env.OMNIKV_SEEDS ?? sweep({ part: 80, whole: 300 }));
const FIRST_SEED = Number(process.env.OMNIKV_FIRST_SEED ?? 0);

const PATTERNS = { hub, chain, constrained, quorumLoss } as const;
type PatternName = keyof typeof PATTERNS;
const SIZES = [3, 4, 5, 6, 7];
const NAMES = Object.keys(PATTERNS) as PatternName[];

interface Outcome {
  readonly name: PatternName;
  readonly nodes: number;
  /** Undefined if no node reaches a quorum. */
  readonly recovery: Recovery | undefined;
}

function cutLinks(cluster: Cluster, cuts: readonly CutLink[]): void {
  for (const [from, to] of cuts) cluster.cutOneWay(from, to);
}

/** The hub misses entries first, so that the only node with a quorum has an outdated log. */
function outdate(cluster: Cluster, leader: ClusterNode, outdated: number, prng: Prng): void {
  cluster.isolate(outdated);
  cluster.decide(leader.pid, ['missed-1', 'missed-2']);
  cluster.runFor(prng.fraction() * 0.5 * ELECTION_TIMEOUT_MS);
  cluster.healAll();
}

function run(seed: string, name: PatternName, nodes: number): Outcome {
  const { cluster, leader } = settledCluster({ seed, nodes });
  const { pids } = cluster;
  const prng = cluster.prng.split('pattern');
  const follower = prng.pick(cluster.followersOf(leader)).pid;
  const roles = name === 'hub' || name === 'chain' ? {} : { leader: leader.pid, hub: follower };
  const cuts = PATTERNS[name](pids, prng, roles);
  if (name === 'constrained') outdate(cluster, leader, follower, prng);
  cutLinks(cluster, cuts);
  const connected = quorumConnectedNodes(pids, cuts);
  if (connected.length === 0) {
    expectStandstill(cluster);
    return { name, nodes, recovery: undefined };
  }
  const at = () => {
    const pid = cluster.leader()?.pid;
    return pid !== undefined && connected.includes(pid) ? pid : prng.pick(connected);
  };
  const changes = cluster.leaderChanges.length;
  const recovery = measureRecovery(cluster, at);
  // A leader that still reaches a quorum stays.
  if (connected.includes(leader.pid)) expect(cluster.leaderChanges, seed).toHaveLength(changes);
  expect(connected, seed).toContain(cluster.leader()?.pid);
  cluster.decide(at(), ['and still'], { withinMs: 0.5 * ELECTION_TIMEOUT_MS });
  return { name, nodes, recovery };
}

/** While no node reaches a quorum, nothing new may be decided. */
function expectStandstill(cluster: Cluster): void {
  const known = cluster.decided.length;
  for (let i = 0; i < 5; i++) {
    for (const pid of cluster.pids) cluster.tryAppend(pid, `undecided-${pid}-${i}`);
    cluster.runFor(ELECTION_TIMEOUT_MS);
  }
  expect(cluster.decided.length, cluster.seed).toBe(known);
  cluster.healAll();
  const leader = cluster.waitForLeader({ withinMs: 5 * ELECTION_TIMEOUT_MS });
  cluster.decide(leader.pid, ['healed'], { withinMs: ELECTION_TIMEOUT_MS });
}

function checkBudget(outcomes: readonly Outcome[]): void {
  const recoveries = outcomes.flatMap(({ recovery }) => recovery ?? []);
  if (recoveries.length === 0) return;
  const { median, max } = distribution(recoveries.map(({ timeouts }) => timeouts));
  expect(median).toBeLessThanOrEqual(4);
  expect(max).toBeLessThanOrEqual(5);
}

test(
  'every partition pattern recovers within the time budget at every cluster size',
  { timeout: sweep({ part: 120_000, whole: 1_200_000 }) + 100 * SEEDS },
  () => {
    const outcomes = Array.from({ length: SEEDS }, (_, i) => {
      const seed = FIRST_SEED + i;
      const nodes = SIZES[Math.floor(seed / NAMES.length) % SIZES.length]!;
      return { seed, ...run(`pattern/${seed}`, NAMES[seed % NAMES.length]!, nodes) };
    });
    for (const name of NAMES) {
      for (const nodes of SIZES) {
        checkBudget(outcomes.filter((each) => each.name === name && each.nodes === nodes));
      }
    }
    for (const { seed, name, nodes, recovery } of outcomes) {
      // In a chain of five, two nodes that cannot hear each other may both reach a quorum and stand
      // for election.
      const settledIn = name === 'chain' && nodes === 5 ? 2 : 0;
      expect(recovery?.lastLeaderChangeTimeouts ?? 0, `${seed}`).toBeLessThanOrEqual(settledIn);
    }
    expect(outcomes.some(({ recovery }) => recovery === undefined)).toBe(true);
  },
);
