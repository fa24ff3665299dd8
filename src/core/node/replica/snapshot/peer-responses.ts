/**
 * Tracks which peers still respond to this node. The link to a paused or partitioned peer stays up
 * for many seconds, so being connected does not show that.
 *
 * The election's view is too strict here: it ignores the late heartbeat replies of a slow link, and
 * a learner (a node that is not a member yet) sends no heartbeats.
 */

import type { MessageBody } from '../../../log/omnipaxos/model/messages.ts';

/** A peer is unresponsive after this long without a response, plus two round trips (X9). */
export const PEER_SILENCE_MS = 1_000;

/** A peer's own requests do not count, because they also arrive if the link works one way only. */
export function isResponse(body: MessageBody<Uint8Array>): boolean {
  if (body.kind === 'snapshotOffer') return body.isAnswer;
  return body.kind === 'heartbeatReply' || body.kind === 'decidedEntries';
}

export class PeerResponses {
  readonly #respondedAtMs = new Map<number, number>();
  readonly #roundTripMs: () => number;

  constructor(roundTripMs: () => number) {
    this.#roundTripMs = roundTripMs;
  }

  /** How long a peer may be silent. On long links, a heartbeat round takes two round trips. */
  get timeoutMs(): number {
    return PEER_SILENCE_MS + 2 * this.#roundTripMs();
  }

  record(pid: number, nowMs: number): void {
    this.#respondedAtMs.set(pid, nowMs);
  }

  isResponsive(pid: number, nowMs: number): boolean {
    return nowMs - (this.#respondedAtMs.get(pid) ?? -Infinity) <= this.timeoutMs;
  }
}
