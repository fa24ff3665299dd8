/** What a client knows from the nodes' busy notices (G13). */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../base/limits.ts';
import type { ClientBusyNotice } from '../../store/wire/client-busy-notice.ts';
import type { Call } from './call.ts';

/** A steady stream of long commands must not keep a call open indefinitely. */
const MAX_WAIT_MS = 120_000;

export class BusyLeader {
  /** The end of the latest notice, which is in the past unless the leader is busy. */
  untilMs = -Infinity;
  #leader = 0;
  /** The node whose notices count. */
  #source = 0;

  /** A follower's copy may arrive after the leader has ended the notice, so the leader's own wins. */
  onNotice(from: number, { leader, forMs }: ClientBusyNotice, nowMs: number): void {
    if (leader === this.#source && from !== leader) return;
    this.#leader = leader;
    this.#source = from;
    this.untilMs = nowMs + forMs;
  }

  /** The end of the notice could no longer arrive from this node. */
  onDisconnected(pid: number, nowMs: number): void {
    if (pid !== this.#source) return;
    this.#source = 0;
    this.untilMs = Math.min(this.untilMs, nowMs);
  }

  /** Whether the silence of this node is explained. */
  excuses(pid: number, nowMs: number): boolean {
    return pid === this.#leader && nowMs < this.untilMs;
  }

  /** Whether a call that has reached its deadline goes on. Its time starts when the notice ends. */
  prolongs(call: Call, nowMs: number): boolean {
    return (
      call.awaitsBusyLeader &&
      call.exchange.isForLeader &&
      nowMs < this.untilMs + DEFAULT_COMMAND_TIMEOUT_MS &&
      nowMs < call.startedAtMs + MAX_WAIT_MS
    );
  }
}
