/**
 * Decides whether each frame is lost, duplicated, reordered or split, or breaks its connection. All
 * per-frame faults of the plan (the run's fault settings) are drawn here.
 *
 * A frame is never modified or partly dropped.
 */

import { MAX_PEER_SEND_BUFFER_BYTES } from '../../../core/base/limits.ts';
import type { NetworkPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import type { Connection } from './connection.ts';
import type { Path } from './path.ts';

/** A network event, reported for the run's trace and its coverage counters. */
export interface NetworkEvent {
  readonly kind:
    | 'connected'
    | 'replaced'
    | 'lost'
    | 'swallowed'
    | 'duplicated'
    | 'reordered'
    | 'split'
    | 'broken'
    | 'overflowed';
  readonly from: number;
  readonly to: number;
}

export class FrameFate {
  readonly #plan: NetworkPlan;
  readonly #splitProbability: number;
  readonly #onEvent: ((event: NetworkEvent) => void) | undefined;
  #isMended = false;

  constructor(options: {
    readonly plan: NetworkPlan;
    readonly prng: Prng;
    readonly onEvent: ((event: NetworkEvent) => void) | undefined;
  }) {
    this.#plan = options.plan;
    this.#splitProbability = options.prng.pick([0, 0.01, 0.1]);
    this.#onEvent = options.onEvent;
  }

  /** Disables the plan's per-frame faults. Frames may still be split. */
  mend(): void {
    this.#isMended = true;
  }

  /** Returns false if the caller must break the connection, losing everything in flight. */
  send(connection: Connection, frame: Uint8Array): boolean {
    const plan = this.#plan;
    const { path } = connection;
    const { prng } = path;
    // The connection has ended, but the sender has not noticed yet.
    if (connection.isEnded) return true;
    if (path.isCut && plan.isCutSilent) {
      this.#tell('swallowed', path);
      return true;
    }
    if (prng.chance(path.weather.lossProbability)) {
      this.#tell('lost', path);
      return true;
    }
    if (connection.waitingBytes + frame.length > MAX_PEER_SEND_BUFFER_BYTES) {
      // A peer that does not read loses its connection (R3).
      this.#tell('overflowed', path);
      return false;
    }
    if (this.#isMended) {
      this.#sendInOrder(connection, frame);
      return true;
    }
    if (prng.chance(plan.breakProbability)) {
      this.#tell('broken', path);
      return false;
    }
    if (prng.chance(plan.lossProbability)) this.#tell('lost', path);
    else this.#sendOutOfOrder(connection, frame);
    return true;
  }

  #sendOutOfOrder(connection: Connection, frame: Uint8Array): void {
    const { path } = connection;
    const { duplicateProbability, reorderProbability, reorderUs } = this.#plan;
    if (path.prng.chance(duplicateProbability)) {
      this.#tell('duplicated', path);
      connection.sendApart(frame, path.prng.fraction() * reorderUs);
    }
    if (path.prng.chance(reorderProbability)) {
      this.#tell('reordered', path);
      connection.sendApart(frame, path.prng.fraction() * reorderUs);
    } else this.#sendInOrder(connection, frame);
  }

  #sendInOrder(connection: Connection, frame: Uint8Array): void {
    const { path } = connection;
    if (frame.length > 1 && path.prng.chance(this.#splitProbability)) {
      this.#tell('split', path);
      connection.send(frame, path.prng.int(1, frame.length - 1));
    } else connection.send(frame);
  }

  #tell(kind: NetworkEvent['kind'], { from, to }: Path): void {
    this.#onEvent?.({ kind, from, to });
  }
}
