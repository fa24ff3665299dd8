/**
 * Starts a cluster in a temporary directory, and returns it once a leader is serving.
 *
 * The reaper, a process that removes the cluster if the test process dies, is spawned before the
 * cluster is created, so that no failure leaves anything behind.
 */

import { randomBytes } from 'node:crypto';

import {
  discardCluster,
  findCluster,
  initCluster,
  placementToWrite,
  startNodes,
  type Cluster,
  type Placement,
} from '../../core/cluster/index.ts';
import { startGateway } from '../../features/redis/cluster/gateway-process.ts';
import { MAX_INIT_NODES } from '../../core/base/limits.ts';
import { ALLOWED_ZONE, isZoneName } from '../../core/base/zones.ts';
import { withTestSuggestions, refuse } from './advice.ts';
import { RunningTestCluster } from './running-test-cluster.ts';
import { spawnReaper, type Reaper } from './spawn-reaper.ts';
import type { TestCluster } from './test-cluster.ts';
import { makeTestDirectory, TEST_SEGMENT_BYTES } from './test-directory.ts';
import { CLUSTER_FEATURES } from '../../features/cluster.ts';

/** The options of `startCluster`. */
export interface StartClusterOptions {
  /** The number of nodes, from 1 to 9. Default: 3, or one for each entry of `zones`. */
  readonly nodes?: number;
  /**
   * The zone of each node, such as `['a', 'a', 'b', 'b', 'c']`. A fault can then name a whole zone:
   * `crash('zone:a')` or `cut('zone:a-others')`.
   */
  readonly zones?: readonly string[];
  /** One of `zones`, whose nodes get a higher priority, so that the leadership returns to them. */
  readonly leaderZone?: string;
  /**
   * Records the gets, writes and transactions of the handles from `connect`, so that `verify` can
   * check linearizability. Scans, watches, locks and local reads are not recorded.
   * No other client may write keys, because an unrecorded write looks like a violation.
   */
  readonly record?: boolean;
  /**
   * Syncs every write to disk, as a production cluster does. Default: false, which is faster. A
   * killed node loses nothing either way; only a power failure would show the difference.
   */
  readonly isDurable?: boolean;
  /** Also starts a Redis gateway, whose address is the cluster's `redisUrl`. */
  readonly redis?: boolean;
}

/**
 * Starts a real cluster for a test. Close it, or declare it with `await using`.
 *
 * Each cluster has its own directory and sockets, so any number can run in parallel. If the test
 * process exits without closing the cluster, even by SIGKILL, the nodes are killed and the
 * directory is removed.
 */
export function startCluster(
  options: StartClusterOptions & { readonly redis: true },
): Promise<TestCluster & { readonly redisUrl: string }>;
export function startCluster(options?: StartClusterOptions): Promise<TestCluster>;
export async function startCluster(options: StartClusterOptions = {}): Promise<TestCluster> {
  const {
    nodes = options.zones?.length ?? 3,
    record = false,
    isDurable = false,
    redis = false,
  } = options;
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > MAX_INIT_NODES) {
    const message = `a cluster has 1 to ${MAX_INIT_NODES} nodes, not ${String(nodes)}`;
    refuse(message, 'startCluster({ nodes: 3 })');
  }
  if (redis && record) {
    const message = 'record and redis exclude each other: Redis commands are not recorded';
    refuse(message, 'startCluster({ redis: true })');
  }
  const placements = placementsOf(options, nodes);
  const directory = makeTestDirectory();
  let reaper: Reaper | undefined;
  try {
    reaper = await spawnReaper(directory);
    await initCluster({
      features: CLUSTER_FEATURES,
      directory,
      nodeCount: nodes,
      mode: 'new',
      placements,
      storage: { segmentBytes: TEST_SEGMENT_BYTES, sync: isDurable ? 'always' : 'never' },
    });
    const cluster = findCluster({ features: CLUSTER_FEATURES, directory });
    await startNodes(cluster, { pids: cluster.pids });
    const redisUrl = redis ? await startRedis(cluster) : undefined;
    return new RunningTestCluster({ cluster, reaper, isRecorded: record, redisUrl });
  } catch (error) {
    await discardCluster(directory, CLUSTER_FEATURES);
    await reaper?.dismiss();
    throw withTestSuggestions(error, undefined);
  }
}

function placementsOf({ zones, leaderZone }: StartClusterOptions, nodes: number): Placement[] {
  const example = "startCluster({ zones: ['a', 'b', 'c'], leaderZone: 'a' })";
  if (zones !== undefined && (!Array.isArray(zones) || zones.length !== nodes)) {
    refuse(`zones must be a list with one entry for each of the ${nodes} nodes`, example);
  }
  const names: readonly string[] = zones ?? [];
  if (!names.every(isZoneName)) refuse(`each zone must be ${ALLOWED_ZONE}`, example);
  if (leaderZone !== undefined && !names.includes(leaderZone)) {
    refuse('leaderZone must be one of zones', example);
  }
  return names.map((zone) => placementToWrite({ zone, leaderZone }));
}

/**
 * Returns a TCP URL, which every client accepts. Several reject `unix://`, and ioredis does not
 * decode the escapes in its path.
 */
async function startRedis(cluster: Cluster): Promise<string> {
  const password = randomBytes(16).toString('hex');
  const { port } = await startGateway(cluster, { settings: { port: 0, password } });
  return `redis://default:${password}@127.0.0.1:${port!}`;
}
