/** Rebuilds a state from a snapshot of an archive and the entries after it. */

import { nextTurn } from '../backup/ended.js';
import { readSnapshot } from '../backup/read-snapshot.js';
import { errorIdOf, OmnikvError, reasonOf } from '../../base/errors.js';
import { KvStateMachine } from '../../logic/kv/kv-state-machine.js';
import { decodeCommand, wallTimeOf } from '../../logic/kv/operations/command-codec.js';
import { nodeFileSystem } from '../../io/platform/node/node-file-system.js';
import { unsupportedFormat } from '../../io/storage/format/storage-errors.js';
import { formatTime, type ArchivedSnapshot, type Catalog } from './catalog.js';
import { pathOf } from './format.js';
import { describeStop, readLog } from './read-log.js';

/** The replay stops before the entry at `idx`, or before the first one from `timeMs` on. */
export interface ReplayLimit {
  readonly idx: number;
  readonly timeMs: number;
}

export class Replay {
  readonly stateMachine = new KvStateMachine();
  loggedBytes = 0;
  /** The latest time in the applied entries. It never falls, whatever the leaders' clocks did (Y1). */
  timeMs = 0;
  /** Called after each applied entry. */
  onApplied: ((index: number) => void) | undefined;
  readonly #catalog: Catalog;

  constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  async load({ idx, timeMs }: ArchivedSnapshot): Promise<void> {
    const path = pathOf(this.#catalog.directory, 'snapshot', idx);
    try {
      for (const { part } of readSnapshot(nodeFileSystem, path)) {
        if (part.kind === 'head') this.loggedBytes = part.loggedBytes;
        if (part.kind !== 'end') this.stateMachine.load(part);
        await nextTurn();
      }
    } catch (error) {
      if (errorIdOf(error) !== 'OMNIKV_CORRUPT_DATA') throw error;
      throw damaged(reasonOf(error), [
        'If the archive has an earlier snapshot, move this one away: the log then replaces it.',
      ]);
    }
    this.stateMachine.endLoading(idx);
    this.timeMs = timeMs;
  }

  /**
   * `limit.idx` must be within the snapshot's range. A file that lacks a needed entry is an error,
   * so the state is never older than requested (Y4). The parts of a command whose commit lies beyond
   * the limit change nothing (G20).
   */
  async run(limit: ReplayLimit): Promise<void> {
    const { directory, clusterId, segments } = this.#catalog;
    const { stateMachine } = this;
    for (const { firstIdx, endIdx, untilMs } of segments) {
      const toIdx = Math.min(endIdx, limit.idx);
      if (toIdx <= stateMachine.appliedIdx) continue;
      const name = { directory, clusterId, firstIdx };
      const blocks = readLog(name);
      while (stateMachine.appliedIdx < toIdx) {
        await nextTurn();
        const next = blocks.next();
        if (next.done === true) throw this.#lacking(describeStop(name, next.value));
        const { entries, firstIdx: blockIdx } = next.value;
        for (const entry of entries.slice(stateMachine.appliedIdx - blockIdx, toIdx - blockIdx)) {
          const timeMs = wallTimeOf(entry);
          if (timeMs >= limit.timeMs) return;
          this.timeMs = Math.max(this.timeMs, timeMs);
          this.#apply(entry, firstIdx);
        }
      }
      if (untilMs >= limit.timeMs) return;
    }
  }

  #apply(entry: Uint8Array, fileIdx: number): void {
    const index = this.stateMachine.appliedIdx;
    const command = decodeCommand(entry);
    if (!command.ok) {
      // The checksum holds, so a later version has written the entry.
      const path = pathOf(this.#catalog.directory, 'log', fileIdx);
      throw unsupportedFormat(path, `entry ${index}: ${command.error.reason}`);
    }
    this.stateMachine.apply(index, command.value);
    this.loggedBytes += entry.length;
    this.onApplied?.(index);
  }

  #lacking(reason: string): OmnikvError {
    const { appliedIdx } = this.stateMachine;
    return damaged(reason, [
      `--before ${appliedIdx} selects the last state before it, of ${formatTime(this.timeMs)}.`,
    ]);
  }
}

export function damaged(message: string, advice: readonly string[]): OmnikvError {
  return new OmnikvError('OMNIKV_CORRUPT_DATA', message, {
    suggestions: ['Fetch the file from another copy of the archive.', ...advice],
  });
}
