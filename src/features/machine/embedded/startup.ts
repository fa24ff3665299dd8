/** The waiting that `replicate` does for other nodes. It has no deadline, but can be aborted. */

import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import { OmnikvError, UnknownOutcomeError } from '../../../core/base/errors.ts';
import { EXIT } from '../../../core/base/exit-status.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import type { EmbeddedSettings } from './settings.ts';

const POLL_MS = 25;
/** A longer wait is reported once, so that the program does not seem to hang. */
const QUIET_MS = 10_000;

export class Startup {
  readonly signal: AbortSignal;
  readonly #settings: EmbeddedSettings;
  readonly #given: AbortSignal | undefined;
  #reportAtMs = nodeClock.nowMs() + QUIET_MS;

  constructor(settings: EmbeddedSettings, signal: AbortSignal | undefined) {
    this.#settings = settings;
    this.#given = signal;
    // Each request to a peer listens to the signal, and Node warns about an eleventh listener.
    this.signal = AbortSignal.any(signal === undefined ? [] : [signal]);
    setMaxListeners(0, this.signal);
  }

  /**
   * Waits before the next attempt. If the signal has aborted, throws `OMNIKV_ABORTED` with `reason`
   * in its message.
   */
  async pause(reason: string): Promise<void> {
    if (nodeClock.nowMs() >= this.#reportAtMs) {
      this.#reportAtMs = Infinity;
      this.#settings.alert('start-delayed', `replicate() is still waiting: ${reason}`);
    }
    if (!this.signal.aborted) await sleep(POLL_MS);
    if (!this.signal.aborted) return;
    throw new OmnikvError('OMNIKV_ABORTED', `replicate() was aborted while it waited: ${reason}`, {
      cause: this.#given?.reason,
    });
  }

  /** Repeats a call for as long as it fails only because the cluster is unavailable. */
  async retry<Result>(call: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    let reason = 'no leader has answered yet';
    for (;;) {
      try {
        return await call(this.signal);
      } catch (error) {
        if (!(error instanceof OmnikvError)) throw error;
        const isPassing =
          error instanceof UnknownOutcomeError ||
          error.exit === EXIT.unavailable ||
          error.code === 'OMNIKV_TIMEOUT';
        if (!isPassing && !this.signal.aborted) throw error;
        if (!this.signal.aborted) reason = error.message;
        await this.pause(reason);
      }
    }
  }
}
