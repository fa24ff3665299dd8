/**
 * Appends entries to an archive. Each writer begins a new log file, so it never touches the bytes
 * that a killed predecessor left half written.
 */

import {
  closeSync,
  constants,
  fdatasyncSync,
  openSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';

import { OmnikvError } from '../../base/errors.js';
import { wallTimeOf } from '../../logic/kv/operations/command-codec.js';
import { nodeFileSystem } from '../../io/platform/node/node-file-system.js';
import { withIo } from '../../io/storage/format/storage-errors.js';
import { unpackEntries } from '../../logic/wire/packed-entries.js';
import type { Segment } from './catalog.js';
import { encodeBlock, encodeLogEnd, encodeLogHead, pathOf, type LogEnd } from './format.js';

/** A log file is complete at this size. A tool that copies whole files sends the newest one again. */
const LOG_FILE_BYTES = 16 * 2 ** 20;
/** A larger sync could keep the disk from a node on the same host. */
const MAX_UNSYNCED_BYTES = 2 * 2 ** 20;

export interface LogStart {
  readonly directory: string;
  readonly clusterId: string;
  readonly idx: number;
  readonly untilMs: number;
  /** See `LogEnd.snapshotIdx`. */
  readonly snapshotIdx: number;
}

export class LogWriter {
  readonly #directory: string;
  #end: LogEnd;
  #files!: { readonly log: number; readonly end: number };
  #sizeBytes = 0;
  #unsyncedBytes = 0;

  constructor({ directory, clusterId, idx, untilMs, snapshotIdx }: LogStart) {
    this.#directory = directory;
    this.#end = { clusterId, firstIdx: idx, endIdx: idx, untilMs, snapshotIdx, isComplete: false };
    this.#open();
  }

  /** Marks the last log file of a killed writer as complete, with the entries that it has. */
  static seal(directory: string, clusterId: string, segment: Segment): void {
    if (segment.isComplete || segment.endIdx === segment.firstIdx) return;
    const path = pathOf(directory, 'end', segment.firstIdx);
    withIo(path, 'writing', () => {
      if (segment.sizeBytes !== undefined) {
        const log = openSync(pathOf(directory, 'log', segment.firstIdx), 'r+');
        fdatasyncSync(log);
        closeSync(log);
      }
      const bytes = encodeLogEnd({ ...segment, clusterId, isComplete: true });
      // Truncating the file first could leave it empty on a full disk.
      const end = openSync(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      writeFileSync(end, bytes);
      fdatasyncSync(end);
      closeSync(end);
    });
  }

  get endIdx(): number {
    return this.#end.endIdx;
  }

  get untilMs(): number {
    return this.#end.untilMs;
  }

  /** Appends packed entries, which must begin at `endIdx`. */
  append(packed: Uint8Array): void {
    const entries = unpackEntries(packed);
    if (!entries.ok) throw new OmnikvError('OMNIKV_PROTOCOL', entries.error.reason);
    if (entries.value.length === 0) return;
    if (this.#sizeBytes >= LOG_FILE_BYTES) this.nextFile();
    const { endIdx } = this.#end;
    let { untilMs } = this.#end;
    for (const entry of entries.value) untilMs = Math.max(untilMs, wallTimeOf(entry));
    this.#write(encodeBlock({ firstIdx: endIdx, untilMs, entries: packed }));
    this.#end = { ...this.#end, endIdx: endIdx + entries.value.length, untilMs };
    if (this.#unsyncedBytes >= MAX_UNSYNCED_BYTES) this.#commit();
  }

  /** Makes the entries durable, and records that no write from before `wallMs` is missing. */
  caughtUp(wallMs: number): void {
    this.#end = { ...this.#end, untilMs: Math.max(this.#end.untilMs, wallMs) };
    this.#commit();
  }

  /** Completes the current file unless it is empty, and continues in a new one. */
  nextFile(snapshotIdx = this.#end.snapshotIdx): void {
    const { firstIdx, endIdx } = this.#end;
    // The first entries of a run become usable only with the snapshot that follows them.
    if (endIdx === firstIdx || this.#end.snapshotIdx === 0)
      this.#end = { ...this.#end, snapshotIdx };
    if (endIdx === firstIdx) {
      this.#commit();
      return;
    }
    this.close();
    this.#end = { ...this.#end, firstIdx: endIdx, snapshotIdx, isComplete: false };
    this.#open();
  }

  /** An empty file stays incomplete, because the next writer will use its name. */
  close(): void {
    const { log, end } = this.#files;
    this.#end = { ...this.#end, isComplete: this.#end.endIdx > this.#end.firstIdx };
    this.#commit();
    this.#io('end', () => {
      fdatasyncSync(end);
      closeSync(end);
      closeSync(log);
    });
  }

  #open(): void {
    const create = (kind: 'log' | 'end'): number =>
      this.#io(kind, (path) => {
        // A file of this name has no entry, or this writer would begin after it.
        rmSync(path, { force: true });
        return openSync(path, 'wx', 0o600);
      });
    this.#files = { log: create('log'), end: create('end') };
    this.#sizeBytes = 0;
    this.#write(encodeLogHead(this.#end));
    this.#commit();
    this.#io('end', () => {
      fdatasyncSync(this.#files.end);
      nodeFileSystem.syncDirectory(this.#directory);
    });
  }

  #write(bytes: Uint8Array): void {
    this.#io('log', () => writeFileSync(this.#files.log, bytes));
    this.#sizeBytes += bytes.length;
    this.#unsyncedBytes += bytes.length;
  }

  /**
   * The end file never claims an entry that a power cut could lose (Y4). It is overwritten in place,
   * within one sector, because a temporary file could vanish under a copy.
   */
  #commit(): void {
    const { log, end } = this.#files;
    if (this.#unsyncedBytes > 0) this.#io('log', () => fdatasyncSync(log));
    this.#unsyncedBytes = 0;
    const bytes = encodeLogEnd(this.#end);
    this.#io('end', () => writeSync(end, bytes, 0, bytes.length, 0));
  }

  #io<Result>(kind: 'log' | 'end', run: (path: string) => Result): Result {
    const path = pathOf(this.#directory, kind, this.#end.firstIdx);
    return withIo(path, 'writing', () => run(path));
  }
}
