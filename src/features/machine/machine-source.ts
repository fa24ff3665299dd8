/**
 * Reads the state of a user's machine from a backup or from the directory of a stopped node, and
 * writes it into the nodes of a new cluster. The source is never changed.
 */

import { createHash } from 'node:crypto';
import { join } from 'node:path';

import { errorIdOf, OmnikvError, reasonOf } from '../../core/base/errors.ts';
import { machine as host } from '../../core/base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../core/base/platform/node/node-file-system.ts';
import { IDENTITY_FILE, readIdentity } from '../../core/log/storage/directory/data-directory.ts';
import { withIo } from '../../core/log/storage/format/storage-errors.ts';
import { KvStateMachine } from '../../core/store/kv/kv-state-machine.ts';
import { MachineApplication } from './state/application/machine-application.ts';
import type { AnyMachine } from './state/machine.ts';
import type { RestoreSource } from './embedded/restore.ts';
import { readSnapshot } from '../backup/snapshots/read-snapshot.ts';
import { finalStateOf, replayLog } from '../backup/snapshots/replay-log.ts';
import { startOfLog, writeFirstSnapshot } from '../backup/snapshots/restored-log.ts';
import { RestoredState } from '../backup/snapshots/restored-state.ts';
import type { StatePart } from '../backup/snapshots/state-source.ts';

/** Loads the whole state, so that a source which this code cannot use is rejected at once. */
export async function openMachineSource(machine: AnyMachine, path: string): Promise<RestoreSource> {
  const application = new MachineApplication(machine);
  const stateMachine = new KvStateMachine(undefined, application);
  const id = await load(path, stateMachine).catch((error: unknown) => {
    throw errorIdOf(error) === 'OMNIKV_CORRUPT_DATA' ? damaged(error) : error;
  });
  application.forgetJoinedNodes();
  return {
    id,
    async fill(storage, { atMs, countsDowntime }) {
      const { clusterId } = storage.identity;
      await writeFirstSnapshot(storage, {
        snapshotIdx: startOfLog(stateMachine.appliedIdx, atMs).snapshotIdx,
        parts: partsOf(stateMachine, clusterId),
        state: new RestoredState({ clusterId, wallMs: atMs, keepsDeadlines: !countsDowntime }),
      });
    },
  };
}

/** Returns an id that is the same for all copies of the source. */
async function load(path: string, stateMachine: KvStateMachine): Promise<string> {
  const statusOf = (file: string) => withIo(file, 'looking at', () => fileSystem.status(file));
  const status = statusOf(path);
  if (status === undefined) throw unusable(`${path} is not there`);
  if (status.kind !== 'directory') return loadBackup(path, stateMachine);
  const dataPath = join(path, 'data');
  if (statusOf(join(dataPath, IDENTITY_FILE)) === undefined)
    throw unusable(`${path} is not the directory of a node`);
  await rejectRunning(dataPath);
  const { dirId } = readIdentity({ fileSystem, path: dataPath });
  const state = await finalStateOf(dataPath);
  await replayLog(dataPath, state, stateMachine);
  // The node may have been started while its log was being read.
  await rejectRunning(dataPath);
  if (stateMachine.appliedIdx === 0) throw unusable(`the node of ${path} has never held any data`);
  const end = JSON.stringify([dirId, state.acceptedRound, state.acceptedIdx]);
  return createHash('sha256').update(end).digest('hex');
}

function loadBackup(path: string, stateMachine: KvStateMachine): string {
  const hash = createHash('sha256');
  for (const { part, chunk, snapshotIdx } of readSnapshot(fileSystem, path)) {
    hash.update(chunk);
    if (part.kind === 'end') stateMachine.endLoading(snapshotIdx);
    else stateMachine.load(part);
  }
  return hash.digest('hex');
}

function* partsOf(stateMachine: KvStateMachine, clusterId: string): Generator<StatePart, void> {
  const frozen = stateMachine.freeze();
  try {
    for (let part = frozen.next(); part !== undefined; part = frozen.next())
      yield part.kind === 'head' ? { ...part, clusterId, loggedBytes: 0 } : part;
  } finally {
    frozen.thaw();
  }
}

async function rejectRunning(dataPath: string): Promise<void> {
  const held = await host.readHeldDirectories([dataPath]);
  if (!held.isHeld(fileSystem.status(dataPath)!.identity)) return;
  throw new OmnikvError('OMNIKV_DATA_IN_USE', `cannot restore from ${dataPath}: its node runs`, {
    suggestions: [
      'If its cluster has lost its majority for good, close that node first.',
      'To copy a cluster that works, restore from the file of node.backup().',
    ],
  });
}

function unusable(reason: string): OmnikvError {
  return new OmnikvError('OMNIKV_DATA_MISSING', `cannot restore: ${reason}`, {
    suggestions: [
      'Set restoreFrom to a file of node.backup(), or to the dir of a stopped node.',
      'If this node has been restored already, omit restoreFrom.',
    ],
  });
}

/** The shared readers suggest commands of the key-value store. */
function damaged(cause: unknown): OmnikvError {
  return new OmnikvError('OMNIKV_CORRUPT_DATA', `cannot restore: ${reasonOf(cause)}`, {
    cause,
    suggestions: [
      'Set restoreFrom to an intact file of node.backup(), or to the dir of another stopped node.',
      'If only the end of a log is missing, a copy of that directory works without its file data/LOCK.',
    ],
  });
}
