/**
 * The protocol state that is stored along with the entries, and how each operation changes it.
 *
 * The memory storage, the disk storage and replay all use these functions, so replaying a log
 * always yields the state that was in memory when it was written. Operations are never reordered.
 *
 * Invariant after every batch: compactedIdx <= snapshotIdx <= decidedIdx <= acceptedIdx (P6).
 */

import { assert, AssertionError } from '../../../base/assert.ts';
import { ZERO_BALLOT } from '../../omnipaxos/model/ballot.ts';
import type {
  StorageBatch,
  StorageOperation,
  StoredState,
} from '../../omnipaxos/model/storage-port.ts';

export const EMPTY_STATE: StoredState = Object.freeze({
  promise: ZERO_BALLOT,
  acceptedRound: ZERO_BALLOT,
  decidedRound: ZERO_BALLOT,
  decidedIdx: 0,
  acceptedIdx: 0,
  snapshotIdx: 0,
  compactedIdx: 0,
});

/** A storage operation in which an append has only the number of its entries. */
export type StateOperation =
  | Exclude<StorageOperation<never>, { kind: 'appendOnPrefix' }>
  | { readonly kind: 'appendOnPrefix'; readonly fromIdx: number; readonly entryCount: number };

/** The operation without its entries. */
export function stateOperation<T>(operation: StorageOperation<T>): StateOperation {
  if (operation.kind !== 'appendOnPrefix') return operation;
  const { kind, fromIdx, entries } = operation;
  return { kind, fromIdx, entryCount: entries.length };
}

type MutableState = { -readonly [K in keyof StoredState]: StoredState[K] };

function applyOne(state: MutableState, operation: StateOperation): void {
  switch (operation.kind) {
    case 'appendOnPrefix':
      assert(
        operation.fromIdx >= state.compactedIdx && operation.fromIdx <= state.acceptedIdx,
        'an append that does not begin inside the log',
      );
      state.acceptedIdx = operation.fromIdx + operation.entryCount;
      return;
    case 'setPromise':
      state.promise = operation.ballot;
      return;
    case 'setAcceptedRound':
      state.acceptedRound = operation.ballot;
      return;
    case 'setDecidedRound':
      state.decidedRound = operation.ballot;
      return;
    case 'setDecidedIdx':
      assert(
        Number.isSafeInteger(operation.idx) && operation.idx >= state.compactedIdx,
        'the decided index is invalid or below the compacted index',
      );
      state.decidedIdx = operation.idx;
      return;
    case 'setSnapshot':
      applySnapshot(state, operation);
      return;
    case 'setConfiguration':
      assert(
        operation.configuration.configurationId > (state.configuration?.configurationId ?? 0),
        'a configuration that has ended',
      );
      state.configuration = operation.configuration;
  }
}

/** A snapshot holds only decided entries, so it raises the decided and accepted indices too. */
function applySnapshot(
  state: MutableState,
  { snapshotIdx, compactedIdx }: Extract<StateOperation, { kind: 'setSnapshot' }>,
): void {
  assert(
    compactedIdx <= snapshotIdx && snapshotIdx >= state.snapshotIdx,
    'a snapshot that does not cover what is removed, or an older one',
  );
  assert(
    snapshotIdx <= state.acceptedIdx || compactedIdx === snapshotIdx,
    'a snapshot beyond the end of the log must compact all of it',
  );
  state.snapshotIdx = snapshotIdx;
  state.compactedIdx = Math.max(state.compactedIdx, compactedIdx);
  state.acceptedIdx = Math.max(state.acceptedIdx, snapshotIdx);
  state.decidedIdx = Math.max(state.decidedIdx, snapshotIdx);
}

/** Returns the state after the operations, without modifying `state`. Throws if one is invalid. */
export function applyOperations(
  state: StoredState,
  operations: readonly StateOperation[],
): StoredState {
  const after = mutableCopy(state);
  for (const operation of operations) applyOne(after, operation);
  return clampDecidedIdx(after);
}

function mutableCopy(state: StoredState): MutableState {
  const copy: MutableState = {
    promise: state.promise,
    acceptedRound: state.acceptedRound,
    decidedRound: state.decidedRound,
    decidedIdx: state.decidedIdx,
    acceptedIdx: state.acceptedIdx,
    snapshotIdx: state.snapshotIdx,
    compactedIdx: state.compactedIdx,
  };
  if (state.configuration !== undefined) copy.configuration = state.configuration;
  return copy;
}

/** The decided index must never exceed the length of the log (P6). */
function clampDecidedIdx(state: MutableState): StoredState {
  if (state.decidedIdx > state.acceptedIdx) state.decidedIdx = state.acceptedIdx;
  return state;
}

/** Like `applyOperations`, with stricter checks that apply to new batches but not to replay. */
export function applyBatch<T>(state: StoredState, batch: StorageBatch<T>): StoredState {
  assert(batch.length > 0, 'a storage batch is never empty');
  const after = mutableCopy(state);
  for (const operation of batch) {
    // Decided entries never change: truncating below decidedIdx would lose acknowledged data.
    if (operation.kind === 'appendOnPrefix' && operation.fromIdx < state.decidedIdx) {
      throw new AssertionError(
        `a cut at ${operation.fromIdx} below the decided index ${state.decidedIdx}`,
      );
    }
    applyOne(after, stateOperation(operation));
  }
  return clampDecidedIdx(after);
}

/** Whether a server has ever promised or accepted anything with this storage. */
export function isUsedState(state: StoredState): boolean {
  return state.promise.n > 0 || state.promise.configurationId > 0 || state.acceptedIdx > 0;
}
