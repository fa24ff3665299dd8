/**
 * Membership changes while nodes crash, links are cut and disks are lost for good. Then everything
 * heals, and the surviving nodes must make progress, because agreement alone would not detect a
 * cluster that has locked itself out.
 */

import { describe, expect, test } from 'vitest';
import type { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { ChangingCluster } from '../../../support/changing-cluster.ts';
import type { ClusterNode } from '../../../support/cluster-node.ts';
import { sweep } from '../../../support/sweep.ts';

/** To run more seeds: `OMNIKV_SEEDS=5000 OMNIKV_FIRST_SEED=100`. */
const SEEDS = Number(process.env.OMNIKV_SEEDS ?? sweep({ part: 8, whole: 200 }));
const FIRST_SEED = Number(process.env.OMNIKV_FIRST_SEED ?? 0);
const FAULTY_MS = 10_000;
const MAX_NODES = 14;

interface Plan {
  readonly crashes: boolean;
  readonly blackouts: boolean;
  readonly cuts: boolean;
  readonly handOvers: boolean;
  readonly snapshots: boolean;
  readonly losses: boolean;
  readonly faultEveryMs: number;
}

function drawPlan(prng: Prng): Plan {
  return {
    crashes: prng.chance(0.6),
    blackouts: prng.chance(0.4),
    cuts: prng.chance(0.6),
    handOvers: prng.chance(0.4),
    snapshots: prng.chance(0.8),
    losses: prng.chance(0.5),
    faultEveryMs: prng.int(20, 600),
  };
}

class Chaos {
  changeCount = 0;
  readonly #cluster: ChangingCluster;
  readonly #prng: Prng;
  readonly #plan: Plan;

  constructor(cluster: ChangingCluster) {
    this.#cluster = cluster;
    this.#prng = cluster.prng.split('chaos');
    this.#plan = drawPlan(this.#prng);
  }

  run(): void {
    const cluster = this.#cluster;
    const prng = this.#prng;
    cluster.network.behaviour = {
      latencyUs: prng.chance(0.7) ? { min: 50, max: 3_000 } : { min: 100, max: 60_000 },
      lossRate: prng.pick([0, 0, 0.02, 0.1]),
      duplicationRate: prng.pick([0, 0, 0.1, 0.3]),
      reorders: prng.chance(0.4),
    };
    if (prng.chance(0.3)) cluster.flushUs = { min: 500, max: 40_000 };
    cluster.entryBytes = prng.pick([32, 32, 400_000]);
    let nextFaultMs = 500;
    while (cluster.nowMs < FAULTY_MS) {
      this.#clients();
      if (cluster.nowMs >= nextFaultMs) {
        this.#fault();
        nextFaultMs = cluster.nowMs + 2 * prng.fraction() * this.#plan.faultEveryMs;
      }
      if (prng.chance(0.05)) this.#change();
      cluster.runFor(prng.int(1, 30));
    }
  }

  #clients(): void {
    const cluster = this.#cluster;
    const prng = this.#prng;
    const node = prng.pick(cluster.living);
    for (let i = prng.int(0, 3); i > 0; i--) cluster.append(node);
    if (prng.chance(0.3)) cluster.requestRead(node);
    if (!this.#plan.snapshots || !prng.chance(0.15)) return;
    cluster.snapshots.maxDelayMs = prng.pick([1, 20, 500]);
    cluster.snapshots.take(prng.pick(cluster.living), prng.pick([0, 0, 3, 30]));
  }

  /** Proposes a change at any node that believes that it leads, even at two at once. */
  #change(): void {
    const cluster = this.#cluster;
    const prng = this.#prng;
    if (prng.chance(0.5) && cluster.nodes.size < MAX_NODES) cluster.join();
    const serving = cluster.living.filter(
      ({ isRunning, omniPaxos }) => isRunning && omniPaxos.status().isServing,
    );
    if (serving.length === 0) return;
    const node = prng.pick(serving);
    const { members, lastPid } = node.omniPaxos.getConfiguration()!;
    const staying = members.filter((pid) => !cluster.lost.has(pid) && prng.chance(0.7));
    const joining = cluster.living.filter(({ pid }) => pid > lastPid && prng.chance(0.7));
    const next = [...staying, ...joining.map(({ pid }) => pid)];
    if (next.length === 0 || next.join() === members.join()) return;
    if (cluster.reconfigure(node, next) === undefined) this.changeCount += 1;
  }

  #fault(): void {
    const cluster = this.#cluster;
    const prng = this.#prng;
    const { crashes, blackouts, cuts, handOvers, losses } = this.#plan;
    const { leader } = cluster;
    const node = leader !== undefined && prng.chance(0.4) ? leader : prng.pick(cluster.living);
    const kind = prng.int(0, 9);
    if (kind <= 2 && crashes) {
      if (node.state === 'crashed') node.start();
      else if (node.isRunning) cluster.crash(node, prng.fraction());
    } else if (kind === 3 && blackouts) this.#blackout();
    else if (kind <= 6 && cuts) this.#changeLinks(node.pid);
    else if (kind === 7 && handOvers) {
      const to = prng.pick(cluster.living).pid;
      node.input(() => node.omniPaxos.handOver(to));
    } else if (kind === 8 && losses) this.#lose();
    else if (prng.chance(0.5)) cluster.network.healAll();
  }

  #blackout(): void {
    const cluster = this.#cluster;
    for (const node of cluster.living) {
      if (node.isRunning) cluster.crash(node, this.#prng.fraction());
    }
    cluster.runFor(this.#prng.int(0, 200));
    for (const node of cluster.living) {
      if (node.state === 'crashed' && this.#prng.chance(0.9)) node.start();
    }
  }

  #changeLinks(pid: number): void {
    const { network, living, nodes } = this.#cluster;
    const other = this.#prng.pick(living).pid;
    switch (this.#prng.int(0, 4)) {
      case 0:
        network.cut(pid, other);
        network.cut(other, pid);
        break;
      case 1:
        network.cut(pid, other);
        break;
      case 2:
        for (const each of nodes.keys()) {
          network.cut(pid, each);
          network.cut(each, pid);
        }
        break;
      default:
        network.healAll();
    }
  }

  /**
   * Destroys a removed node once a leader of the newest configuration is ready (M8), or a minority
   * of the members.
   */
  #lose(): void {
    const cluster = this.#cluster;
    const { leader, configuration } = cluster;
    if (leader === undefined) return;
    const { members, lastPid } = configuration;
    const isRemoved = ({ pid }: ClusterNode) => pid <= lastPid && !members.includes(pid);
    const removed = cluster.living.filter(isRemoved);
    if (removed.length > 0) {
      cluster.lose(this.#prng.pick(removed));
      return;
    }
    const lostCount = members.filter((pid) => cluster.lost.has(pid)).length;
    const { decidedIdx, acceptedIdx, isServing } = leader.omniPaxos.status();
    const victims = cluster.living.filter(
      (node) => members.includes(node.pid) && (node !== leader || isServing),
    );
    // During a change, a loss could leave the next configuration without a quorum.
    const mayLose = lostCount + 1 < Math.ceil(members.length / 2) && decidedIdx === acceptedIdx;
    if (mayLose && victims.length > 0) cluster.lose(this.#prng.pick(victims));
  }
}

function heal(cluster: ChangingCluster): void {
  const latencyUs = { min: 50, max: 3_000 };
  cluster.network.behaviour = { latencyUs, lossRate: 0, duplicationRate: 0, reorders: false };
  cluster.flushUs = { min: 50, max: 1_000 };
  cluster.network.healAll();
  for (const node of cluster.living) if (node.state === 'crashed') node.start();
}

function expectProgress(cluster: ChangingCluster): void {
  const before = cluster.invariants.decided.length;
  const hasProgress = () => cluster.invariants.decided.length > before + 20;
  for (let attempt = 0; attempt < 40 && !hasProgress(); attempt++) {
    for (const node of cluster.living) cluster.append(node);
    cluster.runFor(300);
  }
  if (!hasProgress()) throw new Error(`no progress: ${cluster.describe()}`);
  cluster.runUntil('all members have the whole log', () => {
    const { length } = cluster.invariants.decided;
    const { members } = cluster.configuration;
    return cluster.living.every(
      ({ pid, omniPaxos }) => !members.includes(pid) || omniPaxos.getDecidedIdx() === length,
    );
  });
}

function run(seed: string): { readonly cluster: ChangingCluster; readonly changeCount: number } {
  const nodes = new ChangingCluster({ seed, nodes: 1 }).prng.split('size').pick([1, 3, 3, 3, 5]);
  const cluster = new ChangingCluster({ seed, nodes });
  try {
    const chaos = new Chaos(cluster);
    chaos.run();
    heal(cluster);
    cluster.runFor(2_000);
    const { members, writeQuorumSize } = cluster.configuration;
    const livingCount = members.filter((pid) => !cluster.lost.has(pid)).length;
    // A change that was in progress when a disk was lost may leave too few nodes.
    if (livingCount >= writeQuorumSize) expectProgress(cluster);
    return { cluster, changeCount: chaos.changeCount };
  } catch (error) {
    if (error instanceof Error) error.message += ` [seed ${seed}, ${cluster.nowMs.toFixed(1)} ms]`;
    throw error;
  }
}

describe('membership changes under faults', () => {
  test(
    'M1 to M10: every seed keeps the invariants, and the surviving nodes make progress',
    { timeout: sweep({ part: 120_000, whole: 1_200_000 }) + 1_000 * SEEDS },
    () => {
      const met = { changes: 0, entered: 0, installed: 0, lost: 0 };
      for (let i = 0; i < SEEDS; i++) {
        const { cluster, changeCount } = run(`members/${FIRST_SEED + i}`);
        met.changes += changeCount;
        met.entered += cluster.enteredCount;
        met.installed += cluster.snapshots.installedCount;
        met.lost += cluster.lost.size;
      }
      // The faults must not have stopped everything.
      expect(met.changes).toBeGreaterThan(0);
      // A run of few seeds may not hit the rarer events.
      if (SEEDS < 40) return;
      for (const count of Object.values(met)) expect(count).toBeGreaterThan(SEEDS / 20);
    },
  );
});
