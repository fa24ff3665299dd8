/**
 * Creates a new cluster whose nodes all start with the state of a backup or of one old node.
 *
 * The new cluster has its own id, so that nodes of the old cluster cannot talk to it. The version
 * of a key is a log index, and a version that a client has seen must never be given to another
 * value. The new log therefore begins above the old one, and, if the wall clock is plausible, above
 * every earlier restore of the same backup (D39).
 */

import type { Cluster, ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import { initCluster, type InitReport } from '../../../core/cluster/init-cluster.ts';
import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { withPortOffset, type NetworkConfig } from '../../../core/config/network-config.ts';
import type { StoredUser } from '../../../core/store/kv/model/access.ts';
import { BASE_LEVEL, REDIS_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { leavesOnlyArchive, type Predecessor } from '../../../core/store/kv/predecessors.ts';
import { isGatewayConfigured } from '../../redis/cluster/gateway-record.ts';
import { membershipOf } from '../../../core/base/membership.ts';
import { ZERO_BALLOT } from '../../../core/log/omnipaxos/model/ballot.ts';
import { hostTimeReader } from '../../../core/base/platform/host-time.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { silentLogger } from '../../../core/base/platform/node/file-logger.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import { ClockFile } from '../../../core/node/replica/time/clock-file.ts';
import { bytesCodec, PersistentStorage } from '../../../core/log/storage/index.ts';
import {
  checkKeptAuthority,
  type KeptAuthority,
  type KeptAuthorityOptions,
} from './kept-authority.ts';
import {
  distinct,
  findArchivePredecessors,
  findPredecessors,
  findRetiringDoubts,
  requireReplacement,
  type ReplacementOptions,
  type RetiringDoubts,
} from './replaced-clusters.ts';
import { packedParts } from './pack-rows.ts';
import { startOfLog, writeFirstSnapshot } from './restored-log.ts';
import { RestoredState } from './restored-state.ts';
import type { StateSource } from './state-source.ts';
import { withAuthority } from '../../hosts/cluster/feature.ts';
import { WITH_GATEWAY } from '../../redis/cluster/feature.ts';

export interface RestoreOptions extends ReplacementOptions, KeptAuthorityOptions {
  readonly features: readonly ClusterFeature[];
  readonly source: StateSource;
  readonly nodeCount: number;
  /** The addresses of node 1, as for `initCluster`. Default: no port is open. */
  readonly network?: NetworkConfig | undefined;
  /** Lets `start` run a Redis gateway. */
  readonly hasRedis?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The wall clock. Default: `Date.now()`. */
  readonly nowMs?: number;
  /** Each key keeps the remaining time that it had in the source, however old that is. */
  readonly keepsDeadlines?: boolean;
  /**
   * The Redis users of the new cluster. Default: none. They must come from the latest state that is
   * known, which may be later than `source`, so that no revoked user returns (D40).
   */
  readonly users?: readonly StoredUser[] | undefined;
}

export interface RestoreReport extends InitReport, RetiringDoubts {
  /** False if the clock is implausible: another restore of this source may reuse versions. */
  readonly hasUniqueVersions: boolean;
  /** The old cluster may have had Redis clients, and the new one has no gateway. */
  readonly lacksGateway: boolean;
  /** The clusters whose nodes retire when they meet the new one. */
  readonly predecessors: readonly Predecessor[];
  /** Whether the new cluster may continue the archive of an earlier one. */
  readonly inheritsArchive: boolean;
  /** The old members had addresses, and the new nodes advertise none of them, so the two never meet. */
  readonly isOutOfReach: boolean;
  /** How the kept authority compares with that of the source. */
  readonly authorityMatch: KeptAuthority['match'];
  /** The name of an open rotation's next authority, whose clients can follow too. */
  readonly droppedNext: string | undefined;
  /** The feature level of the source. */
  readonly sourceLevel: number;
  readonly state: Readonly<Omit<RestoredState, 'convert' | 'addedParts'>>;
}

/** Throws the errors of `initCluster`, OMNIKV_CORRUPT_DATA or OMNIKV_INTERRUPTED. */
export async function restoreCluster(options: RestoreOptions): Promise<RestoreReport> {
  const { source, directory, nodeCount, mode, nowMs = Date.now() } = options;
  const { snapshotIdx, hasUniqueVersions } = startOfLog(source.snapshotIdx, nowMs);
  const { keepsDeadlines = false, users } = options;
  let state!: RestoredState;
  const [head] = source.parts();
  const level = (head?.kind === 'head' ? head.coordination?.level : undefined) ?? BASE_LEVEL;
  const kept = checkKeptAuthority(options);
  const stored = distinct([
    ...findPredecessors(options, nowMs, snapshotIdx),
    ...(await findArchivePredecessors(options, nowMs)),
  ]);
  const predecessors = stored.filter((each) => !leavesOnlyArchive(each));
  if (options.grants !== undefined) requireReplacement(source, predecessors);
  let lacksGateway = level >= REDIS_LEVEL && options.hasRedis !== true;
  const report = await initCluster({
    directory,
    features: options.features,
    nodeCount,
    network: options.network,
    additions: [
      ...(options.authority === undefined ? [] : [withAuthority(options.authority)]),
      ...(options.hasRedis === true ? [WITH_GATEWAY] : []),
    ],
    mode,
    fill: async (cluster) => {
      const { clusterId } = cluster;
      lacksGateway &&= !isGatewayConfigured(cluster);
      for (const pid of cluster.pids) {
        state = new RestoredState({
          clusterId,
          wallMs: nowMs,
          keepsDeadlines,
          users,
          grants: options.grants,
          predecessors: stored,
          authority: kept.state,
        });
        await fillNode(cluster, pid, { snapshotIdx, state }, options);
      }
    },
  });
  const succession = {
    predecessors,
    inheritsArchive: stored.length > 0,
    ...findRetiringDoubts(options, predecessors),
    isOutOfReach: isOutOfReach(state, options),
    sourceLevel: level,
    authorityMatch: kept.match,
    droppedNext: kept.state?.droppedNext?.name,
  };
  return { ...report, hasUniqueVersions, lacksGateway, ...succession, state };
}

function isOutOfReach(
  { oldAccess }: RestoredState,
  { network, nodeCount }: RestoreOptions,
): boolean {
  const old = oldAccess.nodes.flatMap(({ address }) => address ?? []);
  const own = Array.from({ length: nodeCount }, (_, offset) => {
    return network && formatEndpoint(withPortOffset(network, offset).advertise);
  });
  return old.length > 0 && !old.some((address) => own.includes(address));
}

async function fillNode(
  cluster: Cluster,
  pid: number,
  { snapshotIdx, state }: { readonly snapshotIdx: number; readonly state: RestoredState },
  { source, signal, keepsDeadlines }: RestoreOptions,
): Promise<void> {
  const { clusterId, layout } = cluster;
  const storage = await PersistentStorage.open<Uint8Array>({
    path: layout.nodeDataDirectory(pid),
    codec: bytesCodec,
    identity: { clusterId, pid },
    ports: {
      fileSystem: nodeFileSystem,
      guard: machine.guard,
      random: nodeRandom,
      scheduler: nodeScheduler,
      largeFiles: machine.largeFiles,
    },
  });
  try {
    const peers = cluster.pids.filter((other) => other !== pid);
    storage.holdToMembership(pid, membershipOf({ configurationId: 1, pid, peers }));
    await writeFirstSnapshot(storage, { snapshotIdx, state, parts: packedParts(source), signal });
    if (keepsDeadlines === true || state.expiringKeyCount + state.fields.expiringCount === 0)
      return;
    // The deadlines have aged up to now. With this stamp they go on ageing until the start (V12).
    new ClockFile(nodeFileSystem, layout.nodeDataDirectory(pid), silentLogger).saveNow({
      reading: { ballot: ZERO_BALLOT, logMs: state.ageing.logMs },
      cover: { decidedIdx: snapshotIdx, lastEntry: undefined },
      host: hostTimeReader()(),
    });
  } finally {
    await storage.close();
  }
}
