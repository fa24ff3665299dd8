/**
 * From a seed to a plan: which classes of faults exist in this run, and how strong each is.
 *
 * Every class is off in half of the runs or more, and every rate is drawn anew: what is hidden by
 * one fault shows in a run without it (swarm testing). A probability or a weight of 0, and an
 * interval or a bound of Infinity, mean that the class does not exist in this run. Each part draws
 * from a stream of its own.
 */

import type { FlexibleQuorum } from '../../membership.js';
import type { SnapshotDistances } from '../../replica/snapshot/snapshotter.js';
import type { Prng } from './prng.js';

export type RunPlan = Readonly<ReturnType<typeof drawPlan>>;
export type ClusterPlan = Readonly<ReturnType<typeof drawCluster>>;
export type DiskPlan = Readonly<ReturnType<typeof drawDisk>>;
export type CrashWeights = Readonly<ReturnType<typeof drawCrash>>;
export type NetworkPlan = Readonly<ReturnType<typeof drawNetwork>>;
export type CoordinationPlan = Readonly<ReturnType<typeof drawCoordination>>;
export type NemesisPlan = Readonly<ReturnType<typeof drawNemesis>>;

const NODE_COUNTS = [1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7];
/** Those that join included; the first ones are at most seven. */
export const MAX_NODES = 14;

/** No clock runs faster or slower than true time by more than this share. */
export const MAX_CLOCK_DRIFT = 0.04;

export interface DrawOptions {
  readonly nodeCount: number | undefined;
  readonly safetyMs: number;
}

export function drawPlan(prng: Prng, options: DrawOptions) {
  const faults = new FaultClasses(prng.split('classes'));
  const cluster = drawCluster(prng.split('cluster'), options.nodeCount);
  const disk = drawDisk(prng.split('disk'), faults);
  const network = drawNetwork(prng.split('network'), faults);
  const nemesis = drawNemesis(prng.split('nemesis'), faults);
  const isCoordinating = prng.split('coordinates').chance(0.4);
  const clientCount = prng.split('clients').int(1, 3);
  return {
    /** Undefined if the run stays at feature level 1. */
    coordination: isCoordinating ? drawCoordination(prng.split('coordination')) : undefined,
    cluster,
    disk,
    network,
    nemesis,
    clients: {
      /** Clients of level 1. Those of level 2 take the place of one. */
      count: isCoordinating ? Math.max(1, clientCount - 1) : clientCount,
      /** One way between a client and a node. */
      meanLatencyUs: network.meanLatencyUs,
      /** Of one request or answer: its connection ends, with all that is in flight on it. */
      breakProbability: faults.draw('broken client connections', 0.5, 0, () => {
        return logUniform(prng.split('client connections'), 0.001, 0.1);
      }),
    },
    /** The length of the safety phase. */
    safetyMs: options.safetyMs,
    /** The classes of faults that exist, for people. */
    faults: faults.present as readonly string[],
  };
}

class FaultClasses {
  readonly present: string[] = [];
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** The drawn strength if this run has this class of faults, else `absent`. */
  draw(name: string, probability: number, absent: number, strength: () => number): number {
    const isPresent = this.#prng.split(name).chance(probability);
    if (isPresent) this.present.push(name);
    return isPresent ? strength() : absent;
  }
}

/** Between the two, small values as often as large ones. */
function logUniform(prng: Prng, min: number, max: number): number {
  return min * (max / min) ** prng.fraction();
}

export function drawClockRate(prng: Prng): number {
  return 1 - MAX_CLOCK_DRIFT + 2 * MAX_CLOCK_DRIFT * prng.fraction();
}

/** How the clients use the features of level 2, and how the nodes are set up for them. */
export function drawCoordination(prng: Prng) {
  return {
    /** The clients begin late in some runs, so that the level is raised in a cluster with data. */
    startMs: prng.pick([0, 0, 700, 1_500]),
    /** Whether the nodes know their peers' versions, so that a cluster without data raises its level at once. */
    knowsVersions: prng.chance(0.5),
    thinkUs: prng.pick([10_000, 30_000, 100_000]),
    maxTtlMs: prng.pick([30, 200, 1_000]),
    bankShare: prng.pick([0, 0.3, 0.8]),
    quotaShare: prng.pick([0, 0, 0.05]),
    lockTtlMs: prng.pick([200, 500, 1_000]),
    /** These two are for each client. */
    lockUserCount: prng.pick([0, 1, 2]),
    watcherCount: prng.pick([0, 1, 1]),
    historySizes: {
      changeBytes: prng.pick([2_048, 4_096, 65_536]),
      valueBytes: prng.pick([2_048, 65_536]),
    },
  };
}

function drawCluster(prng: Prng, wanted: number | undefined) {
  const nodeCount = wanted ?? prng.split('nodes').pick(NODE_COUNTS);
  const numbers = Array.from({ length: MAX_NODES }, (_, i) => i);
  return {
    nodeCount,
    flexibleQuorum: drawQuorum(prng.split('quorum'), nodeCount),
    electionTickTimeout: prng.pick([20, 30, 30, 30, 40]),
    tickMs: 10,
    /** Each node's own clock, relative to true time. */
    clockRates: numbers.map((i) => drawClockRate(prng.split(`clock ${i}`))),
    leaderPriorities: numbers.map((i) => prng.split(`priority ${i}`).pick([0, 0, 0, 1, 5])),
    segmentBytes: prng.pick([4_096, 8_192, 16_384, 65_536]),
    tailCacheBytes: prng.pick([1_024, 16_384, 1_048_576]),
    sessionLimit: prng.pick([4, 8, 64, 1_024]),
    oneShotLimit: prng.pick([4, 16, 1_024]),
    snapshots: drawSnapshots(prng.split('snapshots')),
  };
}

/** The entries of a run take some 10 KB: it makes many snapshots, or a few, or none. */
function drawSnapshots(prng: Prng): SnapshotDistances {
  const pointBytes = prng.pick([512, 512, 1_024, 1_024, 2_048, 4_096, 16_384]);
  return { pointBytes, keptBytes: pointBytes / prng.pick([1, 2, 8]) };
}

/** Undefined: majorities. */
function drawQuorum(prng: Prng, nodeCount: number): FlexibleQuorum | undefined {
  if (nodeCount < 3 || !prng.chance(0.25)) return undefined;
  const writeQuorumSize = prng.int(2, nodeCount - 1);
  const readQuorumSize = prng.int(nodeCount - writeQuorumSize + 1, nodeCount);
  return { readQuorumSize: Math.max(2, readQuorumSize), writeQuorumSize };
}

function drawDisk(prng: Prng, faults: FaultClasses) {
  const rate = (name: string, probability: number, min: number, max: number): number => {
    return faults.draw(name, probability, 0, () => logUniform(prng.split(name), min, max));
  };
  const syncLatencyUs = logUniform(prng.split('latency'), 100, 5_000);
  return {
    /** Means of exponentials; a write and an fdatasync are drawn apart. */
    writeLatencyUs: syncLatencyUs / 10,
    syncLatencyUs,
    /** Of an fdatasync of a flush: that it holds the process and ends at once (R8). */
    quickSyncProbability: prng.split('quick').pick([0, 0, 0, 0.5, 1]),
    spikeProbability: rate('slow disk', 0.3, 0.001, 0.02),
    spikeUs: logUniform(prng.split('spike'), 20_000, 800_000),
    /** EIO of one call of any kind. */
    errorProbability: rate('disk errors', 0.3, 0.000_05, 0.001),
    /** True: after the first EIO every call of this life fails. */
    isErrorForEver: prng.split('for ever').chance(0.3),
    /** EIO of an fdatasync that leaves the pages marked clean: no later sync covers them. */
    syncErrorProbability: rate('sync errors', 0.3, 0.000_1, 0.002),
    /** A write of which only a part reached the file before it failed with ENOSPC. */
    shortWriteProbability: rate('short writes', 0.3, 0.000_1, 0.002),
    /** ENOSPC beyond it. */
    capacityBytes: faults.draw('full disk', 0.3, Infinity, () => {
      return logUniform(prng.split('capacity'), 60_000, 1_500_000);
    }),
    crash: drawCrash(prng.split('crash')),
    /** Of a directory entry (created, renamed, removed) that no directory sync has covered. */
    entryLossProbability: prng.split('entries').pick([0, 0.2, 0.5, 1]),
  };
}

/** What becomes of each sector that was not synced when the power goes; weights, any scale. */
function drawCrash(prng: Prng) {
  const weight = (): number => (prng.chance(0.4) ? 0 : prng.fraction());
  return {
    keep: 0.1 + weight(),
    drop: weight(),
    /** The first or the last bytes of the sector are old, the others new. */
    tear: weight(),
    garbage: weight(),
  };
}

function drawNetwork(prng: Prng, faults: FaultClasses) {
  const rate = (name: string, probability: number, min: number, max: number): number => {
    return faults.draw(name, probability, 0, () => logUniform(prng.split(name), min, max));
  };
  const meanLatencyUs = logUniform(prng.split('latency'), 50, 5_000);
  return {
    /** One way: a floor and the mean of an exponential on top. */
    minLatencyUs: meanLatencyUs / 5,
    meanLatencyUs,
    /** What one direction of a link carries. */
    bytesPerSecond: faults.draw('narrow links', 0.3, Infinity, () => {
      return logUniform(prng.split('bandwidth'), 1_000_000, 100_000_000);
    }),
    /** Of one frame, silently. */
    lossProbability: rate('message loss', 0.3, 0.001, 0.1),
    duplicateProbability: rate('duplication', 0.3, 0.001, 0.1),
    /** A frame gets a delay of its own and may be overtaken, as across two connections. */
    reorderProbability: rate('reordering', 0.3, 0.001, 0.1),
    reorderUs: logUniform(prng.split('reorder'), 1_000, 1_000_000),
    /** Of one frame: the connection that carries it ends, with all that is in flight on it. */
    breakProbability: rate('broken connections', 0.3, 0.000_1, 0.005),
    /** Whether a cut is seen as a closed connection, or frames just vanish. */
    isCutSilent: prng.split('silent').chance(0.5),
  };
}

/** How often each fault comes, and how long it lasts: means of exponentials. */
function drawNemesis(prng: Prng, faults: FaultClasses) {
  const changeEveryMs = faults.draw('changes of the members', 0.35, Infinity, () => {
    return logUniform(prng.split('changes of the members'), 50, 1_500);
  });
  const every = (name: string, probability: number, min: number, max: number): number => {
    return faults.draw(name, probability, Infinity, () => logUniform(prng.split(name), min, max));
  };
  return {
    killEveryMs: every('kill', 0.5, 200, 3_000),
    powerCutEveryMs: every('power cut', 0.5, 300, 3_000),
    /** All nodes at once. */
    blackoutEveryMs: every('blackout', 0.3, 1_000, 5_000),
    pauseEveryMs: every('pause', 0.4, 300, 3_000),
    partitionEveryMs: every('partition', 0.5, 300, 3_000),
    clogEveryMs: every('clog', 0.3, 200, 2_000),
    /** A link that goes up and down a few times. */
    flapEveryMs: every('flapping', 0.3, 500, 3_000),
    /** 30 % of what goes over one link is lost. */
    lossyEveryMs: every('lossy link', 0.2, 500, 3_000),
    /** Everything to and from one node takes half a second more. */
    slowEveryMs: every('slow node', 0.2, 500, 3_000),
    /** Of the data of a node that is down; at most a minority in one run (the atlas). */
    damageEveryMs: every('damage at rest', 0.3, 1_000, 5_000),
    /** Nodes join, are removed and replaced, and lose their disks for good. */
    changeEveryMs,
    /**
     * Somebody edits the quorum sizes of all nodes and restarts one, then thinks better of it. Not
     * where members change: the files then say what has long been changed.
     */
    editEveryMs: changeEveryMs < Infinity ? Infinity : every('edited quorums', 0.3, 200, 3_000),
    /** Somebody asks the leader to hand over (E8). */
    handOverEveryMs: every('hand-over', 0.4, 50, 1_500),
    downMs: logUniform(prng.split('down'), 20, 1_500),
    pauseMs: logUniform(prng.split('pause'), 50, 3_000),
    partitionMs: logUniform(prng.split('partition'), 100, 3_000),
  };
}
