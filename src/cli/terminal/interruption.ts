/**
 * For commands that must put something right before they end, whatever ends them.
 *
 * Between `begin` and `end`, Ctrl-C, SIGTERM, a closed terminal and an answer that nobody reads or
 * that cannot be written all become one abort. A second Ctrl-C ends the command at once.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { OmnikvError } from '../../core/errors.js';
import { answerLoss } from './end-process.js';

const SIGNALS = ['SIGTERM', 'SIGHUP', 'SIGPIPE'] as const;

export class Interruption {
  readonly #abort = new AbortController();
  readonly #onSignal = (name: NodeJS.Signals, signalNumber?: number): void => {
    // The kernel's own SIGPIPE is of any socket: a node that closed one is no reader that went.
    if (name !== 'SIGPIPE' || signalNumber === undefined) this.#abortBy(name);
  };
  #by = '';
  #isActive = false;

  get isInterrupted(): boolean {
    return this.#abort.signal.aborted;
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  begin(): void {
    if (this.#isActive) return;
    this.#isActive = true;
    for (const name of SIGNALS) process.on(name, this.#onSignal);
  }

  /** All is put right: from now on signals do what they always do. */
  end(): void {
    this.#isActive = false;
    for (const name of SIGNALS) process.removeListener(name, this.#onSignal);
  }

  /** Ctrl-C. False if it ends the command at once. */
  interrupt(): boolean {
    if (!this.#isActive || this.isInterrupted) return false;
    this.#abortBy('SIGINT');
    return true;
  }

  #abortBy(signal: NodeJS.Signals): void {
    if (!this.isInterrupted) this.#by = signal;
    this.#abort.abort();
  }

  /** Ends early if it is interrupted. */
  async sleep(durationMs: number): Promise<void> {
    await sleep(durationMs, undefined, { signal: this.signal }).catch(() => undefined);
  }

  /** Undefined if nothing interrupted the command. */
  error(message: string, suggestions = ['omnikv status']): OmnikvError | undefined {
    if (!this.isInterrupted) return undefined;
    const by = answerLoss() === undefined ? this.#by : 'its answers cannot be written';
    return new OmnikvError('OMNIKV_INTERRUPTED', `${message} (${by})`, { suggestions });
  }
}
