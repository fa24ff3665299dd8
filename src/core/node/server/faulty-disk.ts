/**
 * Applies an injected disk fault to the ports of a node's storage (N11).
 *
 * Every asynchronous call that makes data durable waits here before it starts, so a node that is
 * killed during a stall has not synced the data, as with a real disk. The wait uses a timer, and
 * occupies neither the event loop nor a thread. Reads and the synchronous calls of recovery are
 * not affected, so a node with a fault can always start. A log with `sync = "never"` syncs its
 * writes while the fault lasts, because the fault would otherwise have no effect.
 */

import type {
  Clock,
  DirectFiles,
  FileHandle,
  FileSystem,
  LargeFile,
  LargeFiles,
  LogFile,
  Scheduler,
  SyncPace,
  Timer,
} from '../../base/platform/ports/index.ts';
import type { DiskFault } from '../../store/wire/disk-fault.ts';

/** The ports through which a storage reaches the disk. */
export interface DiskPorts {
  readonly fileSystem: FileSystem;
  readonly syncPace?: SyncPace | undefined;
  readonly isSyncForced?: (() => boolean) | undefined;
  readonly directFiles?: DirectFiles | undefined;
  readonly largeFiles?: LargeFiles | undefined;
}

interface HeldCall {
  readonly sinceMs: number;
  readonly start: () => void;
}

export class FaultyDisk {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  #fault: DiskFault | undefined;
  #expiresAtMs = Infinity;
  /** Oldest first. */
  readonly #held: HeldCall[] = [];
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(ports: { readonly clock: Clock; readonly scheduler: Scheduler }) {
    this.#clock = ports.clock;
    this.#scheduler = ports.scheduler;
  }

  get fault(): DiskFault | undefined {
    return this.#fault;
  }

  /**
   * Replaces the fault, also for the calls that are already waiting. Without `remainingMs` the
   * fault lasts until it is replaced.
   */
  set(fault: DiskFault | undefined, remainingMs = Infinity): void {
    if (this.#isClosed) return;
    this.#fault = fault;
    this.#expiresAtMs = this.#clock.nowMs() + remainingMs;
    this.#startDueCalls();
  }

  /** Ends the fault and ignores later ones, so that a stopping node can close its log cleanly. */
  close(): void {
    this.set(undefined);
    this.#isClosed = true;
  }

  wrap<Ports extends DiskPorts>(ports: Ports): Ports {
    const { fileSystem, syncPace, directFiles, largeFiles } = ports;
    return {
      ...ports,
      fileSystem: {
        ...fileSystem,
        open: (path, mode) => this.#handle(fileSystem.open(path, mode)),
        startDirectorySync: (path, done) => {
          this.#hold(() => fileSystem.startDirectorySync(path, done));
        },
      },
      syncPace: syncPace && this.#pace(syncPace),
      isSyncForced: () => this.#fault !== undefined,
      directFiles: directFiles && {
        open: (path, end) => {
          const file = directFiles.open(path, end);
          return file && this.#directFile(file);
        },
        create: (path) => this.#directFile(directFiles.create(path)),
      },
      largeFiles: largeFiles && {
        open: (path) => {
          const file = largeFiles.open(path);
          return file && this.#largeFile(file);
        },
      },
    } satisfies DiskPorts;
  }

  /** Keeps the log's writes off the event loop during a fault, because only those can wait. */
  #pace(pace: SyncPace): SyncPace {
    const isHealthy = (): boolean => this.#fault === undefined;
    return {
      get isQuick() {
        return isHealthy() && pace.isQuick;
      },
      syncBegan: (sizeBytes, isOnLoop) => pace.syncBegan(sizeBytes, isOnLoop),
      syncEnded: () => pace.syncEnded(),
      switchStep: (isWaiting) => pace.switchStep?.(isWaiting),
    };
  }

  #handle(file: FileHandle): FileHandle {
    return {
      read: (position, length) => file.read(position, length),
      startRead: (position, length, done) => file.startRead(position, length, done),
      writeSync: (bytes, position) => file.writeSync(bytes, position),
      write: (bytes, position, done) => file.write(bytes, position, done),
      sync: (done) => this.#hold(() => file.sync(done)),
      syncNow: () => file.syncNow(),
      size: () => file.size(),
      identity: () => file.identity?.(),
      close: () => file.close(),
    };
  }

  /** Each write of a direct file is also its sync. */
  #directFile(file: LogFile): LogFile {
    return {
      write: (bytes, position, done) => this.#hold(() => file.write(bytes, position, done)),
      writeNow: (bytes, position) => file.writeNow(bytes, position),
      fill: (position, length, done) => this.#hold(() => file.fill(position, length, done)),
      sync: (done) => file.sync(done),
      identity: () => file.identity?.(),
      close: () => file.close(),
    };
  }

  #largeFile(file: LargeFile): LargeFile {
    return {
      append: (bytes, done) => file.append(bytes, done),
      sync: (done) => this.#hold(() => file.sync(done)),
      read: (position, memory, done) => file.read(position, memory, done),
      close: () => file.close(),
    };
  }

  #hold(start: () => void): void {
    if (this.#fault === undefined) {
      start();
      return;
    }
    this.#held.push({ sinceMs: this.#clock.nowMs(), start });
    this.#startDueCalls();
  }

  #startDueCalls(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs >= this.#expiresAtMs) this.#fault = undefined;
    const fault = this.#fault;
    const delayMs = fault === undefined ? 0 : fault.kind === 'delay' ? fault.delayMs : Infinity;
    const dueCount = this.#held.filter(({ sinceMs }) => sinceMs + delayMs <= nowMs).length;
    const due = this.#held.splice(0, dueCount);
    this.#timer?.cancel();
    const nextMs = Math.min((this.#held[0]?.sinceMs ?? Infinity) + delayMs, this.#expiresAtMs);
    if (fault !== undefined && nextMs !== Infinity) {
      this.#timer = this.#scheduler.after(nextMs - nowMs, () => this.#startDueCalls());
    }
    for (const { start } of due) start();
  }
}
