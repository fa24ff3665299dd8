/**
 * The implementation of `FileSystem` for one run ("life") of a simulated process.
 *
 * Asynchronous calls complete through the event queue, never inline. When the process dies, calls
 * in flight may partly take effect, but their callbacks never run. After that, every call throws.
 */

import type {
  FileHandle,
  FileStatus,
  FileSystem,
  FileSystemError,
  ReadDone,
} from '../../../core/base/platform/ports/index.ts';
import { assert } from '../../../core/base/assert.ts';
import type { FileNode } from './directory.ts';
import { endDirectorySync } from './directory.ts';
import { diskError } from './disk-error.ts';
import type { Faults } from './faults.ts';
import type { Volume } from './volume.ts';

type Done = (error: Error | undefined) => void;

/** An asynchronous call that is in flight. */
interface Operation {
  readonly isSync?: boolean;
  /** Applies the call to the disk, and returns its error if it fails. */
  readonly end: () => FileSystemError | undefined;
  /** Applies whatever part of the call takes effect although the process has died. */
  readonly abandon: () => void;
}

export interface ProcessFilesOptions {
  readonly volume: Volume;
  readonly faults: Faults;
  readonly after: (delayUs: number, run: () => void) => void;
  /** Holds a sync after its normal latency, while the disk is slow. Default: no delay. */
  readonly delaySync?: (end: () => void) => void;
  readonly process: ProcessEvents;
}

/** Callbacks into the process. `tell` delays a completion while the process is stopped. */
export interface ProcessEvents {
  readonly tell: (news: () => void) => void;
  readonly onRenamed: (path: string) => void;
  /**
   * Called once a removal by `startRemove` is durable, that is, after a later `startDirectorySync`
   * has succeeded. The synchronous `remove` is not reported.
   */
  readonly onRemoved: (path: string) => void;
}

export class ProcessFiles implements FileSystem {
  readonly #volume: Volume;
  readonly #faults: Faults;
  readonly #after: ProcessFilesOptions['after'];
  readonly #delaySync: ProcessFilesOptions['delaySync'];
  readonly #process: ProcessEvents;
  readonly #inFlight = new Set<Operation>();
  /** The files that `startRemove` has removed and that `onRemoved` has not reported yet. */
  readonly #removed = new Set<string>();
  #isDead = false;

  constructor({ volume, faults, after, delaySync, process }: ProcessFilesOptions) {
    this.#volume = volume;
    this.#faults = faults;
    this.#after = after;
    this.#delaySync = delaySync;
    this.#process = process;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  /** Marks the process as dead. Calls in flight may partly take effect. */
  die(): void {
    this.#isDead = true;
    for (const operation of this.#inFlight) operation.abandon();
    this.#inFlight.clear();
  }

  status(path: string): FileStatus | undefined {
    this.#call('stat', path);
    return this.#volume.status(path);
  }

  list(directory: string): readonly string[] {
    this.#call('scandir', directory);
    return [...this.#volume.directory(directory, 'scandir').entries.keys()];
  }

  makeDirectory(path: string): void {
    this.#call('mkdir', path);
    this.#volume.makeDirectory(path);
  }

  open(path: string, mode: 'read' | 'readWrite' | 'create'): FileHandle {
    this.#call('open', path);
    const file =
      mode === 'create' ? this.#volume.createFile(path) : this.#volume.file(path, 'open');
    return this.#handle(file, path, mode !== 'read');
  }

  readFile(path: string): Uint8Array {
    this.#call('read', path);
    const { contents } = this.#volume.file(path, 'read');
    return contents.read(0, contents.sizeBytes);
  }

  rename(from: string, to: string): void {
    this.#call('rename', from);
    this.#volume.rename(from, to);
    this.#process.onRenamed(to);
  }

  remove(path: string): void {
    this.#call('unlink', path);
    this.#volume.remove(path);
  }

  startRemove(path: string, done: Done): void {
    this.#assertAlive();
    const isFailing = this.#faults.isCallFailing('unlink', path);
    const end = (): FileSystemError | undefined => {
      if (isFailing) return diskError('EIO', 'unlink', path);
      if (this.#volume.find(path, 'unlink') === undefined)
        return diskError('ENOENT', 'unlink', path);
      this.#volume.remove(path);
      this.#removed.add(path);
      return undefined;
    };
    this.#startSync(path, end, done);
  }

  syncDirectory(path: string): void {
    this.#assertAlive();
    const error = this.#beginDirectorySync(path)();
    if (error !== undefined) throw error;
  }

  startDirectorySync(path: string, done: Done): void {
    this.#assertAlive();
    const end = this.#beginDirectorySync(path);
    const removed = [...this.#removed].filter((file) => file.startsWith(`${path}/`));
    this.#startSync(path, end, (error) => {
      for (const file of error === undefined ? removed : []) {
        if (this.#removed.delete(file)) this.#process.onRemoved(file);
      }
      done(error);
    });
  }

  freeBytes(path: string): number {
    this.#call('statfs', path);
    if (this.#volume.find(path, 'statfs') === undefined) throw diskError('ENOENT', 'statfs', path);
    if (this.#faults.isFilled) return 0;
    const freeBytes = this.#faults.capacityBytes - this.#volume.usedBytes;
    return Math.max(0, Math.min(freeBytes, Number.MAX_SAFE_INTEGER));
  }

  #handle(file: FileNode, path: string, isWritable: boolean): FileHandle {
    const { contents } = file;
    let isOpen = true;
    const enter = (action: string): void => {
      this.#assertAlive();
      if (!isOpen) throw diskError('EBADF', action, path);
    };
    const write = (bytes: Uint8Array, position: number): (() => FileSystemError | undefined) => {
      enter('write');
      if (!isWritable) throw diskError('EBADF', 'write', path);
      assert(!file.isBeingWritten, `D14: two writes of ${path} at a time`);
      return this.#beginWrite(file, path, { bytes, position });
    };
    return {
      read: (position, length) => {
        enter('read');
        this.#call('read', path);
        return contents.read(position, length);
      },
      startRead: (position, length, done) => {
        enter('read');
        this.#startRead(path, () => contents.read(position, length), done);
      },
      writeSync: (bytes, position) => {
        const error = write(bytes, position)();
        if (error !== undefined) throw error;
      },
      write: (bytes, position, done) => {
        const end = write(bytes, position);
        this.#startWrite(file, path, { bytes, position, end }, done);
      },
      sync: (done) => {
        enter('fsync');
        this.#startSync(path, this.#beginSync(file, path), done);
      },
      syncNow: () => {
        enter('fsync');
        const error = this.#beginSync(file, path)();
        if (error !== undefined) throw error;
      },
      size: () => {
        enter('fstat');
        this.#call('fstat', path);
        return contents.sizeBytes;
      },
      close: () => {
        enter('close');
        isOpen = false;
        this.#call('close', path);
      },
    };
  }

  /** Draws the fate of a write now, and returns a function that performs it. */
  #beginWrite(
    file: FileNode,
    path: string,
    { bytes, position }: { readonly bytes: Uint8Array; readonly position: number },
  ): () => FileSystemError | undefined {
    const fault = this.#faults.writeFault(path, bytes.length);
    return () => {
      const wantedBytes = fault?.prefixBytes ?? bytes.length;
      const sizeBytes = Math.min(wantedBytes, this.#writableBytes(file, position));
      const part = sizeBytes === bytes.length ? bytes : bytes.subarray(0, sizeBytes);
      this.#volume.write(file, part, position);
      if (fault !== undefined) return diskError(fault.code, 'write', path);
      if (sizeBytes === bytes.length) return undefined;
      this.#faults.report('full', `${sizeBytes} of ${bytes.length} bytes ${path}`);
      return diskError('ENOSPC', 'write', path);
    };
  }

  /** Returns how many bytes can be written at `position` before the disk is full. */
  #writableBytes({ contents }: FileNode, position: number): number {
    const { capacityBytes } = this.#faults;
    if (capacityBytes === Infinity) return Infinity;
    const freeBytes = Math.max(0, Math.floor(capacityBytes - this.#volume.usedBytes));
    return Math.max(0, contents.sizeBytes + freeBytes - position);
  }

  #beginSync({ contents }: FileNode, path: string): () => FileSystemError | undefined {
    const isFailing = this.#faults.isSyncFailing(path);
    const ticket = contents.beginSync();
    return () => {
      if (!isFailing) {
        contents.endSync(ticket);
        return undefined;
      }
      contents.failSync(ticket, () => this.#faults.hasPageArrived());
      return diskError('EIO', 'fsync', path);
    };
  }

  #beginDirectorySync(path: string): () => FileSystemError | undefined {
    const directory = this.#volume.directory(path, 'fsync');
    const isFailing = this.#faults.isSyncFailing(path);
    const upTo = this.#volume.lastChange;
    return () => {
      if (isFailing) return diskError('EIO', 'fsync', path);
      endDirectorySync(directory, upTo);
      return undefined;
    };
  }

  #startWrite(
    file: FileNode,
    path: string,
    write: {
      readonly bytes: Uint8Array;
      readonly position: number;
      readonly end: () => FileSystemError | undefined;
    },
    done: Done,
  ): void {
    const { bytes, position, end } = write;
    file.isBeingWritten = true;
    const operation = {
      end: () => {
        file.isBeingWritten = false;
        return end();
      },
      abandon: () => {
        file.isBeingWritten = false;
        const sizeBytes = Math.min(
          this.#faults.prefixBytes(bytes.length),
          this.#writableBytes(file, position),
        );
        this.#volume.write(file, bytes.subarray(0, sizeBytes), position);
      },
    };
    this.#start(operation, this.#faults.writeLatencyUs(path), done);
  }

  #startRead(path: string, read: () => Uint8Array, done: ReadDone): void {
    const isFailing = this.#faults.isCallFailing('read', path);
    const end = (): FileSystemError | undefined =>
      isFailing ? diskError('EIO', 'read', path) : undefined;
    this.#start({ end, abandon: () => undefined }, this.#faults.writeLatencyUs(path), (error) => {
      done(error, error === undefined ? read() : new Uint8Array(0));
    });
  }

  #startSync(path: string, end: () => FileSystemError | undefined, done: Done): void {
    const abandon = (): void => {
      if (this.#faults.hasSyncEnded()) end();
    };
    this.#start({ isSync: true, end, abandon }, this.#faults.syncLatencyUs(path), done);
  }

  #start(operation: Operation, latencyUs: number, done: Done): void {
    this.#inFlight.add(operation);
    const end = (): void => {
      if (!this.#inFlight.delete(operation)) return;
      const error = operation.end();
      this.#process.tell(() => done(error));
    };
    const delaySync = operation.isSync === true ? this.#delaySync : undefined;
    this.#after(latencyUs, delaySync === undefined ? end : () => delaySync(end));
  }

  #call(action: string, path: string): void {
    this.#assertAlive();
    if (this.#faults.isCallFailing(action, path)) throw diskError('EIO', action, path);
  }

  #assertAlive(): void {
    assert(!this.#isDead, 'a dead process called its file system');
  }
}
