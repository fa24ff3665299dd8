/**
 * Notices that the node could no longer start a gateway or the certificate issuer, before it has to.
 * The node keeps serving: one deployment prunes all hosts at once, so an exit would cost the quorum.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import type { Logger, Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';

const CHECK_MS = 10_000;

export interface InstallationWatchOptions {
  /** Rejects if a child process cannot be started. */
  readonly find: () => Promise<unknown>;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

export class InstallationWatch {
  /** What was missing at the last check. */
  problem: string | undefined;

  readonly #options: InstallationWatchOptions;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: InstallationWatchOptions) {
    this.#options = options;
  }

  start(): void {
    void this.#check();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #check(): Promise<void> {
    const { find, scheduler, logger } = this.#options;
    const reason = await find().then(() => undefined, reasonOf);
    if (this.#isStopped) return;
    if (reason !== undefined && reason !== this.problem)
      logger.warn('installation-gone', { reason });
    this.problem = reason;
    this.#timer = scheduler.after(CHECK_MS, () => void this.#check());
  }
}
