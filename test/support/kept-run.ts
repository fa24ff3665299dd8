/** A log on a disk in memory that keeps its compacted segments for an archive. */

import { setImmediate as nextTurn } from 'node:timers/promises';

import { PersistentStorage } from '../../src/core/io/storage/index.js';
import type { KeptPage } from '../../src/core/io/storage/kept/kept-reader.js';
import type { MemoryFileSystem } from './memory-file-system.js';
import { entry, StorageBench, texts } from './storage-bench.js';
import { writeSnapshot } from './write-snapshot.js';

export function numbers(fromIdx: number, toIdx: number): string[] {
  return Array.from({ length: toIdx - fromIdx }, (_, at) => String(fromIdx + at));
}

export class KeptRun {
  isWanted: boolean | undefined = true;

  private constructor(
    readonly bench: StorageBench,
    readonly log: PersistentStorage<Uint8Array>,
  ) {
    log.keptLog.segments.keepWhile(() => this.isWanted);
  }

  static async open(
    options: { fileSystem?: MemoryFileSystem; keptLogBytes?: number; segmentBytes?: number } = {},
  ) {
    const { fileSystem, keptLogBytes, segmentBytes = 4_096 } = options;
    const bench = new StorageBench({ fileSystem, logOptions: { segmentBytes } });
    const { storage } = await PersistentStorage.openOrCreate({ ...bench.options, keptLogBytes });
    return new KeptRun(bench, storage);
  }

  get files(): string[] {
    const names = this.bench.fileSystem.list('/data/log').filter((name) => name.endsWith('.kept'));
    return names.sort().map((name) => `/data/log/${name}`);
  }

  /** Each entry holds its index. Three of the default size fill a segment. */
  async decide(fromIdx: number, toIdx: number, sizeBytes = 900): Promise<void> {
    for (let idx = fromIdx; idx < toIdx; idx++) {
      this.log.submit([
        { kind: 'appendOnPrefix', fromIdx: idx, entries: [entry(idx, sizeBytes)] },
        { kind: 'setDecidedIdx', idx: idx + 1 },
      ]);
    }
    await this.log.flush();
  }

  async acceptUndecided(fromIdx: number, toIdx: number): Promise<void> {
    for (let idx = fromIdx; idx < toIdx; idx++) {
      this.log.submit([{ kind: 'appendOnPrefix', fromIdx: idx, entries: [entry('never', 900)] }]);
    }
    await this.log.flush();
  }

  /** A snapshot above the decided index stands for one from another node. */
  async compact(snapshotIdx: number): Promise<void> {
    await writeSnapshot(this.log.snapshots, snapshotIdx);
    this.log.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx: snapshotIdx }]);
    await this.log.flush();
    this.log.snapshots.removeCovered();
    await this.idle();
  }

  /** Runs the timers and the background work. */
  async idle(): Promise<void> {
    const { scheduler } = this.bench;
    do {
      for (const { delayMs } of scheduler.timers) scheduler.fire(delayMs);
      for (let i = 0; i < 60; i++) await nextTurn();
    } while (scheduler.timers.some(({ isCancelled }) => !isCancelled));
  }

  /** Returns every compacted entry that can be read, and skips the gaps as an archiver would. */
  async readAll(maxBytes = 2_000): Promise<string[]> {
    const toIdx = this.log.state().compactedIdx;
    const read: string[] = [];
    for (let fromIdx = 0; fromIdx < toIdx;) {
      const range = { fromIdx, toIdx, maxBytes };
      const page = await new Promise<KeptPage>((done) => this.log.keptLog.reader.read(range, done));
      if (page.kind === 'askLater') throw new Error(`entry ${fromIdx} is not readable`);
      if (page.kind === 'gone') fromIdx = page.nextIdx;
      for (const text of page.kind === 'gone' ? [] : texts(page.entries)) {
        if (text !== String(fromIdx)) throw new Error(`entry ${fromIdx} is read as "${text}"`);
        read.push(text);
        fromIdx += 1;
      }
    }
    return read;
  }
}
