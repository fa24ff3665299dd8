/**
 * A storage wrapper that keeps the node's `NodeShadow`, the model of what its storage should hold,
 * up to date.
 *
 * It adds no behaviour and no delay. The shadow sees every batch of writes, every report that a
 * batch is durable, and every read, and throws an `InvariantViolation` if they are inconsistent.
 */

import type { Membership } from '../../../core/base/membership.ts';
import {
  storedStateOf,
  type FlushOutcome,
  type Storage,
  type StorageBatch,
  type StoredState,
} from '../../../core/log/omnipaxos/model/storage-port.ts';
import { commandStopSigns } from '../../../core/store/wire/index.ts';
import { areBytesEqual } from './entry-bytes.ts';
import type { NodeShadow } from './node-shadow.ts';

/** Describes a snapshot that the log has just started to refer to. */
export interface NamedSnapshot {
  readonly snapshotIdx: number;
  /** The snapshot came from another node, and covers entries that this node had not decided. */
  readonly isInstalled: boolean;
  /** The log keeps accepted entries after the snapshot (X4). */
  readonly isBelowEnd: boolean;
  /** The snapshot contains a membership change. */
  readonly hasNextMembers: boolean;
}

export interface StorageListener {
  readonly onNamed: (snapshot: NamedSnapshot) => void;
  /** Called when an undecided stop sign at the end of the log is truncated. */
  readonly onStopSignCut: () => void;
}

export class ObservedStorage implements Storage<Uint8Array> {
  readonly #inner: Storage<Uint8Array>;
  readonly #shadow: NodeShadow;
  readonly #listener: StorageListener | undefined;

  /** The caller must already have passed the recovered state of `inner` to `shadow.newLife`. */
  constructor(inner: Storage<Uint8Array>, shadow: NodeShadow, listener?: StorageListener) {
    this.#inner = inner;
    this.#shadow = shadow;
    this.#listener = listener;
  }

  get isUsed(): boolean {
    return this.#inner.isUsed;
  }

  get durablePosition(): number {
    const position = this.#inner.durablePosition;
    this.#shadow.toldDurable(position);
    return position;
  }

  get failure(): Error | undefined {
    return this.#inner.failure;
  }

  state(): StoredState {
    return storedStateOf(this.#inner);
  }

  entries(fromIdx: number, toIdx: number, maxBytes?: number): readonly Uint8Array[] {
    const entries = this.#inner.entries(fromIdx, toIdx, maxBytes);
    this.#shadow.checkRead(fromIdx, entries);
    return entries;
  }

  sizeOf(entry: Uint8Array): number {
    return this.#inner.sizeOf(entry);
  }

  holdToMembership(pid: number, membership: Membership, isJoining?: boolean): void {
    this.#inner.holdToMembership?.(pid, membership, isJoining);
  }

  submit(batch: StorageBatch<Uint8Array>): number {
    const position = this.#inner.submit(batch);
    const { entries } = this.#shadow.visible;
    const last = entries.at(-1);
    for (const operation of batch) {
      if (operation.kind === 'appendOnPrefix' && operation.fromIdx < entries.length) {
        const isKept = areBytesEqual(
          operation.entries[entries.length - 1 - operation.fromIdx],
          last,
        );
        const isStopSign = last !== undefined && commandStopSigns.of(last) !== undefined;
        if (isStopSign && !isKept) this.#listener?.onStopSignCut();
      }
      if (operation.kind !== 'setSnapshot') continue;
      this.#listener?.onNamed({
        snapshotIdx: operation.snapshotIdx,
        // For a node's own snapshot, the batch sets the decided index first.
        isInstalled: batch[0] === operation,
        isBelowEnd: operation.snapshotIdx < entries.length,
        hasNextMembers: batch.some(({ kind }) => kind === 'setConfiguration'),
      });
    }
    this.#shadow.submitted(batch, position);
    return position;
  }

  startFlush(done: (outcome: FlushOutcome) => void): void {
    this.#inner.startFlush((outcome) => {
      if (outcome.kind === 'durable') this.#shadow.toldDurable(outcome.position);
      done(outcome);
    });
  }

  flush(): Promise<number> {
    return this.#inner.flush();
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
