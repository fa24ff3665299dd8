/**
 * Saves a file such as `addresses.json` in the background. Its content changes when a node with a
 * stalled disk is replaced, and that node must keep answering (R8). One write runs at a time, and
 * only the latest of the waiting contents is written. A failure is only logged, because the node can
 * learn the content again.
 */

import { reasonOf } from '../errors.ts';
import type { AsyncFiles } from './ports/async-files.ts';
import type { Logger } from './ports/index.ts';

export interface CacheWriterOptions {
  readonly files: Pick<AsyncFiles, 'replace'>;
  readonly path: string;
  readonly logger: Logger;
  /** The event that is logged if a write fails. */
  readonly failureEvent: string;
}

export class CacheWriter {
  readonly #options: CacheWriterOptions;
  #waiting: Uint8Array | undefined;
  #saved: Promise<void> = Promise.resolve();

  constructor(options: CacheWriterOptions) {
    this.#options = options;
  }

  /** Resolves when all writes so far have ended. Never rejects. */
  get saved(): Promise<void> {
    return this.#saved;
  }

  save(bytes: Uint8Array): void {
    if (this.#waiting === undefined) this.#saved = this.#saved.then(() => this.#writeWaiting());
    this.#waiting = bytes;
  }

  async #writeWaiting(): Promise<void> {
    const { files, path, logger, failureEvent } = this.#options;
    const bytes = this.#waiting!;
    this.#waiting = undefined;
    const error = await new Promise<Error | undefined>((resolve) => {
      files.replace(path, bytes, resolve);
    });
    if (error !== undefined) logger.warn(failureEvent, { error: reasonOf(error) });
  }
}
