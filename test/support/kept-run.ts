/** A log on a disk in memory that keeps its compacted files for an archive or an undo. */

import { setImmediate as nextTurn } from 'node:timers/promises';

import { PersistentStorage } from '../../src/core/log/storage/index.ts';
import type { KeptPage } from '../../src/core/log/storage/kept/kept-reader.ts';
import type { RecordedChange } from '../../src/core/store/wire/kept-flushes.ts';
import type { MemoryFileSystem } from './memory-file-system.ts';
import { entry, StorageBench, texts } from './storage-bench.ts';
import { writeSnapshot } from './write-snapshot.ts';
import { keepForUndo, undoFilesOf } from '../../src/core/store/undo/undo-files.ts';

export function numbers(fromIdx: number, toIdx: number): string[] {
  return Array.from({ length: toIdx - fromIdx }, (_, at) => String(fromIdx + at));
}

export function changeAt(index: number, fields: Partial<RecordedChange> = {}): RecordedChange {
  return {
    index,
    timeMs: 0,
    change: 'flushed',
    databases: [0],
    user: 'shop',
    credential: undefined,
    keyCount: 5,
    sizeBytes: 1_000,
    replacement: undefined,
    dropped: undefined,
    ...fields,
  };
}

interface Options {
  fileSystem?: MemoryFileSystem;
  keptLogBytes?: number;
  keepForUndoMs?: number;
  keepForUndoBytes?: number;
  segmentBytes?: number;
  hasArchive?: boolean;
}

export class KeptRun {
  readonly bench: StorageBench;
  readonly log: PersistentStorage<Uint8Array>;
  isWanted: boolean | undefined;
  appliedIdx = 0;
  forgottenIdx = 0;
  wallMs = 0;

  private constructor(
    bench: StorageBench,
    log: PersistentStorage<Uint8Array>,
    isWanted: boolean | undefined,
  ) {
    this.bench = bench;
    this.log = log;
    this.isWanted = isWanted;
    log.keptLog.segments.keepWhile(() => this.isWanted);
    this.flushes.attach({
      appliedIdx: () => this.appliedIdx,
      forgottenIdx: () => this.forgottenIdx,
      wallMs: () => this.wallMs,
    });
    this.load(log.state().snapshotIdx);
  }

  static async open({
    fileSystem,
    segmentBytes = 4_096,
    hasArchive = true,
    keptLogBytes,
    ...bounds
  }: Options = {}) {
    const bench = new StorageBench({ fileSystem, logOptions: { segmentBytes } });
    const { storage } = await PersistentStorage.openOrCreate({
      ...bench.options,
      keptLogBytes,
      retention: keepForUndo(bounds),
    });
    return new KeptRun(bench, storage, hasArchive);
  }

  /** Opens a copy of the disk, as after a kill. */
  restarted(options: Options = {}): Promise<KeptRun> {
    const fileSystem = this.bench.fileSystem.copy();
    return KeptRun.open({ fileSystem, hasArchive: this.isWanted === true, ...options });
  }

  get flushes() {
    return undoFilesOf(this.log.keptLog);
  }

  get snapshots(): number[] {
    return this.bench.fileSystem
      .list('/data/snap')
      .toSorted()
      .map((name) => parseInt(name, 16));
  }

  get hasRecord(): boolean {
    return this.bench.fileSystem.list('/data').includes('FLUSHES');
  }

  load(snapshotIdx: number): void {
    this.appliedIdx = snapshotIdx;
    this.flushes.snapshotLoaded(snapshotIdx);
  }

  /** Decides and applies an entry that is a flush, unless `fields` says otherwise. */
  async change(index: number, fields: Partial<RecordedChange> = {}): Promise<void> {
    await this.decide(index, index + 1);
    this.flushes.add(changeAt(index, fields));
  }

  /** Checks the disk, as a node does every second. */
  async poll(): Promise<void> {
    this.log.diskRoom();
    await this.idle();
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
    this.appliedIdx = toIdx;
  }

  acceptUndecided(fromIdx: number, toIdx: number): Promise<void> {
    return this.accept(fromIdx, toIdx, 'never');
  }

  async accept(fromIdx: number, toIdx: number, text?: string): Promise<void> {
    for (let idx = fromIdx; idx < toIdx; idx++) {
      this.log.submit([
        { kind: 'appendOnPrefix', fromIdx: idx, entries: [entry(text ?? idx, 900)] },
      ]);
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

  readAll(maxBytes?: number): Promise<string[]> {
    return readKeptEntries(this.log, maxBytes);
  }
}

/** Returns every compacted entry that can be read, and skips the gaps as an archiver would. */
export async function readKeptEntries(
  log: PersistentStorage<Uint8Array>,
  maxBytes = 2_000,
): Promise<string[]> {
  const toIdx = log.state().compactedIdx;
  const read: string[] = [];
  for (let fromIdx = 0; fromIdx < toIdx;) {
    const range = { fromIdx, toIdx, maxBytes };
    const page = await new Promise<KeptPage>((done) => log.keptLog.reader.read(range, done));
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
