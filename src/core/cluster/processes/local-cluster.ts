/**
 * Implements `ManagedCluster` for a cluster directory with nodes on this machine. The cluster may
 * have more nodes on other hosts.
 */

import { existsSync } from 'node:fs';

import type { ManagedCluster, NodeAnswer, NodeDetails } from '../../admin/nodes/managed-cluster.ts';
import { encodeLinksFile, readLinksFile, type LinksFile } from '../../config/links-file.ts';
import { formatEndpoint } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import { machine } from '../../base/platform/machine.ts';
import { acceptsConnections } from '../../base/platform/node/socket-probe.ts';
import { withCliLock } from '../directory/cli-lock.ts';
import { reading, writeFileAtomically } from '../directory/cluster-files.ts';
import { connectToCluster } from '../directory/connect-to-cluster.ts';
import { nodeConfigOf } from '../directory/file-cache.ts';
import { findCluster, type FindClusterOptions } from '../directory/find-cluster.ts';
import type { Cluster, ClusterLocation } from '../directory/cluster-handle.ts';
import { knownMembership, networkOf } from '../directory/cluster-network.ts';
import { portTakerOf } from '../directory/node-ports.ts';
import { membersByFiles } from '../directory/stored-membership.ts';
import { unreadableData } from '../directory/unreadable-data.ts';
import { checkNodeFiles } from '../directory/validate-cluster.ts';
import { inspectNode, type NodeProcess } from './node-process.ts';
import { findFailure } from './node-failure.ts';

export type LocalCluster = Cluster & ManagedCluster;

/** Throws as `findCluster` does. */
export function openCluster(options: FindClusterOptions): LocalCluster {
  return manage(findCluster(options));
}

export function manage(cluster: Cluster): LocalCluster {
  const { fileSystem, layout } = cluster;
  const path = layout.linksFile;
  const readLinks = (): LinksFile => reading(path, () => readLinksFile({ fileSystem, path }));
  /** Inspecting can be slow, so the details of a node use the result that gave its state. */
  const inspected = new Map<number, NodeProcess>();
  return {
    ...cluster,
    get pids() {
      return cluster.pids;
    },
    network: networkOf(cluster),
    connect: () => connectToCluster(cluster),
    async stateOf(pid) {
      const process = await inspectNode(cluster, pid).catch((error: unknown): NodeProcess => {
        // One failed disk must not hide the other nodes. `isServedUnseen` tells whether this one runs.
        if (unreadableData(cluster, pid) === undefined) throw error;
        return { kind: 'down' };
      });
      inspected.set(pid, process);
      return process.kind;
    },
    isListening: (pid) => fileSystem.status(layout.socketPath(pid)) !== undefined,
    async isServedUnseen(pid) {
      const process = inspected.get(pid);
      if (process === undefined || osPidOf(process) !== undefined) return false;
      return await isSocketServed(cluster, pid);
    },
    isStarved: (pid) => fileSystem.status(layout.starvedFile(pid)) !== undefined,
    isRunnable(pid) {
      const process = inspected.get(pid);
      return process?.kind === 'running' ? machine.isRunnable(process.osPid) : undefined;
    },
    configuredZoneOf: async (pid) => (await validConfigOf(cluster, pid))?.zone,
    configuredAddressOf: async (pid) => {
      const network = (await validConfigOf(cluster, pid))?.network;
      return network && formatEndpoint(network.advertise);
    },
    detailsOf: (answer) => detailsOf(cluster, answer, inspected.get(answer.pid)),
    ...localStateOf(cluster),
    storedMembership: async () => knownMembership(cluster) ?? (await membersByFiles(cluster)),
    readLinks,
    // The lock keeps one command from undoing what another has just written (S8).
    updateLinks: (change, onStep) =>
      withCliLock(cluster, { onStep }, () => {
        writeFileAtomically(fileSystem, path, encodeLinksFile(change(readLinks())));
      }),
  };
}

/** Collects what the features tell `status` about this directory. */
export function localStateOf(location: ClusterLocation) {
  return location.features
    .map(({ localState }) => localState?.(location))
    .reduce((all, state) => ({ ...all, ...state }), {});
}

function osPidOf(process: NodeProcess): number | undefined {
  return process.kind === 'down' ? undefined : process.osPid;
}

async function isSocketServed({ layout }: Cluster, pid: number): Promise<boolean> {
  try {
    return await acceptsConnections(layout.socketPath(pid));
  } catch (error) {
    // The directory has no place for its sockets until its nodes have been started.
    if (!(error instanceof OmnikvError)) throw error;
    return false;
  }
}

async function validConfigOf(cluster: Cluster, pid: number) {
  try {
    return await nodeConfigOf(cluster, pid);
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}

/** The status must not fail because of a file that only refines its advice. */
function readableTakerOf(cluster: Cluster, pid: number): number | undefined {
  try {
    return portTakerOf(cluster, pid);
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}

async function detailsOf(
  cluster: Cluster,
  { pid, process: { kind }, status, problem }: NodeAnswer,
  process: NodeProcess = { kind: 'down' },
): Promise<NodeDetails> {
  const { fileSystem, layout } = cluster;
  // A node that serves its socket is running, even if its process and its data cannot be seen from here.
  const isUnseen = kind === 'running' && osPidOf(process) === undefined;
  const runFile = 'runFile' in process ? process.runFile : undefined;
  const config = await compareConfig(cluster, pid, status?.configDigest ?? runFile?.configDigest);
  const data = layout.nodeDataDirectory(pid);
  const unreadable = unreadableData(cluster, pid);
  const mode = unreadable ? 0 : (fileSystem.status(data)?.mode ?? 0);
  // A node rejects such a directory on every file system where `chmod` would help (D1).
  const isWritableByOthers = (mode & 0o022) !== 0;
  return {
    osPid: osPidOf(process),
    startedAt: runFile?.startedAt,
    version: status?.version ?? runFile?.version,
    problem:
      (process.kind === 'stale' && !isUnseen ? process.problem : problem) ??
      config.problem ??
      unreadable?.message,
    failure: process.kind === 'down' && !isUnseen ? await findFailure(cluster, pid) : undefined,
    isConfigChanged: config.isChanged,
    isConfigInvalid: config.problem !== undefined,
    replacedBy: readableTakerOf(cluster, pid),
    hasData:
      isUnseen || unreadable !== undefined || fileSystem.status(`${data}/IDENTITY`) !== undefined,
    isDataOpenToAll: process.kind === 'running' && isWritableByOthers,
  };
}

async function compareConfig(
  cluster: Cluster,
  pid: number,
  runningDigest: string | undefined,
): Promise<{ readonly isChanged: boolean; readonly problem?: string | undefined }> {
  const isRunning = runningDigest !== undefined && runningDigest !== '';
  try {
    const { digest } = await nodeConfigOf(cluster, pid);
    if (!isRunning || digest === runningDigest) return { isChanged: false };
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    // A node that is being removed has lost its file, which is no mistake.
    const hasFile = existsSync(cluster.layout.nodeConfigFile(pid));
    if (!isRunning) return { isChanged: false, problem: hasFile ? error.message : undefined };
  }
  // Status must not recommend a restart that would be rejected.
  const report = (await checkNodeFiles(cluster)).find((file) => file.pid === pid);
  return { isChanged: true, problem: report?.error?.message };
}
