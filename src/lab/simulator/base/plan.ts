/**
 * Derives the plan of a run from its seed and its features: which classes of faults occur, and at which rates.
 *
 * Every class is off in at least half of the runs, and every rate is drawn afresh, so a bug that
 * one fault masks shows up in a run without it (swarm testing). A probability or weight of 0, or an
 * interval or bound of Infinity, disables the class. Each part of the plan has its own random
 * stream.
 */

import { WATCH_RESPONSE_BYTES } from '../../../core/base/limits.ts';
import { MiB } from '../../../core/base/limits/units.ts';
import type { FlexibleQuorum } from '../../../core/base/membership.ts';
import type { SnapshotDistances } from '../../../core/node/replica/snapshot/snapshotter.ts';
import type { Feature } from './features.ts';
import type { Prng } from './prng.ts';

export type RunPlan = Readonly<ReturnType<typeof drawFaultyRun>>;
export type ClusterPlan = Readonly<ReturnType<typeof drawCluster>>;
export type DiskPlan = Readonly<ReturnType<typeof drawDisk>>;
export type CrashWeights = Readonly<ReturnType<typeof drawCrash>>;
export type NetworkPlan = Readonly<ReturnType<typeof drawNetwork>>;
export type CoordinationPlan = Readonly<ReturnType<typeof drawCoordination>>;
export type RedisPlan = Readonly<ReturnType<typeof drawRedis>>;
export type SlowDiskPlan = Readonly<ReturnType<typeof drawSlowDisks>>;
export type OutagePlan = Readonly<ReturnType<typeof drawOutages>>;
export type GatewayPlan = Readonly<ReturnType<typeof drawGateways>>;
export type DistantHostPlan = Readonly<ReturnType<typeof drawDistantHost>>;
export type CachePlan = Readonly<ReturnType<typeof drawCache>>;
export type PreferencePlan = Readonly<ReturnType<typeof drawPreference>>;
export type NarrowingPlan = Readonly<ReturnType<typeof drawNarrowing>>;
export type NemesisPlan = Readonly<ReturnType<typeof drawNemesis>>;

const NODE_COUNTS = [1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7];
const GATEWAY_FEATURES: readonly Feature[] = ['gateways', 'gateway-cache', 'gateway-functions'];
/** A gateway meets the same faults in a small cluster, which takes less time to simulate. */
const GATEWAY_NODE_COUNTS = [1, 2, 3, 3, 3, 3, 3, 5];
/**
 * A run starts with at most seven nodes, and random joins stop at this total. The final check that
 * a node can join (liveness.ts) may add one more.
 */
export const MAX_NODES = 14;

/** No clock runs faster or slower than true time by more than this fraction. */
export const MAX_CLOCK_DRIFT = 0.04;

/** Only an even number of members has a half that is too small for an ordinary quorum. */
const NARROWING_NODE_COUNTS = [2, 2, 3, 4, 4, 4, 4, 4, 5, 6];

function drawNarrowing(prng: Prng, hasBothHalves: boolean) {
  return {
    everyMs: logUniform(prng, 30, 600),
    /** How often a narrowed leader is asked for the stop sign, which leaves fewer members. */
    endShare: prng.pick([0, 0.05, 0.5]),
    /** Whether the other half is lost for good when the faults end. */
    losesHalf: prng.chance(0.6),
    hasBothHalves,
  };
}

export interface DrawOptions {
  readonly nodeCount: number | undefined;
  readonly safetyMs: number;
  /** Default: none. */
  readonly features?: readonly Feature[];
  readonly narrowsBothHalves?: boolean | undefined;
}

/** Each of these features brings clients that send Redis commands without a gateway. */
const REDIS_FEATURES = ['redis', 'replacements', 'swaps', 'caches', 'flushes'] as const;

/** Whether the run has any of these features. */
type Has = (...features: readonly Feature[]) => boolean;

export function drawPlan(prng: Prng, options: DrawOptions): RunPlan {
  return options.features?.includes('distant-host') === true
    ? drawDistantHostRun(prng, options.nodeCount)
    : drawFaultyRun(prng, options);
}

function drawFaultyRun(prng: Prng, options: DrawOptions) {
  const { features = [], narrowsBothHalves = false } = options;
  const has: Has = (...wanted) => wanted.some((feature) => features.includes(feature));
  const faults = new FaultClasses(prng.split('classes'));
  const cluster = drawCluster(prng.split('cluster'), options.nodeCount, has);
  const disk = drawDisk(prng.split('disk'), faults, has);
  const network = drawNetwork(prng.split('network'), faults);
  const nemesis = drawNemesis(prng.split('nemesis'), faults, has('narrowing'));
  const ifAny = <Part>(name: string, isPresent: boolean, draw: (own: Prng) => Part) => {
    return isPresent ? draw(prng.split(name)) : undefined;
  };
  const usesRedis = has(...REDIS_FEATURES);
  const usesGateways = has(...GATEWAY_FEATURES);
  const clientCount = usesGateways
    ? Number(prng.split('clients').chance(0.1) && !has('gateway-cache'))
    : Math.max(1, prng.split('clients').int(1, 3) - Number(has('coordination')));
  return {
    features,
    coordination: ifAny('coordination', has('coordination'), (own) => drawCoordination(own, has)),
    redis: ifAny('Redis', usesRedis, (own) => drawRedis(own, has)),
    parts: ifAny('parts', has('parts'), drawParts),
    gateways: ifAny('gateways', usesGateways, (own) => drawGateways(own, faults, has)),
    /** Only `drawDistantHostRun` sets this. */
    distantHost: undefined as DistantHostPlan | undefined,
    slowDisks: ifAny('slow disks', has('slow-disks'), (own) => drawSlowDisks(own, faults)),
    /** The bandwidth in the phase of slow-links.ts, or 0 if there is no such phase. */
    slowBytesPerSecond: faults.draw(
      'large writes on slow links',
      has('slow-links') ? 1 : 0,
      0,
      () => logUniform(prng.split('slow links'), 60_000, 200_000),
    ),
    outages: ifAny('outages', has('outages', 'suspensions'), (own) =>
      drawOutages(own, faults, has),
    ),
    countsDowntime: !has('uncounted-downtime'),
    narrowing: ifAny('narrowing', has('narrowing'), (own) => drawNarrowing(own, narrowsBothHalves)),
    preference: ifAny('preference', has('preference'), drawPreference),
    // Starting a segment takes four syncs, which with real segment sizes is too rare to matter.
    cluster: has('slow-disks') ? { ...cluster, segmentBytes: 262_144 } : cluster,
    disk,
    network,
    nemesis,
    clients: {
      /** The number of clients that only read and write. Other clients take the place of some. */
      count: clientCount,
      /** The mean of the random part of the one-way latency between a client and a node. */
      meanLatencyUs: network.meanLatencyUs,
      /** The probability that a frame breaks its connection, losing everything in flight. */
      breakProbability: faults.draw('broken client connections', 0.5, 0, () => {
        return logUniform(prng.split('client connections'), 0.001, 0.1);
      }),
    },
    /** The length of the safety phase, the first part of a run, in which faults are injected. */
    safetyMs: options.safetyMs,
    /** The names of the fault classes that are enabled, for the report. */
    faults: faults.present as readonly string[],
  };
}

/**
 * The plan of a run with a distant host. That run bounds the time and the bytes of each transfer, so it
 * has no faults. It moves megabytes, so its files have realistic sizes.
 */
function drawDistantHostRun(prng: Prng, wantedCount: number | undefined): RunPlan {
  const own = prng.split('distant host');
  const nodeCount = wantedCount ?? own.pick([1, 2, 2, 3]);
  const calm = withoutFaults(
    drawFaultyRun(prng, { nodeCount, safetyMs: 0, features: ['gateways'] }),
  );
  const distantHost = drawDistantHost(own);
  const pointBytes = distantHost.joinsBySnapshot ? distantHost.storeBytes : 64 * MiB;
  return {
    ...calm,
    features: ['distant-host'],
    distantHost,
    cluster: {
      ...calm.cluster,
      snapshots: { pointBytes, keptBytes: 16 * MiB },
      segmentBytes: MiB,
      tailCacheBytes: 16 * MiB,
      sessionLimit: 1_024,
    },
    clients: { ...calm.clients, count: 0 },
    faults: ['distant host'],
  };
}

/** The narrowest and longest link is the one that the manual promises to work. */
function drawDistantHost(prng: Prng) {
  const bytesPerSecond = prng.pick([250_000, 250_000, prng.int(250_000, 500_000)]);
  return {
    bytesPerSecond,
    roundTripMs: prng.pick([300, prng.int(20, 300)]),
    /** The data that the new node must fetch. */
    storeBytes: prng.int(8, 12) * bytesPerSecond,
    joinsBySnapshot: prng.chance(0.5),
    /** This value needs far longer than a client waits for a silent node. */
    largeBytes: prng.int(4, 7) * bytesPerSecond,
  };
}

/** Removes all faults from a plan. The latencies are then those of one machine. */
export function withoutFaults(plan: RunPlan): RunPlan {
  const never = Object.fromEntries(Object.keys(plan.nemesis).map((name) => [name, Infinity]));
  return {
    ...plan,
    nemesis: { ...plan.nemesis, ...never },
    cluster: {
      ...plan.cluster,
      flexibleQuorum: undefined,
      electionTickTimeout: 30,
      leaderPriorities: Array.from({ length: plan.cluster.nodeCount }, () => 0),
    },
    disk: {
      ...plan.disk,
      syncLatencyUs: 300,
      writeLatencyUs: 30,
      spikeProbability: 0,
      errorProbability: 0,
      syncErrorProbability: 0,
      shortWriteProbability: 0,
      capacityBytes: Infinity,
    },
    network: {
      ...plan.network,
      minLatencyUs: 50,
      meanLatencyUs: 200,
      lossProbability: 0,
      duplicateProbability: 0,
      reorderProbability: 0,
      breakProbability: 0,
      isCutSilent: true,
      bytesPerSecond: Infinity,
      distanceUs: 0,
    },
    clients: { count: 3, meanLatencyUs: 200, breakProbability: 0 },
  };
}

function drawGateways(prng: Prng, faults: FaultClasses, has: Has) {
  const every = (name: string, probability: number): number => {
    return faults.draw(name, probability, Infinity, () => logUniform(prng.split(name), 400, 4_000));
  };
  return {
    count: prng.pick([1, 2, 2, 3]),
    killEveryMs: every('gateway killed', 0.5),
    shutDownEveryMs: every('gateway shut down', 0.3),
    pauseEveryMs: every('gateway paused', 0.3),
    /** How long all nodes are down after the other faults. Most commands fail after 5 s (G31). */
    outageMs: faults.draw('outage under gateways', 0.2, 0, () => prng.int(4_000, 14_000)),
    /**
     * Whether the gateways announce themselves, and so close their connections without a quorum. All
     * nodes are then frozen for long enough, instead of the outage above.
     */
    isAnnounced: has('gateways') && prng.split('announced').chance(0.25),
    /** The share of calls after which a client closes its connection, with or without the reply. */
    leaveShare: faults.draw('Redis clients that leave', 0.5, 0, () => prng.pick([0.02, 0.1])),
    thinkMs: prng.pick([100, 200, 400]),
    /** Whether half of the gateways let their callers share fuller batches (G99). */
    hasCrowds: prng.chance(0.5),
    /** Whether clients use queues, channels and transactions. */
    hasApplications: has('gateways'),
    /** Whether clients call functions that keep variables, and poll with a script. */
    hasFunctions: has('gateway-functions'),
    hasParts: has('parts'),
    /** Whether a command may outgrow its trial. Other Redis clients come with a low limit on work. */
    allowsLongCalls: !has(...REDIS_FEATURES),
    /** The database of those clients. A swap takes every key of database 0 away. */
    db: has('swaps') ? 5 : 0,
    cache: has('gateway-cache') ? drawCache(prng.split('cache')) : undefined,
    /** Whether other clients may set a quota, or store keys that the cache cannot evict. */
    mayBeFull:
      has('coordination', ...REDIS_FEATURES) ||
      (has('gateways', 'gateway-functions') && has('gateway-cache')),
  };
}

function drawCache(prng: Prng) {
  return {
    limit: prng.pick(['quota', 'memory'] as const),
    limitBytes: prng.int(50_000, 70_000),
  };
}

class FaultClasses {
  readonly present: string[] = [];
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** Returns `strength()` if this run enables the fault class, and otherwise `absent`. */
  draw(name: string, probability: number, absent: number, strength: () => number): number {
    const isPresent = this.#prng.split(name).chance(probability);
    if (isPresent) this.present.push(name);
    return isPresent ? strength() : absent;
  }
}

/** Draws from [min, max) so that every order of magnitude is equally likely. */
function logUniform(prng: Prng, min: number, max: number): number {
  return min * (max / min) ** prng.fraction();
}

export function drawClockRate(prng: Prng): number {
  return 1 - MAX_CLOCK_DRIFT + 2 * MAX_CLOCK_DRIFT * prng.fraction();
}

/** How the clients use TTLs, transactions, locks, watches and the quota. */
function drawCoordination(prng: Prng, has: Has) {
  return {
    startMs: prng.pick([0, 0, 700, 1_500]),
    thinkUs: prng.pick([10_000, 30_000, 100_000]),
    maxTtlMs: prng.pick([30, 200, 1_000]),
    /** A swap takes the accounts away with all other native keys. */
    bankShare: has('swaps') ? 0 : prng.pick([0, 0.3, 0.8]),
    quotaShare: prng.pick([0, 0, 0.05]),
    /** The share of changes to invitations, credentials and node ids. */
    accessShare: prng.split('access').pick([0, 0, 0, 0.6]),
    lockTtlMs: prng.pick([200, 500, 1_000]),
    /** `lockUserCount` and `watcherCount` are per client. */
    lockUserCount: prng.pick([0, 1, 2]),
    watcherCount: has('swaps') ? 3 : prng.pick([0, 1, 1]),
    historySizes: {
      changeBytes: prng.pick([2_048, 4_096, 65_536]),
      valueBytes: prng.pick([2_048, 65_536]),
      responseBytes: prng.split('watch responses').pick([16, 256, WATCH_RESPONSE_BYTES]),
    },
    /** The share of transactions with the statements of the Redis gateway. */
    guardedShare: prng.pick([0, 0, 0.3]),
  };
}

function drawRedis(prng: Prng, has: Has) {
  const hasFullCaches = has('caches', 'flushes');
  return {
    startMs: prng.pick([0, 0, 700]),
    /**
     * The users of one client share its connections and sessions. Without users there are no queues,
     * and thus no reserve that would excuse an excess over the quota.
     */
    userCount: prng.pick(has('redis', 'replacements') ? [1, 2, 3] : [0, 0, 1]),
    thinkUs: prng.pick(hasFullCaches ? [10_000, 30_000] : [5_000, 30_000, 100_000]),
    maxTtlMs: prng.pick([10, 50, 500]),
    /** The share of calls that are native writes of the keys of the Redis commands. */
    nativeShare: prng.pick([0, 0.2, 0.5]),
    /** Whether some native writes set a small quota. */
    hasQuota: prng.chance(0.3) || hasFullCaches,
    /** How often a script exceeds its budget, for which the nodes hold their clocks (G13). */
    greedyShare: prng.pick([0, 0, 0.3]),
    /** Whether a client uses further databases as caches, if there is a quota. */
    hasCache: prng.chance(0.6) || hasFullCaches,
    /** Whether each client fills the caches with several callers, whose rounds overlap (G57). */
    hasFullCaches,
    swapsTables: has('swaps'),
    /** The clients flush only their caches, whose replies have no model. */
    hasFlushes: has('flushes'),
    hasFieldTtls: prng.chance(0.5),
    replacerCount: has('replacements', 'swaps') ? prng.int(1, 3) : 0,
  };
}

/** The limits beyond which a Redis command spans several entries (G20), or several turns (G21). */
function drawParts(prng: Prng) {
  return { redisPartBytes: prng.pick([8, 24, 64]), redisSliceEffects: prng.pick([1, 2, 1_000]) };
}

/** How slow the disks become, in the safety phase and in a phase of their own (slow-disks.ts). */
function drawSlowDisks(prng: Prng, faults: FaultClasses) {
  faults.present.push('slow disks on all nodes');
  return {
    /** Each sync takes between `minShare` of this time and all of it. */
    syncMs: logUniform(prng.split('sync'), 300, 3_000),
    minShare: prng.pick([1, 0.8, 0.5]),
    /** The mean time between two changes of one disk's speed in the safety phase. */
    changeEveryMs: prng.pick([300, 1_000, 3_000]),
    /** With `stallAlone`, the other disks become fast again when the leader's stalls. */
    leaderFault: prng.pick(['crash', 'stall', 'stallAlone'] as const),
  };
}

/** The outages of a phase of their own (outages.ts), and the wall clock that is wrong throughout. */
function drawOutages(prng: Prng, faults: FaultClasses, has: Has) {
  const suspendEveryMs = faults.draw('suspension', has('suspensions') ? 1 : 0, Infinity, () => {
    return logUniform(prng.split('suspension'), 500, 10_000);
  });
  faults.present.push('outages');
  return {
    /** The mean time between two suspensions of hosts in the safety phase. */
    suspendEveryMs,
    /** The share of outages that consist of a suspension. */
    suspendedShare: suspendEveryMs < Infinity ? 0.8 : 0,
    /** The share of outages that one node spends frozen, with messages in its sockets. */
    frozenShare: prng.split('frozen').pick([0, 0.6]),
    /** Whether the phase ends with hosts that stop one after another, and return in that order. */
    isStaggered: has('outages') && prng.split('staggered').chance(0.5),
    /** What the phase ends with (deadlines.ts). */
    ending: has('outages')
      ? prng.split('ending').pick(['elections', 'full disk'] as const)
      : undefined,
    /** With `count_downtime = false`, a key may outlive an outage, but still must not expire early. */
    isCounted: !has('uncounted-downtime'),
    roundCount: prng.int(1, 2),
    /** The mean time between two jumps of the wrong clock in the safety phase. */
    jumpEveryMs: prng.pick([300, 2_000]),
    /** Selects the node with the wrong clock, as a fraction of the initial members. */
    wrongShare: prng.fraction(),
  };
}

/** The waits are so short that the leader also returns during the faults of the safety phase. */
function drawPreference(prng: Prng) {
  return {
    timing: { firstWaitMs: prng.pick([300, 600]), maxWaitMs: 9_600, steadyMs: 60_000 },
    /** What happens to the preferred node in a phase of its own (preferred-leader.ts). */
    fault: prng.pick(['stallsAsLeader', 'stallsAsLeader', 'reachesOnlyLeader'] as const),
  };
}

/** Priorities above 0 are distinct if they move the leader, so that one node is the preferred one. */
function drawPriority(prng: Prng, index: number, hasPreference: boolean): number {
  if (!hasPreference) return prng.pick([0, 0, 0, 1, 5]);
  return prng.chance(0.4) ? 0 : prng.int(1, 9) * MAX_NODES + index;
}

function nodeCountsOf(has: Has): readonly number[] {
  if (has('narrowing')) return NARROWING_NODE_COUNTS;
  const counts = has(...GATEWAY_FEATURES) ? GATEWAY_NODE_COUNTS : NODE_COUNTS;
  // A reader confirms its reads with followers.
  return has('readers') ? counts.filter((count) => count > 1) : counts;
}

/** How many times the usual amount of log the clients write. */
function logScaleOf(has: Has): number {
  if (has('caches')) return 16;
  return has('flushes', ...GATEWAY_FEATURES) ? 8 : 1;
}

function drawCluster(prng: Prng, wantedCount: number | undefined, has: Has) {
  const nodeCount = wantedCount ?? prng.split('nodes').pick(nodeCountsOf(has));
  const numbers = Array.from({ length: MAX_NODES }, (_, i) => i);
  return {
    nodeCount,
    flexibleQuorum: drawQuorum(prng.split('quorum'), nodeCount),
    electionTickTimeout: prng.pick([20, 30, 30, 30, 40]),
    tickMs: 10,
    /** The speed of each node's clock relative to true time. */
    clockRates: numbers.map((i) => drawClockRate(prng.split(`clock ${i}`))),
    leaderPriorities: numbers.map((i) =>
      drawPriority(prng.split(`priority ${i}`), i, has('preference')),
    ),
    segmentBytes: prng.pick([4_096, 8_192, 16_384, 65_536]),
    tailCacheBytes: prng.pick([1_024, 16_384, 1_048_576]),
    sessionLimit: prng.pick([4, 8, 64, 1_024]),
    oneShotLimit: prng.pick([4, 16, 1_024]),
    snapshots: drawSnapshots(prng.split('snapshots'), logScaleOf(has)),
  };
}

/**
 * A run logs about 10 KB of entries, so these distances between snapshots, in logged bytes, give
 * many snapshots, a few, or none. A run that logs far more needs a `scale`, or each snapshot would be
 * replaced before a node can fetch it.
 */
function drawSnapshots(prng: Prng, scale: number): SnapshotDistances {
  const pointBytes = scale * prng.pick([512, 512, 1_024, 1_024, 2_048, 4_096, 16_384]);
  return { pointBytes, keptBytes: pointBytes / prng.pick([1, 2, 8]) };
}

/** Returns undefined for majority quorums. */
function drawQuorum(prng: Prng, nodeCount: number): FlexibleQuorum | undefined {
  if (nodeCount < 3 || !prng.chance(0.25)) return undefined;
  const writeQuorumSize = prng.int(2, nodeCount - 1);
  const readQuorumSize = prng.int(nodeCount - writeQuorumSize + 1, nodeCount);
  return { readQuorumSize: Math.max(2, readQuorumSize), writeQuorumSize };
}

function drawDisk(prng: Prng, faults: FaultClasses, has: Has) {
  const rate = (name: string, probability: number, min: number, max: number): number => {
    return faults.draw(name, probability, 0, () => logUniform(prng.split(name), min, max));
  };
  const syncLatencyUs = logUniform(prng.split('latency'), 100, 5_000);
  return {
    /** Means of exponential distributions. Writes and fdatasyncs are drawn independently. */
    writeLatencyUs: syncLatencyUs / 10,
    syncLatencyUs,
    /**
     * The probability that a flush calls fdatasync synchronously, as on a fast disk (R8). Such a sync
     * takes no virtual time, so it cannot be slow.
     */
    quickSyncProbability: has('slow-disks') ? 0 : prng.split('quick').pick([0, 0, 0, 0.5, 1]),
    spikeProbability: rate('slow disk', 0.3, 0.001, 0.02),
    spikeUs: logUniform(prng.split('spike'), 20_000, 800_000),
    /** The probability that any one call fails with EIO. */
    errorProbability: rate('disk errors', 0.3, 0.000_05, 0.001),
    /**
     * If true, every call after an EIO from `errorProbability` fails until the process restarts.
     */
    isErrorForEver: prng.split('for ever').chance(0.3),
    /**
     * The probability that an fdatasync fails and marks its pages clean, so no later sync writes
     * them.
     */
    syncErrorProbability: rate('sync errors', 0.3, 0.001, 0.02),
    /** The probability that a write stores only a prefix and then fails with ENOSPC. */
    shortWriteProbability: rate('short writes', 0.3, 0.000_1, 0.002),
    /** Writes beyond this capacity fail with ENOSPC. */
    capacityBytes: faults.draw('full disk', 0.3, Infinity, () => {
      return logUniform(prng.split('capacity'), 60_000, 1_500_000);
    }),
    crash: drawCrash(prng.split('crash')),
    /** The probability that a power cut undoes an unsynced create, rename or remove. */
    entryLossProbability: prng.split('entries').pick([0, 0.2, 0.5, 1]),
  };
}

/** Draws the relative weights of what a power cut does to each unsynced sector. */
function drawCrash(prng: Prng) {
  const weight = (): number => (prng.chance(0.4) ? 0 : prng.fraction());
  return {
    keep: 0.1 + weight(),
    drop: weight(),
    /** A torn sector has old bytes at its start or its end, and new bytes in the rest. */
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
    /** One-way latency is this minimum plus an exponential delay with mean `meanLatencyUs`. */
    minLatencyUs: meanLatencyUs / 5,
    meanLatencyUs,
    /** The additional one-way latency between two sites. Node n is at site n modulo `siteCount`. */
    distanceUs: faults.draw('long links', 0.1, 0, () => {
      return logUniform(prng.split('distance'), 40_000, 160_000);
    }),
    siteCount: prng.split('sites').pick([2, 3, MAX_NODES]),
    /** The bandwidth of one direction of a link. */
    bytesPerSecond: faults.draw('narrow links', 0.3, Infinity, () => {
      return logUniform(prng.split('bandwidth'), 1_000_000, 100_000_000);
    }),
    /** The probability that a frame is silently dropped. */
    lossProbability: rate('message loss', 0.3, 0.001, 0.1),
    duplicateProbability: rate('duplication', 0.3, 0.001, 0.1),
    /** The probability that a frame is delayed and may be overtaken, as across two connections. */
    reorderProbability: rate('reordering', 0.3, 0.001, 0.1),
    reorderUs: logUniform(prng.split('reorder'), 1_000, 1_000_000),
    /** The probability that a frame breaks its connection, losing everything in flight. */
    breakProbability: rate('broken connections', 0.3, 0.000_1, 0.005),
    /** If true, a cut link silently drops frames. Otherwise its connection closes. */
    isCutSilent: prng.split('silent').chance(0.5),
  };
}

/**
 * Draws how often each fault occurs and how long it lasts, as means of exponential distributions.
 */
function drawNemesis(prng: Prng, faults: FaultClasses, narrows: boolean) {
  // Narrowing changes the members too, and other classes of faults need to know that.
  const rarelyMs = narrows ? 1_000_000 : Infinity;
  const changeEveryMs = faults.draw('changes of the members', 0.35, rarelyMs, () => {
    return logUniform(prng.split('changes of the members'), 50, 1_500);
  });
  const every = (name: string, probability: number, min: number, max: number): number => {
    return faults.draw(name, probability, Infinity, () => logUniform(prng.split(name), min, max));
  };
  return {
    killEveryMs: every('kill', 0.5, 200, 3_000),
    powerCutEveryMs: every('power cut', 0.5, 300, 3_000),
    /** A blackout is a power cut of all nodes at once. */
    blackoutEveryMs: every('blackout', 0.3, 1_000, 5_000),
    pauseEveryMs: every('pause', 0.4, 300, 3_000),
    partitionEveryMs: every('partition', 0.5, 300, 3_000),
    clogEveryMs: every('clog', 0.3, 200, 2_000),
    /** A flapping link goes down and up several times. */
    flapEveryMs: every('flapping', 0.3, 500, 3_000),
    /** A lossy link drops 30 % of its frames. */
    lossyEveryMs: every('lossy link', 0.2, 500, 3_000),
    /** All traffic between a slow node and its peers takes an extra half second. */
    slowEveryMs: every('slow node', 0.2, 500, 3_000),
    /**
     * Corrupts the data of a node that is down, but never of so many that a quorum is lost.
     * Corrupting the snapshot of a running node is attempted 20 times as often.
     */
    damageEveryMs: every('damage at rest', 0.3, 1_000, 5_000),
    /** Nodes join, are removed or replaced, and lose their disks permanently. */
    changeEveryMs,
    /**
     * An operator edits the quorum sizes of all nodes, restarts one, and then reverts the edit.
     * This is disabled in runs with membership changes, where the nodes' configuration files are
     * out of date anyway.
     */
    editEveryMs: changeEveryMs < Infinity ? Infinity : every('edited quorums', 0.3, 200, 3_000),
    /** An operator asks the leader to transfer its leadership (E8). */
    handOverEveryMs: every('hand-over', 0.4, 50, 1_500),
    downMs: logUniform(prng.split('down'), 20, 1_500),
    pauseMs: logUniform(prng.split('pause'), 50, 3_000),
    partitionMs: logUniform(prng.split('partition'), 100, 3_000),
  };
}
