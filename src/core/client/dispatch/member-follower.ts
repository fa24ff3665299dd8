/**
 * Decides when a client asks for the members of a cluster on several hosts (C10): on every new
 * connection, after a node has sent it elsewhere (at most once per `MIN_INTERVAL_MS`), after a
 * connection is lost, and once a minute. The last two keep an idle client current, so that it
 * survives the replacement of all its seeds.
 */

import type { Timer } from '../../base/platform/ports/index.ts';
import type { AddressBook } from './address-book.ts';
import type { ClientPorts } from './connector.ts';

export const MEMBERS_PERIOD_MS = 60_000;
/** During an election every call is redirected, and one request per interval is enough. */
const MIN_INTERVAL_MS = 250;

export class MemberFollower {
  readonly #addresses: AddressBook;
  readonly #ports: ClientPorts;
  readonly #ask: (node: number | undefined) => void;
  /** Undefined until a connection to a cluster with a network has opened. */
  #timer: Timer | undefined;
  #redirectedAtMs = -Infinity;

  /** `ask` sends a `members` request to the given node, or to any node. */
  constructor(addresses: AddressBook, ports: ClientPorts, ask: (node: number | undefined) => void) {
    this.#addresses = addresses;
    this.#ports = ports;
    this.#ask = ask;
  }

  connected(node: number): void {
    if (!this.#addresses.isNetworked) return;
    if (this.#timer === undefined) this.#schedule();
    this.#ask(node);
  }

  /** The node may have been removed, and then only it may know its successors. */
  redirectedBy(node: number): void {
    const nowMs = this.#ports.clock.nowMs();
    if (this.#timer === undefined || nowMs - this.#redirectedAtMs < MIN_INTERVAL_MS) return;
    this.#redirectedAtMs = nowMs;
    this.#ask(node);
  }

  disconnected(): void {
    if (this.#timer !== undefined) this.#ask(undefined);
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(): void {
    this.#timer = this.#ports.scheduler.after(MEMBERS_PERIOD_MS, () => {
      this.#schedule();
      this.#ask(undefined);
    });
    this.#timer.unref?.();
  }
}
