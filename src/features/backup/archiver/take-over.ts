/**
 * Lets the archiver of `omnikv run` replace one that a command has started, which nothing would restart.
 *
 * A unit may lack the variables of that command's shell, and may see other files, such as a /tmp of
 * its own. The working archiver therefore stops only after this one has written to the same archive (Y67).
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { readBackupConfig } from '../cluster/backup-config.ts';
import { nowMs } from '../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { stopCompanion } from '../../../core/cluster/companions/companion-process.ts';
import { findArchiver, isPending } from '../cluster/archiver-record.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { tryBackup } from '../archive/index.ts';

/** The command that starts an archiver needs this long at most to see how the start has ended. */
const SETTLE_MS = 3_000;
/** The pause after a failed trial doubles up to this, because each trial lists the archive. */
const MAX_PAUSE_MS = 600_000;
/** The other archiver first stores its last entries, for which it allows 15 s. */
const STOP_MS = 20_000;

export class TakeOver {
  readonly #cluster: Cluster;
  readonly #logger: Logger;
  readonly #isLate: boolean;
  readonly #reason = new LastReason();
  #holderPid: number | undefined;
  /** Whether another archiver has been seen with an archive, which this one must then find too. */
  #expectsArchive = false;
  #pauseMs = SETTLE_MS;
  #dueAtMs = nowMs() + SETTLE_MS;

  /** `isLate` says that the backup was turned on after `omnikv run` had started. */
  constructor(cluster: Cluster, logger: Logger, isLate: boolean) {
    this.#cluster = cluster;
    this.#logger = logger;
    this.#isLate = isLate;
  }

  /** Resolves to true if this process may now claim the directory. It is called until it does. */
  async makeWay(signal: AbortSignal): Promise<boolean> {
    const holder = await findArchiver(this.#cluster);
    // A command that turns the backup on, or restarts it, is about to start an archiver. That one must
    // not lose its place to one that cannot work.
    if (holder === undefined && !this.#isLate && !this.#expectsArchive) return true;
    if (holder?.isSupervised === true) return false;
    this.#expectsArchive ||= holder?.state === 'running' || holder?.state === 'standby';
    if (holder?.osPid !== this.#holderPid || (holder !== undefined && isPending(holder))) {
      this.#holderPid = holder?.osPid;
      this.#pauseMs = SETTLE_MS;
      this.#dueAtMs = nowMs() + SETTLE_MS;
    }
    if (nowMs() < this.#dueAtMs || !(await this.#canReplace()) || signal.aborted) return false;
    if ((await findArchiver(this.#cluster))?.osPid !== holder?.osPid) return false;
    if (holder === undefined) return true;
    this.#logger.info('taking-over', { osPid: holder.osPid });
    await stopCompanion(holder, STOP_MS);
    return true;
  }

  async #canReplace(): Promise<boolean> {
    const reason = await this.#tryStore().catch((error: unknown) => {
      if (!(error instanceof OmnikvError)) throw error;
      return error.message;
    });
    if (reason === undefined) return true;
    if (this.#reason.changesTo(reason)) this.#logger.warn('not-supervised', { reason });
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
    this.#dueAtMs = nowMs() + this.#pauseMs;
    return false;
  }

  /** Returns why this process could not continue the archive. */
  async #tryStore(): Promise<string | undefined> {
    const config = readBackupConfig(this.#cluster);
    if (config === undefined) return 'the backup is off';
    const owner = await tryBackup(this.#cluster, config, () => undefined);
    if (owner !== undefined || !this.#expectsArchive) return undefined;
    return `${config.location} is empty for omnikv run, so the other archiver sees another place under that name`;
  }
}
