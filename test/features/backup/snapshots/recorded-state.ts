/** Reads the recorded files of a node, and writes their state again. */

import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { inspectLog } from '../../../../src/core/log/storage/inspection.ts';
import { SnapshotEncoder } from '../../../../src/core/store/wire/snapshot-codec.ts';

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
  const encoder = new SnapshotEncoder(state.appliedIdx);
  const frozen = state.freeze();
  const chunks: Uint8Array[] = [];
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    const own = part.kind === 'head' ? { ...part, clusterId, loggedBytes } : part;
    chunks.push(encoder.encode(own).slice());
  }
  frozen.thaw();
  return Buffer.concat([...chunks, encoder.end()]);
}

export function logEntries(path: string): Uint8Array[] {
  return [...inspectLog({ fileSystem: nodeFileSystem, path })]
    .flatMap((item) => (item.kind === 'record' ? [item.record] : []))
    .flatMap((record) => (record.kind === 'batch' ? record.operations : []))
    .flatMap((operation) => (operation.kind === 'appendOnPrefix' ? operation.entries : []));
}
