/** Passes the leader's busy notices on to this node's clients, so that they wait for it (G13). */

import type { Clock } from '../../base/platform/ports/index.ts';
import type { AcceptedClient } from '../../transport/accepted-client.ts';
import { busyNoticeReply } from '../../store/wire/client-busy-notice.ts';

export class BusyNotices {
  readonly #clock: Clock;
  readonly #connections = new Set<AcceptedClient>();
  #leader = 0;
  #untilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A client that connects during a long command can hear of it only from a follower. */
  add(connection: AcceptedClient): void {
    this.#connections.add(connection);
    const forMs = Math.ceil(this.#untilMs - this.#clock.nowMs());
    if (forMs > 0) connection.notify(busyNoticeReply({ leader: this.#leader, forMs }));
  }

  remove(connection: AcceptedClient): void {
    this.#connections.delete(connection);
  }

  send(leader: number, forMs: number): void {
    this.#leader = leader;
    this.#untilMs = this.#clock.nowMs() + forMs;
    const notice = busyNoticeReply({ leader, forMs });
    for (const connection of this.#connections) connection.notify(notice);
  }
}
