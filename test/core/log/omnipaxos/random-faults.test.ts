/**
 * Injects random faults and checks the invariants after every event. Then everything heals, and the
 * cluster must work again.
 *
 * Each seed switches whole classes of faults on and off and draws new rates, so that some seeds are
 * calm and some are not. A failure prints its seed, and `run(seed)` reproduces it.
 */

import { describe, expect, test } from 'vitest';
import { Cluster, ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import { numbered } from '../../../support/scenarios.ts';
import { sweep } from '../../../support/sweep.ts';
import type { Prng } from '../../../../src/lab/simulator/base/prng.ts';

/** To run more seeds: `OMNIKV_SEEDS=10000 OMNIKV_FIRST_SEED=100`. */
const SEEDS = Number(process.env.OMNIKV_SEEDS ?? sweep({ part: 12, whole: 100 }));
const FIRST_SEED = Number(process.env.OMNIKV_FIRST_SEED ?? 0);
const FAULTY_MS = 12_000;

interface Plan {
  readonly crashes: boolean;
  readonly blackouts: boolean;
  readonly cuts: boolean;
  readonly pauses: boolean;
  readonly slowDisks: boolean;
  readonly reads: boolean;
  readonly handOvers: boolean;
  readonly snapshots: boolean;
  /** The mean time between two faults. */
  readonly faultEveryMs: number;
}

function drawPlan(prng: Prng): Plan {
  return {
    crashes: prng.chance(0.6),
    blackouts: prng.chance(0.3),
    cuts: prng.chance(0.6),
    pauses: prng.chance(0.3),
    slowDisks: prng.chance(0.3),
    reads: prng.chance(0.5),
    handOvers: prng.split('hand-overs').chance(0.5),
    snapshots: prng.split('snapshots').chance(0.6),
    faultEveryMs: prng.int(20, 800),
  };
}

function createCluster(seed: string): Cluster {
  const prng = new Cluster({ seed, nodes: 1, startsByItself: false }).prng.split('cluster');
  const nodes = prng.pick([3, 3, 3, 4, 5, 5]);
  const flexibleQuorum =
    nodes === 5 && prng.chance(0.3) ? { readQuorumSize: 4, writeQuorumSize: 2 } : undefined;
  const batchSize = prng.pick([1, 1, 1, 5]);
  return new Cluster({
    seed,
    nodes,
    hints: prng.chance(0.5),
    entryBytes: prng.pick([32, 32, 300_000, 2_000_000]),
    flushUs: prng.chance(0.5) ? { min: 50, max: 1_000 } : { min: 500, max: 40_000 },
    link: {
      latencyUs: prng.chance(0.7) ? { min: 50, max: 3_000 } : { min: 100, max: 60_000 },
      lossRate: prng.pick([0, 0, 0.01, 0.05, 0.2]),
      duplicationRate: prng.pick([0, 0, 0.05, 0.3]),
      reorders: prng.chance(0.4),
    },
    configure: (pid) => ({ flexibleQuorum, batchSize, leaderPriority: pid % 2 }),
  });
}

class Chaos {
  readonly #cluster: Cluster;
  readonly #plan: Plan;
  readonly #prng: Prng;
  #proposed = 0;
  #reads = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#prng = cluster.prng.split('chaos');
    this.#plan = drawPlan(this.#prng);
  }

  run(): void {
    const cluster = this.#cluster;
    let nextFaultMs = cluster.nowMs + 500;
    while (cluster.nowMs < FAULTY_MS) {
      this.#clients();
      if (cluster.nowMs >= nextFaultMs) {
        this.#fault();
        nextFaultMs = cluster.nowMs + 2 * this.#prng.fraction() * this.#plan.faultEveryMs;
      }
      cluster.runFor(this.#prng.int(1, 30));
    }
  }

  heal(): void {
    const cluster = this.#cluster;
    cluster.network.behaviour = {
      ...cluster.network.behaviour,
      latencyUs: { min: 50, max: 3_000 },
      lossRate: 0,
    };
    cluster.flushUs = { min: 50, max: 1_000 };
    cluster.healAll();
    for (const { pid, state } of cluster.nodes) {
      cluster.releaseDisk(pid);
      if (state === 'paused') cluster.node(pid).resume();
      if (state === 'crashed') cluster.restart(pid);
    }
  }

  #clients(): void {
    const pid = this.#prng.pick(this.#cluster.pids);
    const count = this.#prng.chance(0.05) ? 50 : this.#prng.int(0, 3);
    for (let i = 0; i < count; i++) this.#cluster.tryAppend(pid, `entry-${++this.#proposed}`);
    if (this.#plan.handOvers) this.#handOver();
    if (this.#plan.snapshots) this.#snapshot();
    if (this.#plan.reads && this.#prng.chance(0.3)) this.#cluster.requestRead(pid, ++this.#reads);
  }

  #handOver(): void {
    const prng = this.#prng.split(`hand-over at ${this.#cluster.nowMs}`);
    const leader = this.#cluster.leader();
    if (leader === undefined || !prng.chance(0.1)) return;
    leader.input(() => leader.omniPaxos.handOver(prng.pick(this.#cluster.pids)));
  }

  /** Some logs keep nothing below the snapshot, so that a lagging node needs the snapshot. */
  #snapshot(): void {
    const prng = this.#prng.split(`snapshot at ${this.#cluster.nowMs}`);
    if (!prng.chance(0.1)) return;
    this.#cluster.snapshots.maxDelayMs = prng.pick([1, 20, 500]);
    this.#cluster.snapshots.take(prng.pick(this.#cluster.nodes), prng.pick([0, 0, 3, 30]));
  }

  #fault(): void {
    const cluster = this.#cluster;
    const prng = this.#prng;
    const { crashes, blackouts, cuts, pauses, slowDisks } = this.#plan;
    // The leader is hit more often than by chance.
    const leader = cluster.leader()?.pid;
    const pid = leader !== undefined && prng.chance(0.4) ? leader : prng.pick(cluster.pids);
    const node = cluster.node(pid);
    const kind = prng.int(0, 9);
    if (kind <= 2 && crashes) {
      if (node.state === 'crashed') cluster.restart(pid);
      else if (node.state === 'running') cluster.crash(pid, prng.fraction());
    } else if (kind === 3 && blackouts) {
      for (const each of cluster.nodes) {
        if (each.state !== 'crashed') cluster.crash(each.pid, prng.fraction());
      }
      cluster.runFor(prng.int(0, 200));
      for (const each of cluster.pids) cluster.restart(each);
    } else if (kind <= 6 && cuts) {
      this.#changeLinks(pid);
    } else if (kind === 7 && pauses) {
      if (node.state === 'running') node.pause();
      else if (node.state === 'paused') node.resume();
    } else if (kind === 8 && slowDisks) {
      if (cluster.stalledDisks.has(pid)) cluster.releaseDisk(pid);
      else cluster.stalledDisks.add(pid);
    } else if (prng.chance(0.5)) cluster.healAll();
  }

  #changeLinks(pid: number): void {
    const cluster = this.#cluster;
    const other = this.#prng.pick(cluster.pids.filter((each) => each !== pid));
    switch (this.#prng.int(0, 4)) {
      case 0:
        cluster.cut(pid, other);
        break;
      case 1:
        cluster.cutOneWay(pid, other);
        break;
      case 2:
        cluster.isolate(pid);
        break;
      default:
        for (const each of cluster.pids) if (each !== pid) cluster.heal(pid, each);
    }
  }
}

/** Repeats the proposal as an owner must (H12), here once per election timeout. */
function proposeUntilDecided(cluster: Cluster, pid: number): void {
  for (let attempt = 1; attempt <= 10; attempt++) {
    const entry = `node ${pid}, attempt ${attempt}`;
    cluster.tryAppend(pid, entry);
    cluster.runFor(ELECTION_TIMEOUT_MS);
    if (cluster.decided.includes(entry)) return;
  }
  throw new Error(`seed ${cluster.seed}: the proposals of node ${pid} are not decided`);
}

function run(seed: string): Cluster {
  const cluster = createCluster(seed);
  const chaos = new Chaos(cluster);
  chaos.run();
  const decidedBefore = [...cluster.decided];
  chaos.heal();
  cluster.runFor(6 * ELECTION_TIMEOUT_MS);
  const leader = cluster.waitForLeader({ withinMs: 4 * ELECTION_TIMEOUT_MS });
  cluster.decide(leader.pid, ['after the faults'], { withinMs: 4 * ELECTION_TIMEOUT_MS });
  for (const pid of cluster.pids) proposeUntilDecided(cluster, pid);
  cluster.waitForConvergence({ withinMs: 10 * ELECTION_TIMEOUT_MS });
  expect(cluster.decided.slice(0, decidedBefore.length)).toEqual(decidedBefore);
  return cluster;
}

describe('random faults', () => {
  test(
    'every seed keeps the invariants and works again after healing',
    { timeout: sweep({ part: 120_000, whole: 1_200_000 }) + 400 * SEEDS },
    () => {
      let decided = 0;
      let installed = 0;
      for (let i = 0; i < SEEDS; i++) {
        const cluster = run(`faults/${FIRST_SEED + i}`);
        decided += cluster.decided.length;
        installed += cluster.snapshots.installedCount;
      }
      // The faults must not have stopped everything.
      expect(decided).toBeGreaterThan(SEEDS * 100);
      expect(installed).toBeGreaterThan(SEEDS / 2);
    },
  );

  test('N9, L6: a follower that is 45 MB behind catches up in a second over links that reorder', () => {
    const cluster = new Cluster({
      seed: 'catching up',
      nodes: 3,
      entryBytes: 300_000,
      link: { latencyUs: { min: 50, max: 3_000 }, reorders: true },
    });
    const leader = cluster.waitForLeader();
    const follower = cluster.followersOf(leader)[0]!;
    cluster.isolate(follower.pid);
    for (let i = 0; i < 15; i++) cluster.decide(leader.pid, numbered(`entry-${i}`, 10));
    cluster.healAll();
    cluster.waitForConvergence({ withinMs: 3 * ELECTION_TIMEOUT_MS + 1_000 });
    expect(follower.decided).toHaveLength(150);
  });

  test('A1: a run depends on its seed alone', () => {
    const traceOf = (seed: string) => {
      const { decided, decidedAtMs, leaderChanges } = run(seed);
      return { decided, decidedAtMs, leaderChanges };
    };
    for (const seed of ['twice/1', 'twice/2', 'twice/3']) {
      expect(traceOf(seed)).toEqual(traceOf(seed));
    }
  });
});
