/**
 * Reads the key-value state of one stopped node, for disaster recovery when a majority is lost.
 *
 * The state includes every entry that the node accepted, because an entry may have been
 * acknowledged without this node learning that it was decided. The directory may be the last copy,
 * on a read-only disk, so the log is inspected instead of opened and nothing is modified.
 */

import { dirname, join } from 'node:path';

import { advice, again, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { crc32 } from '../../../core/base/codec/checksum.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { adviceForDirectory, nodeDataIn } from '../../../core/files/index.ts';
import { BACKUPS_FILE, isArchiveReported, readBackupsFile } from '../cluster/backups-file.ts';
import { archiveStateOf } from '../../../core/store/kv/archive-state.ts';
import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { withNewestLog } from '../../../core/log/omnipaxos/model/newest-log.ts';
import type { StoredState } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { readIdentity, readMembershipFile } from '../../../core/log/storage/index.ts';
import type { DirectoryIdentity } from '../../../core/log/storage/format/identity.ts';
import { withIo } from '../../../core/log/storage/format/storage-errors.ts';
import { EMPTY_STATE } from '../../../core/log/storage/format/stored-state.ts';
import { wallTimeOf } from '../../../core/store/kv/operations/command-codec.ts';
import type { ArchiveLocation } from '../../../core/store/wire/node-status.ts';
import { finalStateOf, recordsOf, replayLog } from './replay-log.ts';
import { memorySource, type StateSource } from './state-source.ts';

export interface NodeSource extends StateSource {
  readonly path: string;
  /** The number of entries that the node had accepted but did not know to be decided. */
  readonly undecidedCount: number;
  /** The nodes whose logs were compared. */
  readonly seenPids: readonly number[];
  /** The members at the end of the chosen log; undefined if its data does not name them. */
  readonly members: readonly number[] | undefined;
  /** Set if the cluster has an archive, which may have later writes. */
  readonly archive: { readonly locations: readonly ArchiveLocation[] } | undefined;
}

/**
 * Each of `given` is the data directory of one node, or a directory of several. The most up-to-date
 * of all these nodes is used. Throws OMNIKV_DATA_MISSING, OMNIKV_DATA_IN_USE, OMNIKV_CORRUPT_DATA, or
 * OMNIKV_USAGE if the nodes belong to different clusters.
 */
export async function nodeSource(...given: readonly string[]): Promise<NodeSource> {
  const nodes = await readNodes(given);
  return await sourceOfNode(newestOf(nodes), nodes);
}

/** Replays the log of the chosen node, which is one of `nodes`. */
export async function sourceOfNode(
  { path, state, clusterId }: StoppedNode,
  nodes: readonly StoppedNode[],
): Promise<NodeSource> {
  const stateMachine = new KvStateMachine();
  const loggedBytes = await replayLog(path, state, stateMachine);
  // Check again, because the node may have been started while its log was being read.
  await refuseRunning(path);
  if (stateMachine.appliedIdx === 0) {
    throw new OmnikvError('OMNIKV_DATA_MISSING', `${path}: this node has never held any data`, {
      suggestions: ['name the data directory of another node'],
    });
  }
  return {
    ...memorySource(stateMachine, { clusterId, loggedBytes }),
    path,
    undecidedCount: state.acceptedIdx - state.decidedIdx,
    seenPids: [...new Set(nodes.map(({ pid }) => pid))].sort((a, b) => a - b),
    members: changedMembersOf(stateMachine) ?? foundersOf(path),
    archive: archiveOf(stateMachine, path),
  };
}

function archiveOf(stateMachine: KvStateMachine, path: string): NodeSource['archive'] {
  const reports = readBackupsFile(fileSystem, join(path, BACKUPS_FILE));
  const isArchived = archiveStateOf(stateMachine, isArchiveReported(reports)) === 'archived';
  const newestFirst = reports.archives.toSorted((a, b) => (b.archive ?? 0) - (a.archive ?? 0));
  const locations = newestFirst.flatMap(({ location }) => location ?? []);
  return isArchived ? { locations } : undefined;
}

/**
 * The entries that the node has not compacted, as checksums, and the last time among the decided ones.
 * A deposed leader may append a time long after the others have acknowledged writes that it lacks.
 */
export async function readLogEnd({ path, state }: StoppedNode) {
  // Records may still hold entries below this index, which a peer's snapshot has superseded.
  const { compactedIdx: fromIdx, decidedIdx, acceptedIdx } = state;
  const checksums = Array.from({ length: acceptedIdx - fromIdx }, () => 0);
  /** The times by index. A later record may overwrite an entry. */
  const times = new Map<number, number>();
  for await (const { record } of recordsOf(path)) {
    if (record.kind !== 'batch') continue;
    for (const operation of record.operations) {
      if (operation.kind !== 'appendOnPrefix') continue;
      for (const [at, entry] of operation.entries.entries()) {
        const idx = operation.fromIdx + at;
        if (idx < fromIdx || idx >= acceptedIdx) continue;
        checksums[idx - fromIdx] = crc32(entry);
        const timeMs = idx < decidedIdx ? wallTimeOf(entry) : undefined;
        times.delete(idx);
        if (timeMs) times.set(idx, timeMs);
      }
    }
  }
  return { fromIdx, decidedIdx, checksums, timeMs: [...times.values()].at(-1) };
}

/**
 * Counts the accepted entries from `fromIdx` on that match, and those that a snapshot has replaced.
 * Only the segments with these entries are read.
 */
export async function countEntriesFrom(
  path: string,
  fromIdx: number,
  options: { readonly matches: (entry: Uint8Array) => boolean; readonly signal?: AbortSignal },
): Promise<number> {
  const others = new Set<number>();
  let last = EMPTY_STATE;
  for await (const { record, state } of recordsOf(path, fromIdx)) {
    options.signal?.throwIfAborted();
    last = state;
    for (const operation of record.kind === 'batch' ? record.operations : []) {
      if (operation.kind !== 'appendOnPrefix') continue;
      for (const [at, entry] of operation.entries.entries()) {
        const idx = operation.fromIdx + at;
        if (idx < fromIdx || options.matches(entry)) others.delete(idx);
        else others.add(idx);
      }
    }
  }
  const kept = [...others].filter((idx) => last.compactedIdx <= idx && idx < last.acceptedIdx);
  return Math.max(0, last.acceptedIdx - fromIdx) - kept.length;
}

export interface StoppedNode {
  readonly path: string;
  readonly clusterId: string;
  readonly pid: number;
  readonly state: StoredState;
}

/** Reads where the log of each node ends. It accepts and throws what `nodeSource` does. */
export async function readNodes(given: readonly string[]): Promise<readonly StoppedNode[]> {
  const nodes: StoppedNode[] = [];
  for (const path of given.flatMap(nodePathsIn)) {
    await refuseRunning(path);
    const node = await readNode(path);
    const other = nodes.find(({ clusterId }) => clusterId !== node.clusterId);
    if (other !== undefined) {
      throw new OmnikvError('OMNIKV_USAGE', `${other.path} and ${path} are of different clusters`, {
        suggestions: ['Name only the data of the cluster to restore.'],
      });
    }
    nodes.push(node);
  }
  return nodes;
}

/** If the node runs, its log may be longer by the time that this resolves. */
export async function readNode(path: string): Promise<StoppedNode> {
  const { clusterId, pid } = identityOf(path);
  return { path, clusterId, pid, state: await finalStateOf(path) };
}

function nodePathsIn(named: string): readonly string[] {
  const given = nodeDataIn(named) ?? named;
  const names = fileSystem.status(given)?.kind === 'directory' ? fileSystem.list(given) : [];
  const paths = names.filter((name) => /^node\d+$/.test(name)).map((name) => join(given, name));
  const kept = paths.filter((path) => fileSystem.status(`${path}/IDENTITY`) !== undefined);
  return kept.length > 0 ? kept : [given];
}

/** Undefined if the members never changed. */
function changedMembersOf(stateMachine: KvStateMachine): readonly number[] | undefined {
  const frozen = stateMachine.freeze();
  const head = frozen.next();
  frozen.thaw();
  return head?.kind === 'head' ? head.configuration?.members : undefined;
}

/** The initial members. They only feed a note, so a damaged file must not stop the restore. */
function foundersOf(path: string): readonly number[] | undefined {
  try {
    const stored = readMembershipFile(fileSystem, path);
    return stored && [stored.pid, ...stored.peers].sort((a, b) => a - b);
  } catch {
    return undefined;
  }
}

export function newestOf(nodes: readonly StoppedNode[]): StoppedNode {
  return withNewestLog(nodes, ({ state }) => state);
}

async function refuseRunning(path: string): Promise<void> {
  const status = withIo(path, 'looking at', () => fileSystem.status(path));
  if (status === undefined) throw noNode(`${path} is not there`);
  if (status.kind !== 'directory') {
    throw new OmnikvError('OMNIKV_DATA_MISSING', `${path} is a file, not a data directory`, {
      suggestions: [
        advice`to read a backup: ${again({ from: false }, { args: [path] })}`,
        advice`to read an export: ${omnikv`import ${path}`}`,
      ],
    });
  }
  const held = await machine.readHeldDirectories([path]);
  if (!held.isHeld(status.identity)) return;
  // The --dir of a restore names the new cluster, which is not the one to save or to stop.
  const directory = dirname(dirname(path));
  throw new OmnikvError('OMNIKV_DATA_IN_USE', `${path}: its node runs`, {
    suggestions: [
      advice`To save a cluster that works: ${omnikv`backup FILE --dir ${directory}`}`,
      advice`If its cluster is lost, stop the node with ${{ kind: 'stop', pids: [], directory }}. Then: ${again()}`,
    ],
  });
}

function identityOf(path: string): DirectoryIdentity {
  try {
    return readIdentity({ fileSystem, path });
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_DATA_MISSING') throw error;
    throw noNode(`${path} is not the data of a node`, adviceForDirectory(path));
  }
}

function noNode(message: string, advice?: readonly Advice[]): OmnikvError {
  return new OmnikvError('OMNIKV_DATA_MISSING', message, {
    suggestions: advice ?? [
      'Name the data directory of a cluster, or of one node, such as data/node1.',
    ],
  });
}
