/**
 * Lets a command clean up before it exits, whatever interrupts it.
 *
 * Between `begin` and `end`, Ctrl-C, SIGTERM, a closed terminal, a closed output pipe and a failed
 * write to the output all abort `signal`. A second Ctrl-C exits immediately.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { omnikv, type Advice } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { answerLoss, outputFailureListeners } from './end-process.ts';

const SIGNALS = ['SIGTERM', 'SIGHUP'] as const;

export class Interruption {
  readonly #abort = new AbortController();
  readonly #onSignal = (name: NodeJS.Signals): void => this.abort(name);
  readonly #onOutputFailure = (): void => this.abort('SIGPIPE');
  #by = '';
  #isActive = false;

  get isInterrupted(): boolean {
    return this.#abort.signal.aborted;
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Returns a signal that aborts this long after the interruption. */
  signalAfter(delayMs: number): AbortSignal {
    const later = new AbortController();
    this.signal.addEventListener('abort', () => setTimeout(() => later.abort(), delayMs).unref());
    return later.signal;
  }

  begin(): void {
    if (this.#isActive) return;
    this.#isActive = true;
    for (const name of SIGNALS) process.on(name, this.#onSignal);
    outputFailureListeners.add(this.#onOutputFailure);
  }

  /** After `begin`, makes SIGHUP call `reload` instead of interrupting the command. */
  reloadOnHangUp(reload: () => void): void {
    process.on('SIGHUP', reload).removeListener('SIGHUP', this.#onSignal);
  }

  /** Restores the default handling of signals once the cleanup is complete. */
  end(): void {
    this.#isActive = false;
    for (const name of SIGNALS) process.removeListener(name, this.#onSignal);
    outputFailureListeners.delete(this.#onOutputFailure);
  }

  /** Handles Ctrl-C. Returns false if the command should exit immediately. */
  interrupt(): boolean {
    if (!this.#isActive || this.isInterrupted) return false;
    this.abort('SIGINT');
    return true;
  }

  /** Interrupts the command. `by` names the signal or another cause. */
  abort(by: string): void {
    if (!this.isInterrupted) this.#by = by;
    this.#abort.abort();
  }

  /** Sleeps, and returns early if the command is interrupted. */
  async sleep(durationMs: number): Promise<void> {
    await sleep(durationMs, undefined, { signal: this.signal }).catch(() => undefined);
  }

  /** Undefined if nothing interrupted the command. */
  error(
    message: string,
    suggestions: readonly Advice[] = [omnikv`status`],
  ): OmnikvError | undefined {
    if (!this.isInterrupted) return undefined;
    const by = answerLoss() === undefined ? this.#by : 'its answers cannot be written';
    return new OmnikvError('OMNIKV_INTERRUPTED', `${message} (${by})`, { suggestions });
  }
}
