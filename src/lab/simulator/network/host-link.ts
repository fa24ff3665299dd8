/**
 * The narrow link of a distant host, which all nodes and clients on that host share.
 *
 * Connections take turns piece by piece, as TCP roughly shares a link. A large frame therefore delays
 * the later frames of its own connection, but only slows down the others.
 */

import type { EventQueue } from '../base/event-queue.ts';

/** TLS delivers a frame in records of this size. */
const PIECE_BYTES = 16_384;

interface Transfer {
  readonly frame: Uint8Array;
  readonly onPiece: (piece: Uint8Array, isLast: boolean) => void;
  offset: number;
}

/** One direction of a host's link. */
export class Bottleneck {
  private readonly queue: EventQueue;
  private readonly bytesPerSecond: number;
  /** The one-way latency, which the caller adds to each piece. */
  readonly latencyUs: number;
  carriedBytes = 0;
  /** The waiting frames of each connection, in the order of the connections' turns. */
  readonly #flows = new Map<object, Transfer[]>();
  #isBusy = false;

  constructor(queue: EventQueue, bytesPerSecond: number, latencyUs: number) {
    this.queue = queue;
    this.bytesPerSecond = bytesPerSecond;
    this.latencyUs = latencyUs;
  }

  /** Calls `onPiece` whenever a further piece of the frame has left. */
  carry(flow: object, frame: Uint8Array, onPiece: Transfer['onPiece']): void {
    this.#flows.getOrInsert(flow, []).push({ frame, onPiece, offset: 0 });
    if (!this.#isBusy) this.#sendNext();
  }

  /** Discards what a closed connection has not sent. */
  drop(flow: object): void {
    this.#flows.delete(flow);
  }

  #sendNext(): void {
    const [next] = this.#flows;
    this.#isBusy = next !== undefined;
    if (next === undefined) return;
    const [flow, transfers] = next;
    const pieces: (() => void)[] = [];
    let sizeBytes = 0;
    while (transfers.length > 0 && sizeBytes < PIECE_BYTES) {
      const transfer = transfers[0]!;
      const { frame, offset } = transfer;
      const piece = frame.subarray(offset, offset + PIECE_BYTES - sizeBytes);
      const isLast = (transfer.offset += piece.length) === frame.length;
      if (isLast) transfers.shift();
      sizeBytes += piece.length;
      pieces.push(() => transfer.onPiece(piece, isLast));
    }
    this.queue.after(Math.ceil((sizeBytes * 1_000_000) / this.bytesPerSecond), () => {
      this.carriedBytes += sizeBytes;
      const isOpen = this.#flows.get(flow) === transfers;
      if (isOpen) this.#flows.delete(flow);
      if (isOpen && transfers.length > 0) this.#flows.set(flow, transfers);
      if (isOpen) for (const deliver of pieces) deliver();
      this.#sendNext();
    });
  }
}

export interface HostLinkPlan {
  /** The bandwidth of each direction. */
  readonly bytesPerSecond: number;
  readonly roundTripMs: number;
}

export class HostLink {
  readonly outbound: Bottleneck;
  readonly inbound: Bottleneck;

  constructor(queue: EventQueue, { bytesPerSecond, roundTripMs }: HostLinkPlan) {
    this.outbound = new Bottleneck(queue, bytesPerSecond, 500 * roundTripMs);
    this.inbound = new Bottleneck(queue, bytesPerSecond, 500 * roundTripMs);
  }

  get carriedBytes(): number {
    return this.outbound.carriedBytes + this.inbound.carriedBytes;
  }
}

/** A process without a `HostLink` is in the central site. Between two links, only the sender's counts. */
export function bottleneckBetween(from?: HostLink, to?: HostLink): Bottleneck | undefined {
  return from === to ? undefined : (from?.outbound ?? to?.inbound);
}
