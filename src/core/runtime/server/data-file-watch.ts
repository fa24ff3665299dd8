/** Notices within a second that a segment or a snapshot was deleted, and starts its repair (D50). */

import { readdir } from 'node:fs/promises';

import { nodeClock } from '../../io/platform/node/node-clock.js';
import type { FileRepair } from '../../io/storage/repair/file-repair.js';
import type { NodeCondition } from '../../logic/wire/node-conditions.js';

const CHECK_MS = 1_000;
/** How long `status` mentions a finished repair, because the cause may delete the files again. */
const WARNING_MS = 24 * 60 * 60 * 1_000;
/** A node reserves enough descriptors for this many handles, whatever `ulimit -n` is (R9). */
const MIN_HANDLES = 16;
/** An upper bound for the descriptors that a node's clients, handshakes and peers use. */
const CONNECTION_FILES = 2_048;

export class DataFileWatch {
  readonly #repair: FileRepair;
  #timer: NodeJS.Timeout | undefined;
  #lastRepair = { count: 0, atMs: -Infinity };

  constructor(repair: FileRepair) {
    this.#repair = repair;
  }

  get conditions(): NodeCondition[] {
    const { isRepairing, obstacle } = this.#repair;
    if (isRepairing) return [{ kind: 'filesDeleted', obstacle }];
    this.#noteRepairs();
    return nodeClock.nowMs() - this.#lastRepair.atMs < WARNING_MS
      ? [{ kind: 'filesRewritten' }]
      : [];
  }

  start(openFileLimit: number): void {
    this.#repair.watch(Math.max(MIN_HANDLES, Math.floor((openFileLimit - CONNECTION_FILES) / 2)));
    this.#timer = setTimeout(() => void this.#check(), CHECK_MS).unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Lists the files in a pool thread, so that a stalled disk does not block the event loop (R8). */
  async #check(): Promise<void> {
    const paths = new Set<string>();
    for (const directory of this.#repair.directories) {
      for (const name of await readdir(directory).catch(() => []))
        paths.add(`${directory}/${name}`);
    }
    if (this.#timer === undefined) return;
    this.#timer.refresh();
    if (this.#repair.needsCheck(paths)) this.#repair.check();
    this.#noteRepairs();
  }

  #noteRepairs(): void {
    const count = this.#repair.repairCount;
    if (count > this.#lastRepair.count) this.#lastRepair = { count, atMs: nodeClock.nowMs() };
  }
}
