/**
 * Checks the data files whenever a client asks for the status, so that `stop` need not wait for the
 * periodic check. The status reports the age of the last check instead of awaiting the new one,
 * because a node with a stalled disk must still answer (R8).
 *
 * Dashboards poll the status too, and a thorough check for each poll would slow the writes. `stop`
 * therefore requests one with an empty file.
 */

import { unlink } from 'node:fs/promises';

import { nodeClock } from '../../base/platform/node/node-clock.ts';

/** Bounds the work that a client can cause by polling. */
const MIN_INTERVAL_MS = 250;

export class StatusFileCheck {
  readonly #requestFile: () => string;
  readonly #check: (isThorough: boolean) => Promise<void>;
  /** When the last finished check began. Opening the storage counts as the first one. */
  #checkedAtMs = nodeClock.nowMs();
  #isChecking = false;

  constructor(requestFile: () => string, check: (isThorough: boolean) => Promise<void>) {
    this.#requestFile = requestFile;
    this.#check = check;
  }

  /** Starts a check if one is due, and returns the age of the last finished one. */
  poll(): number {
    const nowMs = nodeClock.nowMs();
    const ageMs = Math.ceil(nowMs - this.#checkedAtMs);
    if (this.#isChecking || ageMs < MIN_INTERVAL_MS) return ageMs;
    this.#isChecking = true;
    const isRequested = unlink(this.#requestFile()).then(
      () => true,
      () => false,
    );
    void isRequested.then(this.#check).then(() => {
      this.#isChecking = false;
      this.#checkedAtMs = nowMs;
    });
    return ageMs;
  }
}
