/** Reads the recorded files of a node, and writes their state again. */

import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { inspectLog } from '../../../../src/core/log/storage/inspection.ts';
import { chunksOf } from '../../../support/snapshot-chunks.ts';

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
