/**
 * Asks the leader for a new snapshot that contains every acknowledged write, and opens its file. If
 * the leader is on another host, the file is first downloaded to a temporary one.
 *
 * An existing snapshot may lack recent writes. The open file stays readable even if the node
 * deletes or replaces it. The caller verifies the content.
 */

import { addressBookOf } from '../../../core/cluster/directory/cluster-addresses.ts';
import { connectToCluster } from '../../../core/cluster/directory/connect-to-cluster.ts';
import { isRemote } from '../../../core/cluster/directory/find-cluster.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import type { CallOptions, Client } from '../../../core/client/index.ts';
import { errorIdOf, hasCode, OmnikvError } from '../../../core/base/errors.ts';
import { snapshotFile } from '../../../core/log/storage/index.ts';
import { ioError } from '../../../core/log/storage/format/storage-errors.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { MEMORY_SNAPSHOT_IDX } from '../../../core/store/wire/snapshot-codec.ts';
import { downloadSnapshot } from './download-snapshot.ts';
import {
  awaitBlockedElection,
  downloadWithoutLeader,
  lacksLeader,
  type StateOptions,
} from './leaderless-state.ts';
import type { OpenBackup } from './open-backup.ts';
import { readOpenSnapshot } from './read-snapshot.ts';

/** A busy node may replace a snapshot before it is opened, and a host may fail during a download. */
const MAX_ATTEMPTS = 5;

export async function openNewSnapshot(
  cluster: ClusterLocation,
  options: CallOptions,
): Promise<OpenBackup> {
  // Only the leader can serve this, and no node relays it.
  addressBookOf(cluster).allowForwarders('anyNode');
  const client = await connectToCluster(cluster);
  try {
    for (let attempt = 1; ; attempt += 1) {
      const opened = await openOnce(cluster, client, options);
      if (!(opened instanceof Error)) return opened;
      if (attempt === MAX_ATTEMPTS) throw opened;
    }
  } finally {
    client.close();
  }
}

/**
 * Like `openNewSnapshot`, but reads a node's memory if its disk is full or its files are gone. That
 * state may end among the parts of a command, so it suits a backup, but no archive can continue it (G22).
 */
export async function openCurrentState(
  cluster: ClusterLocation,
  { note, ...options }: StateOptions,
): Promise<OpenBackup> {
  try {
    return await openUnlessBlocked(cluster, options);
  } catch (error) {
    const id = errorIdOf(error);
    const hasLeader = id === 'OMNIKV_DISK_FULL' || id === 'OMNIKV_IO';
    if (!hasLeader && !lacksLeader(error)) throw error;
    const client = await connectToCluster(cluster);
    const download = hasLeader
      ? downloadMemory(client, options)
      : downloadWithoutLeader(client, { ...options, note });
    const opened = await download.finally(() => client.close());
    if (opened === undefined) throw error;
    return opened;
  }
}

/** The deadline allows for a large snapshot, so it is too long a wait for a leader that cannot be elected. */
async function openUnlessBlocked(
  cluster: ClusterLocation,
  options: StateOptions,
): Promise<OpenBackup> {
  const ending = new AbortController();
  const signal = AbortSignal.any([ending.signal, options.signal ?? ending.signal]);
  awaitBlockedElection(() => connectToCluster(cluster), signal).then(
    (error) => ending.abort(error),
    () => undefined,
  );
  try {
    return await openNewSnapshot(cluster, { ...options, signal });
  } catch (error) {
    ending.signal.throwIfAborted();
    throw error;
  } finally {
    ending.abort();
  }
}

/** Resolves to undefined if the leader cannot send its state. */
async function downloadMemory(
  client: Client,
  options: CallOptions,
): Promise<OpenBackup | undefined> {
  const { appliedIdx } = await client.send(
    { kind: 'getMany', keys: [], consistency: 'linearizable', omitsValues: true },
    options,
  );
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
    const { json } = await client.send({ kind: 'status' }, options);
    const { leader, pid } = JSON.parse(json) as NodeStatus;
    const node = leader ?? pid;
    const file = await downloadSnapshot(
      client,
      { node, snapshotIdx: MEMORY_SNAPSHOT_IDX },
      options.signal,
    );
    if (file === undefined) continue;
    const name = `the state of node ${node}`;
    const [head] = readOpenSnapshot(file, name);
    // A node that has lost the leadership may lack acknowledged writes.
    if (head!.snapshotIdx >= appliedIdx) return { name, file };
    file.close();
  }
  return undefined;
}

/** Returns an error that another snapshot may avoid, and throws any other. */
async function openOnce(
  cluster: ClusterLocation,
  client: Client,
  options: CallOptions,
): Promise<OpenBackup | Error> {
  const { node, snapshotIdx } = await client.send({ kind: 'snapshot' }, options);
  if (!isRemote(cluster) && cluster.pids.includes(node)) {
    const path = snapshotFile(cluster.layout.nodeDataDirectory(node), snapshotIdx);
    try {
      return { name: path, file: cluster.fileSystem.open(path, 'read') };
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return ioError(path, 'opening', error);
      throw ioError(path, 'opening', error);
    }
  }
  try {
    const name = `the snapshot of node ${node}`;
    const file = await downloadSnapshot(client, { node, snapshotIdx }, options.signal);
    if (file !== undefined) return { name, file };
    return new OmnikvError('OMNIKV_IO', `${name} was replaced before it could be downloaded`);
  } catch (error) {
    const code = errorIdOf(error);
    if (code === 'OMNIKV_UNREACHABLE' || code === 'OMNIKV_SHUTTING_DOWN') return error as Error;
    throw error;
  }
}
