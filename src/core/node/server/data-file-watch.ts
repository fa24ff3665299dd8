/** Notices within a second that another program has changed a data file, and starts its repair (D50). */

import { readdir, stat } from 'node:fs/promises';

import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { statusOf } from '../../base/platform/node/node-file-system.ts';
import type { FileStatus } from '../../base/platform/ports/index.ts';
import type { FileRepair } from '../../log/storage/repair/file-repair.ts';
import type { NodeCondition } from '../../store/wire/node-conditions.ts';
import type { NodeStatus } from '../../store/wire/node-status.ts';

const CHECK_MS = 1_000;
/** How long `status` mentions a finished repair, because the cause may delete the files again. */
const WARNING_MS = 24 * 60 * 60 * 1_000;
/** A node reserves enough descriptors for this many handles, whatever `ulimit -n` is (R9). */
const MIN_HANDLES = 16;
/** An upper bound for the descriptors that a node's clients, handshakes and peers use. */
const CONNECTION_FILES = 2_048;

/** The node's snapshot, which makes the damaged segments that it covers unnecessary. */
export interface WatchedSnapshot {
  readonly verify: (done: () => void) => void;
  /** Whether there are damaged segments, and the snapshot has all their entries. */
  readonly coversDamage: () => boolean;
  /** Lets the log go on without those segments, once the snapshot is verified. */
  readonly dropDamage: () => void;
}

export class DataFileWatch {
  /** Called after each check, when `conditions` and the snapshot's owner have its result. */
  onChecked: (() => void) | undefined;
  readonly #repair: FileRepair;
  readonly #snapshot: WatchedSnapshot;
  /** The latest check, and the latest verification of the snapshot. */
  #checked = Promise.resolve();
  #verified = Promise.resolve();
  #snapshotVerificationCount = 0;
  #timer: NodeJS.Timeout | undefined;
  #lastRepair = { count: 0, atMs: -Infinity };

  constructor(repair: FileRepair, snapshot: WatchedSnapshot) {
    this.#snapshot = snapshot;
    this.#repair = repair;
  }

  /** Describes damage that the node cannot repair. A full disk and a running repair are none. */
  get damage(): string | undefined {
    const { hasLoss, obstacle } = this.#repair;
    return hasLoss && !this.#snapshot.coversDamage()
      ? (obstacle ?? 'a data file is lost')
      : undefined;
  }

  get conditions(): NodeCondition[] {
    const { isRepairing, hasGivenUp, obstacle, damagedPaths, asidePaths } = this.#repair;
    if (damagedPaths.length > 0 && !this.#snapshot.coversDamage())
      return [{ kind: 'filesDamaged', files: damagedPaths }];
    // Until the trim has removed a covered segment, a start would still reject the log.
    if (damagedPaths.length > 0 || hasGivenUp)
      return [{ kind: 'filesDeleted', obstacle: undefined }];
    if (isRepairing) return [{ kind: 'filesDeleted', obstacle }];
    this.#noteRepairs();
    return nodeClock.nowMs() - this.#lastRepair.atMs < WARNING_MS
      ? [{ kind: 'filesRewritten', setAside: asidePaths }]
      : [];
  }

  /** What a running check is doing, whose result `conditions` cannot show yet. */
  get progress(): Pick<NodeStatus, 'rereadSegmentCount' | 'isVerifyingChange'> {
    const { rereadCount, isVerifyingChange } = this.#repair;
    return {
      rereadSegmentCount: rereadCount || undefined,
      isVerifyingChange: isVerifyingChange || this.#snapshotVerificationCount > 0 || undefined,
    };
  }

  start(openFileLimit: number): void {
    const maxHandles = Math.max(MIN_HANDLES, Math.floor((openFileLimit - CONNECTION_FILES) / 2));
    this.#repair.watch(maxHandles, () => {
      this.#snapshotVerificationCount += 1;
      this.#verified = new Promise<void>((resolve) => this.#snapshot.verify(resolve)).finally(
        () => {
          this.#snapshotVerificationCount -= 1;
        },
      );
    });
    this.#timer = setTimeout(() => void this.checkNow(), CHECK_MS).unref();
  }

  /**
   * Resolves when `conditions` shows the changes that were made to the files before this call. Only a
   * thorough check finds every change to a segment that the log was writing at the time.
   */
  async checkNow(isThorough = false): Promise<void> {
    this.#checked = this.#checked.then(() => this.#check(isThorough));
    await this.#checked;
    this.#timer?.refresh();
    await this.#verified;
    if (this.#timer !== undefined) this.onChecked?.();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Lists the files in a pool thread, so that a stalled disk does not block the event loop (R8). */
  async #check(isThorough: boolean): Promise<void> {
    const statuses = new Map<string, FileStatus | undefined>();
    const logNames = await readdir(this.#repair.directories[0]).catch(() => []);
    for (const path of this.#repair.paths)
      statuses.set(path, await stat(path, { bigint: true }).then(statusOf, () => undefined));
    if (this.#timer === undefined) return;
    await new Promise<void>((resolve) => {
      this.#repair.inspect(
        resolve,
        { logNames, statusOf: (path) => statuses.get(path) },
        isThorough,
      );
    });
    if (this.#snapshot.coversDamage()) this.#snapshot.dropDamage();
    this.#noteRepairs();
  }

  #noteRepairs(): void {
    const count = this.#repair.repairCount;
    if (count > this.#lastRepair.count) this.#lastRepair = { count, atMs: nodeClock.nowMs() };
  }
}
