/**
 * Limits the total size of the large requests that a node receives concurrently, so that many
 * partly sent requests cannot exhaust its memory (R9).
 *
 * The full size of a request is reserved when its first bytes arrive, so every admitted request can
 * complete. The others wait in FIFO order, unread, in their senders' socket buffers.
 */

import { MAX_RECEIVING_BYTES } from '../base/limits.ts';

export interface Reservation {
  readonly sizeBytes: number;
  isGranted: boolean;
  /** Called when a reservation that had to wait is granted. Not called for an immediate grant. */
  readonly granted: () => void;
}

export class ReceiveBudget {
  #reservedBytes = 0;
  readonly #waiting = new Set<Reservation>();

  reserve(sizeBytes: number, granted: () => void): Reservation {
    const isGranted = this.#waiting.size === 0 && this.#hasCapacityFor(sizeBytes);
    const reservation: Reservation = { sizeBytes, isGranted, granted };
    if (isGranted) this.#reservedBytes += sizeBytes;
    else this.#waiting.add(reservation);
    return reservation;
  }

  release(reservation: Reservation): void {
    if (reservation.isGranted) this.#reservedBytes -= reservation.sizeBytes;
    else this.#waiting.delete(reservation);
    for (const next of this.#waiting) {
      if (!this.#hasCapacityFor(next.sizeBytes)) break;
      this.#waiting.delete(next);
      this.#reservedBytes += next.sizeBytes;
      next.isGranted = true;
      next.granted();
    }
  }

  #hasCapacityFor(sizeBytes: number): boolean {
    return this.#reservedBytes + sizeBytes <= MAX_RECEIVING_BYTES;
  }
}
