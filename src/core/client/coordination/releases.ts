/**
 * Releases tickets (a client's places in the queues of locks): at once if few releases are in
 * flight, and otherwise in batches.
 */

import { MAX_TICKETS_PER_OPERATION } from '../../store/kv/model/format-constants.ts';
import type { Sender } from '../client.ts';
import { Cancellation } from '../dispatch/cancellation.ts';

const MAX_IN_FLIGHT = 4;
const DEADLINE_MS = 5_000;
const ATTEMPT_MS = 1_000;

interface Release {
  readonly ticket: number;
  /** `wasGone` is true only if the reply proves that the ticket no longer existed. */
  readonly done: (wasGone: boolean) => void;
}

export class Releases {
  readonly #sender: Sender;
  readonly #queue: Release[] = [];
  #inFlightCount = 0;

  constructor(sender: Sender) {
    this.#sender = sender;
  }

  /** `done` is also called if the release fails, because the ticket then expires by its TTL. */
  release(ticket: number, done: Release['done']): void {
    this.#queue.push({ ticket, done });
    this.#sendQueued();
  }

  #sendQueued(): void {
    if (this.#queue.length === 0 || this.#inFlightCount >= MAX_IN_FLIGHT) return;
    const batch = this.#queue.splice(0, MAX_TICKETS_PER_OPERATION);
    const finish = (wereGone: boolean): void => {
      this.#inFlightCount -= 1;
      this.#sendQueued();
      for (const { done } of batch) done(wereGone);
    };
    this.#inFlightCount += 1;
    this.#sender.send(
      { kind: 'release', tickets: batch.map(({ ticket }) => ticket) },
      // The handle's own signal must not apply: aborting it is a common reason to release.
      { deadlineMs: DEADLINE_MS, attemptMs: ATTEMPT_MS, signal: new Cancellation() },
      { resolve: ({ count }) => finish(count === 0), reject: () => finish(false) },
    );
  }
}
