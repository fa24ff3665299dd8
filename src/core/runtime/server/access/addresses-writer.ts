/**
 * Saves `addresses.json` in the background. The addresses change when a node with a stalled disk is
 * replaced, and that node must keep answering (R8). One write runs at a time, and only the latest of
 * the waiting rosters is written. A failure is only logged, because the log can restore the file.
 */

import { encodeAddressesFile, type KnownRoster } from '../../../io/config/addresses-file.js';
import { reasonOf } from '../../../base/errors.js';
import type { AsyncFiles } from '../../../io/platform/ports/async-files.js';
import type { Logger } from '../../../io/platform/ports/index.js';

export class AddressesWriter {
  readonly #files: Pick<AsyncFiles, 'replace'>;
  readonly #path: string;
  readonly #logger: Logger;
  #waiting: KnownRoster | undefined;
  #saved: Promise<void> = Promise.resolve();

  constructor(files: Pick<AsyncFiles, 'replace'>, path: string, logger: Logger) {
    this.#files = files;
    this.#path = path;
    this.#logger = logger;
  }

  /** Resolves when the writes of all rosters so far have ended. Never rejects. */
  get saved(): Promise<void> {
    return this.#saved;
  }

  save(roster: KnownRoster): void {
    if (this.#waiting === undefined) this.#saved = this.#saved.then(() => this.#writeWaiting());
    this.#waiting = roster;
  }

  async #writeWaiting(): Promise<void> {
    const bytes = encodeAddressesFile(this.#waiting!);
    this.#waiting = undefined;
    const error = await new Promise<Error | undefined>((resolve) => {
      this.#files.replace(this.#path, bytes, resolve);
    });
    if (error !== undefined) this.#logger.warn('addresses-not-saved', { error: reasonOf(error) });
  }
}
