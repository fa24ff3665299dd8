/**
 * A storage between the protocol and the real one that keeps the node's shadow in step.
 *
 * It adds nothing and delays nothing. The shadow sees every batch, every durable position and every
 * read, and throws an `InvariantViolation` if they do not fit.
 */

import type { Membership } from '../../membership.js';
import {
  storedStateOf,
  type FlushOutcome,
  type Storage,
  type StorageBatch,
  type StoredState,
} from '../../omnipaxos/model/storage-port.js';
import { commandStopSigns } from '../../wire/index.js';
import { areBytesEqual } from './entry-bytes.js';
import type { NodeShadow } from './node-shadow.js';

/** A snapshot that the log names from now on. */
export interface NamedSnapshot {
  /** It came from another node, and brought entries that this one had not decided. */
  readonly isInstalled: boolean;
  /** Accepted entries behind it have stayed (X4). */
  readonly isBelowEnd: boolean;
  /** The members have changed in it. */
  readonly hasNextMembers: boolean;
}

export interface StorageListener {
  readonly onNamed: (snapshot: NamedSnapshot) => void;
  /** It was the last entry, and undecided. */
  readonly onStopSignCut: () => void;
}

export class ObservedStorage implements Storage<Uint8Array> {
  readonly #inner: Storage<Uint8Array>;
  readonly #shadow: NodeShadow;
  readonly #listener: StorageListener | undefined;

  /** The caller has called `shadow.newLife` with what `inner` was opened with. */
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
        // An own snapshot names the decided length first.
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
