/**
 * One node's end of its link to one peer, for one run of its process. This models
 * `transport/peer-link.ts` without sockets.
 *
 * State changes follow the table in that file: `onDown` after every loss of a link that was
 * reported up, and `onUp` after every repair. Redials use the same backoff. The replacement of a
 * silent connection (N17) is not modelled.
 */

import { backoff } from '../../../core/base/backoff.ts';
import {
  RECONNECT_BACKOFF_MAX_MS,
  RECONNECT_BACKOFF_MIN_MS,
  STABLE_LINK_MS,
} from '../../../core/base/limits.ts';
import type { EventQueue } from '../base/event-queue.ts';
import type { Prng } from '../base/prng.ts';
import type { Connection } from './connection.ts';

export interface LinkEndOptions {
  readonly queue: EventQueue;
  readonly prng: Prng;
  /** Starts dialling. `opened` or `dialFailed` is called later, never synchronously. */
  readonly dial: () => Connection;
  /** Called when this end closes a connection that the other end still holds. */
  readonly onClosedHere: (connection: Connection) => void;
  readonly onUp: () => void;
  readonly onDown: () => void;
  /** If this returns false, a lost connection is redialled only after the peer has connected. */
  readonly isKept: () => boolean;
}

type Outbound =
  | { readonly kind: 'idle' }
  | { readonly kind: 'waiting' }
  | { readonly kind: 'dialling'; readonly connection: Connection }
  | { readonly kind: 'open'; readonly connection: Connection; readonly sinceUs: number };

const IDLE: Outbound = { kind: 'idle' };
const US_PER_MS = 1_000;

export class LinkEnd {
  readonly #options: LinkEndOptions;
  #outbound: Outbound = IDLE;
  #inbound: Connection | undefined;
  #isToldUp = false;
  #isClosed = false;
  #failureCount = 0;

  constructor(options: LinkEndOptions) {
    this.#options = options;
  }

  /** The connection for outgoing frames, or undefined if none is open. */
  get openOutbound(): Connection | undefined {
    return this.#outbound.kind === 'open' ? this.#outbound.connection : undefined;
  }

  /** The outgoing connection, even if it is still being dialled. */
  get outboundConnection(): Connection | undefined {
    return 'connection' in this.#outbound ? this.#outbound.connection : undefined;
  }

  get inboundConnection(): Connection | undefined {
    return this.#inbound;
  }

  /** Dials now, unless a connection is open or already being dialled. */
  connect(): void {
    if (this.#isClosed || this.outboundConnection !== undefined) return;
    this.#outbound = { kind: 'dialling', connection: this.#options.dial() };
  }

  /** Accepts a connection from the peer. */
  accept(connection: Connection): void {
    const older = this.#inbound;
    this.#inbound = connection;
    if (older !== undefined) {
      // The newer connection replaces the older one (N8).
      this.#options.onClosedHere(older);
      this.#tellDown();
    }
    if (this.#outbound.kind === 'open') this.#tellUp();
    else this.connect();
  }

  opened(connection: Connection): void {
    if (this.outboundConnection !== connection) return;
    this.#outbound = { kind: 'open', connection, sinceUs: this.#options.queue.nowUs };
    this.#tellUp();
  }

  dialFailed(connection: Connection): void {
    if (this.#outbound.kind !== 'dialling' || this.#outbound.connection !== connection) return;
    this.#failureCount++;
    this.#dialLater();
  }

  /** Handles the end of the outgoing connection, whether it was open or still being dialled. */
  outboundClosed(connection: Connection): void {
    const outbound = this.#outbound;
    if (outbound.kind !== 'open') {
      this.dialFailed(connection);
      return;
    }
    if (outbound.connection !== connection) return;
    const openUs = this.#options.queue.nowUs - outbound.sinceUs;
    this.#failureCount = openUs >= STABLE_LINK_MS * US_PER_MS ? 0 : this.#failureCount + 1;
    this.#dialLater();
    this.#tellDown();
  }

  /** Handles the end of the incoming connection. */
  inboundClosed(connection: Connection): void {
    if (this.#inbound !== connection) return;
    this.#inbound = undefined;
    this.#tellDown();
  }

  /** Called when the process dies. No further callbacks are delivered. */
  close(): void {
    this.#isClosed = true;
    this.#outbound = IDLE;
    this.#inbound = undefined;
  }

  #dialLater(): void {
    if (!this.#options.isKept()) {
      this.#outbound = IDLE;
      return;
    }
    const waiting: Outbound = { kind: 'waiting' };
    this.#outbound = waiting;
    const { queue, prng } = this.#options;
    const minUs = RECONNECT_BACKOFF_MIN_MS * US_PER_MS;
    const maxUs = RECONNECT_BACKOFF_MAX_MS * US_PER_MS;
    queue.after(backoff(this.#failureCount, minUs, maxUs, prng), () => {
      if (this.#outbound === waiting) this.connect();
    });
  }

  #tellUp(): void {
    if (this.#isToldUp) return;
    this.#isToldUp = true;
    this.#options.onUp();
  }

  #tellDown(): void {
    if (!this.#isToldUp) return;
    this.#isToldUp = false;
    this.#options.onDown();
  }
}
