/** A state with some of everything, in many chunks. */

import { KvStateMachine } from '../../src/core/store/kv/kv-state-machine.ts';
import type { Value } from '../../src/core/store/kv/model/value.ts';
import type { Operation } from '../../src/core/store/kv/operations/index.ts';
import { SnapshotEncoder } from '../../src/core/store/wire/snapshot-codec.ts';
import { chunksOf } from './snapshot-chunks.ts';

const KEY_COUNT = 9_001;

export function largeState(): KvStateMachine {
  const state = new KvStateMachine();
  state.apply(0, { kind: 'configure', sessionLimit: 300, oneShotLimit: 700 });
  while (state.appliedIdx < 10_000) applyNext(state);
  return state;
}

/** Each entry depends only on its index. Consecutive entries change rows that are far apart. */
export function applyNext(state: KvStateMachine): void {
  const idx = state.appliedIdx;
  const nonce = new Uint8Array(Uint32Array.of(idx, 0, 0, 0).buffer);
  if (idx % 29 === 0) state.apply(idx, { kind: 'register', nonce });
  else state.apply(idx, { kind: 'oneShot', nonce, floorIdx: idx, operation: operationAt(idx) });
}

function operationAt(idx: number): Operation {
  const n = idx < KEY_COUNT ? idx : (idx * 4_001) % KEY_COUNT;
  const key = n % 3 === 0 ? `a key that is too long for its record ${n}` : `k${n}`;
  if (idx % 7 === 0) return { kind: 'delete', keys: [key] };
  const value: Value =
    idx % 2 === 0 ? { kind: 'u64', value: BigInt(idx) } : { kind: 'text', value: `text ${idx}` };
  return { kind: 'put', key, value, condition: undefined };
}

export function snapshotOf(state: KvStateMachine): { file: Uint8Array; digest: number } {
  const frozen = state.freeze();
  const encoder = new SnapshotEncoder(frozen.snapshotIdx);
  return { file: Buffer.concat(chunksOf(frozen, { encoder })), digest: encoder.digest };
}
