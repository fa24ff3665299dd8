/** Forwards a port of loopback to another one. All its connections share one rate in each direction. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface LinkShape {
  readonly mbits: number;
  readonly roundTripMs: number;
}

/** Connections take turns in pieces of this size, so that a large frame does not stall the others. */
const PIECE_BYTES = 8_192;
/** Timers fire late, and the link makes up for that much. */
const SLACK_MS = 20;

export class NarrowLink {
  readonly #shape: LinkShape;
  readonly #server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  readonly #freeAtMs = { there: 0, back: 0 };
  #targetPort = 0;
  /** The bytes that have crossed the link in both directions. */
  crossedBytes = 0;

  constructor(shape: LinkShape) {
    this.#shape = shape;
  }

  /** The time that the link needs for `sizeBytes`, while other traffic takes `otherBytesPerSecond`. */
  timeMsOf(sizeBytes: number, otherBytesPerSecond = 0): number {
    return (1_000 * sizeBytes) / (125_000 * this.#shape.mbits - otherBytesPerSecond);
  }

  async listen(port: number, targetPort: number): Promise<void> {
    this.#targetPort = targetPort;
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
  }

  /** Closes the present connections, and still forwards new ones. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.reset();
  }

  #accept(near: Socket): void {
    const far = connect({ port: this.#targetPort, host: '127.0.0.1', noDelay: true });
    void this.#carry(near, far, 'there');
    void this.#carry(far, near, 'back');
  }

  async #carry(from: Socket, to: Socket, direction: 'there' | 'back'): Promise<void> {
    const delayMs = this.#shape.roundTripMs / 2;
    this.#sockets.add(from.on('error', () => undefined));
    try {
      for await (const chunk of from as AsyncIterable<Buffer>) {
        for (let at = 0; at < chunk.length && !to.destroyed; at += PIECE_BYTES) {
          const piece = chunk.subarray(at, at + PIECE_BYTES);
          const startMs = Math.max(this.#freeAtMs[direction], performance.now() - SLACK_MS);
          this.#freeAtMs[direction] = startMs + this.timeMsOf(piece.length);
          const waitMs = this.#freeAtMs[direction] - performance.now();
          if (waitMs > 0) await sleep(waitMs);
          this.crossedBytes += piece.length;
          setTimeout(() => to.write(piece), delayMs);
        }
      }
    } catch {
      // A connection that is reset ends like one that is closed.
    }
    this.#sockets.delete(from);
    setTimeout(() => to.destroySoon(), delayMs + SLACK_MS);
  }
}
