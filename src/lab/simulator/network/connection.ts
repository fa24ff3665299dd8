/**
 * A one-way byte stream from the node that dialled to the node that accepted.
 *
 * It is FIFO, like a socket: chunks wait in one queue, and only the head has a scheduled event.
 * Only frames sent with `sendApart` can be reordered. They never arrive inside another frame, so
 * the receiver always sees a sequence of whole frames. Nothing arrives after `end`.
 */

import type { EventQueue } from '../base/event-queue.ts';
import type { Path } from './path.ts';

/** A slow link delivers a frame in pieces of this size. */
const PIECE_BYTES = 4_096;

interface Chunk {
  readonly bytes: Uint8Array;
  readonly arrivalUs: number;
  readonly isFrameEnd: boolean;
}

export interface ConnectionOptions {
  readonly path: Path;
  readonly queue: EventQueue;
  readonly onChunk: (bytes: Uint8Array) => void;
  /** Called after `endAfterPrefix`, once the surviving prefix has been delivered. */
  readonly onStreamEnd: () => void;
}

export class Connection {
  readonly path: Path;
  readonly #options: ConnectionOptions;
  readonly #queue: EventQueue;
  #chunks: Chunk[] = [];
  #first = 0;
  #waitingBytes = 0;
  #lastArrivalUs = 0;
  #isInsideFrame = false;
  /** Out-of-order frames that wait for a partly delivered frame to finish. */
  #apart: Uint8Array[] = [];
  #state: 'open' | 'draining' | 'ended' = 'open';

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.path = options.path;
    this.#queue = options.queue;
  }

  get isEnded(): boolean {
    return this.#state !== 'open';
  }

  /** The number of bytes that were sent and have not arrived. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** With `splitAt`, the frame arrives in two chunks, each with its own latency. */
  send(frame: Uint8Array, splitAt?: number): void {
    if (this.#state !== 'open') return;
    if (this.path.bottleneck !== undefined) {
      this.path.bottleneck.carry(this, frame, (piece, isFrameEnd) => {
        if (this.#state === 'open') this.#enqueue(piece, { isFrameEnd });
      });
    } else if (this.path.weather.bytesPerSecond !== undefined) {
      for (let at = 0; at < frame.length; at += PIECE_BYTES) {
        const end = at + PIECE_BYTES;
        this.#enqueue(frame.subarray(at, end), { isFrameEnd: end >= frame.length });
      }
    } else if (splitAt === undefined) {
      this.#enqueue(frame, { isFrameEnd: true });
    } else {
      this.#enqueue(frame.subarray(0, splitAt), { isFrameEnd: false });
      this.#enqueue(frame.subarray(splitAt), { isFrameEnd: true });
    }
  }

  /** Sends a frame outside the FIFO order. It arrives whole, between two other frames. */
  sendApart(frame: Uint8Array, delayUs: number): void {
    if (this.#state !== 'open') return;
    this.#queue.after(this.path.drawLatencyUs() + delayUs, () => {
      this.#arriveApart(frame);
    });
  }

  /** Ends the connection and drops everything in flight. */
  end(): void {
    this.#state = 'ended';
    this.path.bottleneck?.drop(this);
    this.#chunks = [];
    this.#first = 0;
    this.#apart = [];
    this.#waitingBytes = 0;
  }

  /**
   * Models the death of the sender. The kernel still delivers a random prefix of what was sent,
   * which may end inside a frame, and then the stream ends.
   */
  endAfterPrefix(): void {
    if (this.#state !== 'open') return;
    this.#state = 'draining';
    const { prng } = this.path;
    const kept = this.#chunks.slice(this.#first);
    const dropped = kept.splice(prng.int(0, kept.length));
    const torn = dropped[0];
    if (torn !== undefined && torn.bytes.length > 1 && prng.chance(0.5)) {
      const bytes = torn.bytes.subarray(0, prng.int(1, torn.bytes.length - 1));
      kept.push({ ...torn, bytes, isFrameEnd: false });
    }
    this.#chunks = kept;
    this.#first = 0;
    // The torn chunk is a copy, so the event that waits for the original would ignore it.
    if (kept.length === 1 && kept[0]?.isFrameEnd === false) this.#armHead();
    const lastArrivalUs = kept.at(-1)?.arrivalUs ?? 0;
    const endUs = Math.max(lastArrivalUs, this.#queue.nowUs + this.path.drawLatencyUs());
    this.#endAt(endUs);
  }

  #endAt(timeUs: number): void {
    this.#queue.at(timeUs, () => {
      if (this.#state !== 'draining') return;
      if (this.#first < this.#chunks.length) {
        // The link was clogged (stalled) in the meantime, so wait for the remaining chunks.
        this.#endAt(Math.max(this.path.clogUntilUs, this.#queue.nowUs + 1));
        return;
      }
      this.end();
      this.#options.onStreamEnd();
    });
  }

  #enqueue(bytes: Uint8Array, { isFrameEnd }: { readonly isFrameEnd: boolean }): void {
    const { path } = this;
    const departureUs = path.departureUs(this.#queue.nowUs, bytes.length);
    const arrivalUs = Math.max(departureUs + path.drawLatencyUs(), this.#lastArrivalUs);
    this.#lastArrivalUs = arrivalUs;
    this.#waitingBytes += bytes.length;
    this.#chunks.push({ bytes, arrivalUs, isFrameEnd });
    if (this.#chunks.length - this.#first === 1) this.#armHead();
  }

  #armHead(): void {
    const head = this.#chunks[this.#first];
    if (head === undefined) return;
    this.#queue.at(Math.max(head.arrivalUs, this.path.clogUntilUs), () => {
      // Ignore this event if the queue was emptied or its head has changed.
      if (this.#chunks[this.#first] !== head) return;
      if (this.#queue.nowUs < this.path.clogUntilUs) this.#armHead();
      else this.#deliver(head);
    });
  }

  #deliver(head: Chunk): void {
    const parts = this.#takeArrived(head);
    const { isFrameEnd } = parts.at(-1) ?? head;
    this.#armHead();
    this.#isInsideFrame = !isFrameEnd;
    const apart = this.#apart;
    if (isFrameEnd && apart.length > 0) this.#apart = [];
    this.#options.onChunk(parts.length === 1 ? head.bytes : joined(parts));
    if (isFrameEnd) for (const frame of apart) this.#arriveApart(frame);
  }

  /**
   * Removes the head and sometimes further chunks that are due, as a socket read coalesces data.
   */
  #takeArrived(head: Chunk): readonly Chunk[] {
    const chunks = this.#chunks;
    const parts = [head];
    this.#first++;
    for (let next = chunks[this.#first]; next !== undefined; next = chunks[this.#first]) {
      if (next.arrivalUs > this.#queue.nowUs || this.path.prng.chance(0.5)) break;
      parts.push(next);
      this.#first++;
    }
    for (const { bytes } of parts) this.#waitingBytes -= bytes.length;
    if (this.#first === chunks.length) {
      this.#chunks = [];
      this.#first = 0;
    }
    return parts;
  }

  #arriveApart(frame: Uint8Array): void {
    if (this.#state === 'ended') return;
    const { clogUntilUs } = this.path;
    if (this.#queue.nowUs < clogUntilUs) {
      this.#queue.at(clogUntilUs, () => {
        this.#arriveApart(frame);
      });
    } else if (this.#isInsideFrame) this.#apart.push(frame);
    else this.#options.onChunk(frame);
  }
}

function joined(parts: readonly Chunk[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { bytes }) => sum + bytes.length, 0));
  let offset = 0;
  for (const { bytes } of parts) {
    whole.set(bytes, offset);
    offset += bytes.length;
  }
  return whole;
}
