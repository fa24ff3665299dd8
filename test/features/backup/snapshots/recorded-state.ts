/** Reads the recorded files of a node, and writes their state again. */

import { join } from 'node:path';
import { beforeAll } from 'vitest';

import { backupSource, nodeSource } from '../../../../src/features/backup/snapshots/index.ts';
import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { decodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { inspectLog } from '../../../../src/core/log/storage/inspection.ts';
import { valueOf } from '../../../core/store/wire/frames.ts';
import { chunksOf } from '../../../support/snapshot-chunks.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';
import { unpackFixture } from '../../../support/unpack-fixture.ts';

/** An unpacked copy of a fixture, which the tests of a file share. Names are relative to `root`. */
export function recordedFiles(fixture: string) {
  const root = suiteDirectory();
  beforeAll(() => unpackFixture(fixture, root));
  const stateOf = async (name: string): Promise<KvStateMachine> => {
    const open = name === 'node1' ? nodeSource : backupSource;
    return load(await open(join(root, name)));
  };
  const loggedCommands = (directory: string) =>
    logEntries(join(root, directory)).map((entry) => valueOf(decodeCommand(entry)));
  return { root, stateOf, loggedCommands };
}

export function load(source: StateSource): KvStateMachine {
  const state = new KvStateMachine();
  for (const part of source.parts()) state.load(part);
  state.endLoading(source.snapshotIdx);
  source.close();
  return state;
}

/** The snapshot file that a node with this state writes. */
export function snapshotOf(
  state: KvStateMachine,
  loggedBytes: number,
  clusterId: string,
): Uint8Array {
  return Buffer.concat(chunksOf(state.freeze(), { head: { clusterId, loggedBytes } }));
}

export function logEntries(path: string): Uint8Array[] {
  return [...inspectLog({ fileSystem: nodeFileSystem, path })]
    .flatMap((item) => (item.kind === 'record' ? [item.record] : []))
    .flatMap((record) => (record.kind === 'batch' ? record.operations : []))
    .flatMap((operation) => (operation.kind === 'appendOnPrefix' ? operation.entries : []));
}
