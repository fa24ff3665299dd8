/**
 * Frees the buffers of large requests and responses soon after their use.
 *
 * V8 starts a collection of the young generation when the heap fills, and buffers are outside the heap.
 * A process that passes on large values therefore piles up dead buffers, until V8 answers with
 * a full collection. A collection of the young generation frees them in a fraction of that time, and
 * malloc can then reuse their memory without asking the system.
 */

export interface DeadBufferPorts {
  /** The memory of all buffers, dead or alive. */
  bufferBytes(): number;
  /** Collects the young generation at the end of this turn of the event loop. */
  collectYoungSoon(): void;
}

const MiB = 1_024 * 1_024;
/** The buffers are measured after this much traffic. */
const CHECK_BYTES = MiB / 2;
/** This is within the spare memory that malloc keeps. */
const MAX_GROWTH_BYTES = 8 * MiB;

/** Only the processes of omnikv have a collector. A program that uses the client keeps V8's behaviour. */
const collectors = new Set<DeadBuffers>();
let uncheckedBytes = 0;

/** Reports bytes that a socket has received or sent. */
export function noteTraffic(sizeBytes: number): void {
  uncheckedBytes += sizeBytes;
  if (uncheckedBytes < CHECK_BYTES) return;
  uncheckedBytes = 0;
  for (const collector of collectors) collector.check();
}

export class DeadBuffers {
  readonly #ports: DeadBufferPorts;
  /** The lowest measurement since the last collection. */
  #lowestBytes = Infinity;

  constructor(ports: DeadBufferPorts) {
    this.#ports = ports;
  }

  start(): void {
    collectors.add(this);
  }

  stop(): void {
    collectors.delete(this);
  }

  check(): void {
    const sizeBytes = this.#ports.bufferBytes();
    this.#lowestBytes = Math.min(this.#lowestBytes, sizeBytes);
    if (sizeBytes - this.#lowestBytes < MAX_GROWTH_BYTES) return;
    this.#lowestBytes = sizeBytes;
    this.#ports.collectYoungSoon();
  }
}
