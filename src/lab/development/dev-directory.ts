/**
 * The directory of `omnikv dev`: a temporary one, or one that keeps its data between runs.
 *
 * `dev` opens a port without a password, and kills every node when it exits. It therefore uses an
 * existing cluster only if a marker file shows that `dev` created it, and if none of its processes runs.
 */

import { existsSync } from 'node:fs';
import * as z from 'zod/mini';

import { advice, omnikv, stopNodes as stopAdvice } from '../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../core/base/errors.ts';
import { parseJson } from '../../core/base/json.ts';
import { DEFAULT_START_TIMEOUT_MS, DEV_KEEP_FOR_UNDO_BYTES } from '../../core/base/limits.ts';
import type { ClusterLayout } from '../../core/config/cluster-layout.ts';
import { PROCESS } from '../../core/config/run-file.ts';
import { machine } from '../../core/base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../core/base/platform/node/node-file-system.ts';
import { requireOwner } from '../../core/base/platform/node/ownership.ts';
import type { HeldGuard } from '../../core/base/platform/ports/index.ts';
import type { ProcessIdentity } from '../../core/base/platform/ports/processes.ts';
import {
  ensureDirectory,
  readIfThere,
  writeFileAtomically,
} from '../../core/cluster/directory/cluster-files.ts';
import { holdsCluster, placeAt } from '../../core/cluster/directory/find-cluster.ts';
import { discardCluster } from '../../core/cluster/discard-cluster.ts';
import { findCluster, stopNodes, type Cluster } from '../../core/cluster/index.ts';
import { findGateway } from '../../features/redis/cluster/gateway-record.ts';
import { findRemains, initCluster } from '../../core/cluster/init-cluster.ts';
import { inspectNodes, waitUntilGone } from '../../core/cluster/processes/node-process.ts';
import { spawnReaper, type Reaper } from '../testing/spawn-reaper.ts';
import { makeTestDirectory, TEST_SEGMENT_BYTES } from '../testing/test-directory.ts';
import { CLUSTER_FEATURES } from '../../features/cluster.ts';

/** The smallest cluster that survives the loss of a node. */
export const CHAOS_NODES = 3;

export interface DirectoryOptions {
  /** The absolute path of a directory that keeps the data. Default: a temporary one. */
  readonly directory: string | undefined;
  /** Default: the nodes that the directory has, or else `minNodeCount`. */
  readonly nodeCount: number | undefined;
  readonly minNodeCount: number;
  /** Called if `directory` had no cluster, and now has an empty one. */
  readonly onCreated: (directory: string) => void;
}

type Use = (cluster: Cluster) => Promise<void>;

const MARKER = z.object({
  clusterId: z.string(),
  /** The reaper of the last run, and the identity of the directory that it watched. */
  reaper: z.optional(PROCESS),
  place: z.optional(z.string()),
});

/** Calls `use` with a stopped cluster. No node outlives the call, even if this process is killed. */
export async function withDirectory(options: DirectoryOptions, use: Use): Promise<void> {
  const { directory, nodeCount = options.minNodeCount } = options;
  if (directory === undefined) {
    await withTemporary(nodeCount, use);
    return;
  }
  const place = placeAt(directory, CLUSTER_FEATURES);
  const { layout } = place;
  const guard = await lock(layout);
  try {
    if (findRemains(place).length === 0 && !existsSync(layout.foundingFile)) {
      const fill = (cluster: Cluster) => Promise.resolve(cluster).then(writeMarker);
      await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount, mode: 'new', fill });
      options.onCreated(directory);
    }
    const cluster = await reopen(layout);
    requireSize(cluster, options);
    await withKept(cluster, use);
  } finally {
    await guard.release();
  }
}

async function withTemporary(nodeCount: number, use: Use): Promise<void> {
  const directory = makeTestDirectory();
  let reaper: Reaper | undefined;
  try {
    reaper = await spawnReaper(directory);
    const storage = {
      segmentBytes: TEST_SEGMENT_BYTES,
      sync: 'never',
      keepForUndoBytes: DEV_KEEP_FOR_UNDO_BYTES,
    } as const;
    await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount, mode: 'new', storage });
    await use(findCluster({ features: CLUSTER_FEATURES, directory }));
  } finally {
    await discardCluster(directory, CLUSTER_FEATURES);
    await reaper?.dismiss();
  }
}

async function withKept(cluster: Cluster, use: Use): Promise<void> {
  const { directory } = cluster.layout;
  const reaper = await spawnReaper(directory, cluster.clusterId);
  try {
    writeMarker(cluster, machine.processes.spawned(reaper.osPid));
    await use(cluster);
  } finally {
    if (holdsCluster(directory, cluster.clusterId)) {
      await stopNodes(cluster, { pids: cluster.pids });
      await discardCluster(directory, CLUSTER_FEATURES, 'keep');
    }
    await reaper.dismiss();
  }
}

/** Excludes a second `dev`, whose clean-up would kill the nodes of the first. This writes no file there. */
async function lock(layout: ClusterLayout): Promise<HeldGuard> {
  const { directory } = layout;
  if (!existsSync(directory)) ensureDirectory(fileSystem, directory);
  try {
    return await machine.guard.acquire(fileSystem.status(directory)!.identity);
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
    throw new OmnikvError('OMNIKV_CLUSTER_RUNNING', `another omnikv process uses ${directory}`, {
      suggestions: ['Stop that one, or give each its own --dir.'],
    });
  }
}

async function reopen(layout: ClusterLayout): Promise<Cluster> {
  const { directory } = layout;
  const marker = MARKER.safeParse(readIfThere(fileSystem, markerFileOf(layout), parseJson)).data;
  if (marker === undefined || !holdsCluster(directory, marker.clusterId)) {
    const message = `${directory} holds files of a cluster that dev did not create; nothing was changed`;
    throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, {
      suggestions: [omnikv`dev --dir NEW_DIRECTORY`],
    });
  }
  const cluster = findCluster({ features: CLUSTER_FEATURES, directory });
  requireOwner(layout, cluster.pids);
  // If the last run has just been killed, its reaper would mistake the new processes for the old ones.
  const { reaper, place } = marker;
  const isTidy =
    reaper === undefined ||
    place !== layout.identity ||
    (await waitUntilGone(reaper, DEFAULT_START_TIMEOUT_MS));
  const isDown = (await inspectNodes(cluster)).every(({ process }) => process.kind === 'down');
  if (isTidy && isDown && (await findGateway(cluster)) === undefined) return cluster;
  throw new OmnikvError(
    'OMNIKV_CLUSTER_RUNNING',
    `the cluster in ${directory} is already running`,
    {
      suggestions: [stopAdvice()],
    },
  );
}

function requireSize(
  { layout, pids }: Cluster,
  { nodeCount, minNodeCount }: DirectoryOptions,
): void {
  const wanted = nodeCount ?? Math.max(pids.length, minNodeCount);
  if (wanted === pids.length) return;
  const message = `${layout.directory} holds a ${pids.length}-node cluster, but this run needs a ${wanted}-node cluster`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      advice`Use another directory: ${omnikv`dev --nodes ${wanted} --dir NEW_DIRECTORY`}`,
    ],
  });
}

function writeMarker({ layout, clusterId }: Cluster, reaper?: ProcessIdentity): void {
  const text = `${JSON.stringify({ clusterId, reaper, place: layout.identity })}\n`;
  writeFileAtomically(fileSystem, markerFileOf(layout), text);
}

function markerFileOf(layout: ClusterLayout): string {
  return `${layout.clusterFile}.dev`;
}
