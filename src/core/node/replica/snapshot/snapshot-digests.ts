/**
 * The digests by which nodes compare their states (D38).
 *
 * Every snapshot that this process writes provides one. On request, another is computed without
 * writing a file, because checking a suspect state must not replace the last good snapshot.
 */

import type { FrozenState } from '../../../store/kv/frozen-state.ts';
import { KEPT_DIGESTS, SLICE_MS } from '../../../base/limits.ts';
import type { SnapshotDigest, SnapshotDigestsStatus } from '../../../store/wire/node-status.ts';
import {
  DIGEST_FORMAT,
  SnapshotEncoder,
  type SnapshotHead,
} from '../../../store/wire/snapshot-codec.ts';
import type { ReplicaPorts } from '../ports/replica-ports.ts';
import type { StateMachine } from '../ports/state-machine.ts';

type Head = Pick<SnapshotHead, 'clusterId' | 'loggedBytes'>;

export interface SnapshotDigestsOptions {
  readonly stateMachine: Pick<StateMachine, 'appliedIdx' | 'freeze'>;
  readonly ports: Pick<ReplicaPorts, 'clock' | 'scheduler'>;
  /**
   * The metadata that a snapshot's first chunk would have if it began now. Undefined while the
   * state cannot be read.
   */
  readonly head: () => Head | undefined;
}

const NO_IDX = -1;

export class SnapshotDigests {
  readonly #options: SnapshotDigestsOptions;
  #made: readonly SnapshotDigest[] = [];
  #wantedIdx = NO_IDX;
  #frozen: FrozenState | undefined;

  constructor(options: SnapshotDigestsOptions) {
    this.#options = options;
  }

  get status(): SnapshotDigestsStatus {
    const isAhead = this.#wantedIdx > this.#options.stateMachine.appliedIdx;
    const comingIdx = isAhead || this.#frozen !== undefined ? this.#wantedIdx : null;
    return { format: DIGEST_FORMAT, made: this.#made, comingIdx };
  }

  add({ snapshotIdx, digest }: SnapshotDigest): void {
    const others = this.#made.filter((made) => made.snapshotIdx !== snapshotIdx);
    this.#made = [...others, { snapshotIdx, digest }].slice(-KEPT_DIGESTS);
  }

  /**
   * Computes a digest when the state reaches `atIdx`, replacing any earlier request. Does nothing
   * if the index is 0, the state is already past it, or its digest is known or being computed.
   */
  request(atIdx: number): void {
    // The empty state at index 0 has no snapshot.
    if (atIdx < Math.max(1, this.#options.stateMachine.appliedIdx)) return;
    if ([...this.#made, this.#frozen].some((known) => known?.snapshotIdx === atIdx)) return;
    this.end();
    this.#wantedIdx = atIdx;
    this.poll();
  }

  /** Starts the requested digest if its index is reached. Called after each applied entry. */
  poll(): void {
    if (this.#options.stateMachine.appliedIdx === this.#wantedIdx) this.#begin();
  }

  end(): void {
    this.#frozen?.thaw();
    this.#frozen = undefined;
    this.#wantedIdx = NO_IDX;
  }

  #begin(): void {
    const head = this.#options.head();
    if (head === undefined) return;
    this.#frozen = this.#options.stateMachine.freeze();
    this.#goOn(this.#frozen, new SnapshotEncoder(this.#wantedIdx), head);
  }

  /** Encodes one time slice after an equally long pause, which leaves half the time to clients. */
  #goOn(frozen: FrozenState, encoder: SnapshotEncoder, head: Head): void {
    const { clock, scheduler } = this.#options.ports;
    scheduler.after(SLICE_MS, () => {
      if (this.#frozen !== frozen) return;
      const endsAtMs = clock.nowMs() + SLICE_MS;
      for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
        encoder.encode(part.kind === 'head' ? { ...part, ...head } : part);
        if (clock.nowMs() < endsAtMs) continue;
        this.#goOn(frozen, encoder, head);
        return;
      }
      this.add({ snapshotIdx: frozen.snapshotIdx, digest: encoder.digest });
      this.end();
    });
  }
}
