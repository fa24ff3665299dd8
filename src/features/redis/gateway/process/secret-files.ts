/**
 * Reloads a certificate or a password when the contents of its files change.
 *
 * The files are polled by their paths. Kubernetes renews a Secret by swapping a symbolic link in the
 * middle of the path, which changes neither the watched inode nor the time of the file's own link.
 */

import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';

import { reasonOf } from '../../../../core/base/errors.ts';
import { SECRET_FILE_CHECK_MS } from '../../../../core/base/limits.ts';
import type { Logger, Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';

export interface SecretFilesOptions {
  /** Names the log's events, such as `password-reloaded`. */
  readonly what: 'certificate' | 'password';
  readonly paths: () => readonly string[];
  /**
   * Reads the files, and returns whether they differ from what was in use. Throws if they cannot be
   * used, and must then leave everything as it was.
   */
  readonly load: () => boolean;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** No certificate or password is this large, so such a file is left to `load` to reject. */
const MAX_COMPARED_BYTES = 1_024 * 1_024;

export class SecretFiles {
  readonly #options: SecretFilesOptions;
  /** The digest of the contents at the last successful load. */
  #loaded: string | undefined;
  /** Why the last load failed. The same reason is not logged at every poll. */
  #failure: string | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: SecretFilesOptions) {
    this.#options = options;
    this.#pollLater();
  }

  /** Loads the files now, and logs the outcome even if nothing has changed. */
  reload(): void {
    this.#load({ logsAlways: true });
  }

  /** Reads in a pool thread, so that a stalled volume delays no command while nothing changes. */
  async poll(): Promise<void> {
    const digest = (await Promise.all(this.#options.paths().map(digestOf))).join();
    if (this.#isClosed || digest === this.#loaded) return;
    this.#loaded = this.#load({ logsAlways: false }) ? digest : undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #pollLater(): void {
    if (this.#isClosed) return;
    this.#timer = this.#options.scheduler.after(SECRET_FILE_CHECK_MS, () => {
      void this.poll().then(() => this.#pollLater());
    });
  }

  #load({ logsAlways }: { readonly logsAlways: boolean }): boolean {
    const { what, load, logger } = this.#options;
    const previous = this.#failure;
    try {
      const isChanged = load();
      this.#failure = undefined;
      if (isChanged || logsAlways || previous !== undefined) logger.info(`${what}-reloaded`);
      return true;
    } catch (error) {
      const reason = (this.#failure = reasonOf(error));
      if (logsAlways || reason !== previous) logger.warn(`${what}-not-reloaded`, { reason });
      return false;
    }
  }
}

/** Returns an empty string for a file that cannot be read. Opening a pipe could wait forever. */
async function digestOf(path: string): Promise<string> {
  try {
    const status = await stat(path);
    if (!status.isFile() || status.size > MAX_COMPARED_BYTES) return '';
    const bytes = await readFile(path);
    return createHash('sha256').update(bytes).digest('hex');
  } catch {
    return '';
  }
}
