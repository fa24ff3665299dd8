/**
 * The ports: the interfaces through which other modules use the operating system.
 *
 * The platform module has the real adapters, and the simulator and tests supply their own. Calls on
 * the hot path take callbacks instead of returning promises, so that a simulator can control the
 * order in which they complete.
 */

/** The callback of a read. `bytes` is empty if there is an error. */
export type ReadDone = (error: Error | undefined, bytes: Uint8Array) => void;

/** An open file. Offsets are absolute. Only one write per file may be in progress (D14). */
export interface FileHandle {
  /** Reads up to `length` bytes at `position`; shorter only at the end of the file. */
  read(position: number, length: number): Uint8Array;
  /** Like `read`, but asynchronous (R8). `done` is never called synchronously. */
  startRead(position: number, length: number, done: ReadDone): void;
  /** Writes all bytes synchronously, or throws. While serving, use it only for small writes. */
  writeSync(bytes: Uint8Array, position: number): void;
  /** Writes all bytes or reports an error. `done` is never called synchronously. */
  write(bytes: Uint8Array, position: number, done: (error: Error | undefined) => void): void;
  /** Runs fdatasync. `done` is never called synchronously. */
  sync(done: (error: Error | undefined) => void): void;
  syncNow(): void;
  size(): number;
  /** The `FileStatus.identity` of the open file, whatever its name is now. Undefined if unknown. */
  identity?(): string | undefined;
  close(): void;
}

/**
 * A log segment that is open for writing (D15). Each write starts where the previous one ended, and
 * the file holds only zeros after that. Only one call may be in progress (D14).
 */
export interface LogFile {
  /**
   * Writes all bytes, and makes them durable if the log is configured to sync. `done` is never
   * called synchronously.
   */
  write(bytes: Uint8Array, position: number, done: (error: Error | undefined) => void): void;
  /** Like `write`, but blocks until it is done. Throws on failure. */
  writeNow(bytes: Uint8Array, position: number): void;
  /** Writes at most FILL_BYTES zeros, anywhere after the written data. Otherwise like `write`. */
  fill(position: number, length: number, done: (error: Error | undefined) => void): void;
  /**
   * Makes all writes durable, even if the log is configured not to sync. Calls `done` synchronously
   * if they already are.
   */
  sync(done: (error: Error | undefined) => void): void;
  /** See `FileHandle.identity`. */
  identity?(): string | undefined;
  /** Must not be called while another call is in progress. */
  close(): void;
}

/** Log files that bypass the page cache. Each write is durable when it completes (D32). */
export interface DirectFiles {
  /**
   * Opens an existing file whose data ends at `end`. Returns undefined if the file system or the
   * machine does not support direct writes.
   */
  open(path: string, end: number): LogFile | undefined;
  /** Creates a file next to one that `open` succeeded for. Throws EEXIST if the name is taken. */
  create(path: string): LogFile;
}

/**
 * A large file, such as a snapshot, that is written once sequentially and read in pieces. Only one
 * call may be in progress. No method calls `done` synchronously or blocks for long (R8).
 */
export interface LargeFile {
  /**
   * Appends to what this handle has written. The bytes are durable once a later `sync` completes.
   */
  append(bytes: Uint8Array, done: (error: Error | undefined) => void): void;
  sync(done: (error: Error | undefined) => void): void;
  /** Reads into `memory`, and fills it completely unless the file ends first. */
  read(position: number, memory: Uint8Array, done: ReadDone): void;
  /** Must not be called while another call is in progress. */
  close(): void;
}

/** Large files that bypass the page cache, so that they take less memory and CPU from the log. */
export interface LargeFiles {
  /** Opens an existing file. Returns undefined if direct I/O is not supported. */
  open(path: string): LargeFile | undefined;
}

/** Decides whether the next small sync may block the event loop (R8). Tracks one sync at a time. */
export interface SyncPace {
  readonly isQuick: boolean;
  /** `isOnLoop` says that the write blocks the event loop. A large one never does. */
  syncBegan(sizeBytes: number, isOnLoop: boolean): void;
  /** Reports that the sync succeeded, on either the event loop or a thread. */
  syncEnded(): void;
  /**
   * Reports that the log waits for a step of a segment switch, or that it no longer does. Such a
   * step can stall like a sync, but says nothing about the pace.
   */
  switchStep?(isWaiting: boolean): void;
}

/** The error that file and file system methods throw, or pass to `done`. */
export interface FileSystemError extends Error {
  /** A Node error code, such as ENOENT, EIO or ENOSPC. */
  readonly code: string;
}

export interface FileStatus {
  readonly kind: 'file' | 'directory' | 'other';
  readonly sizeBytes: number;
  /** Permission bits, as in 0o700. */
  readonly mode: number;
  /** The file's `dev:inode`, which is the same for all paths that lead to it. */
  readonly identity: string;
  /** An opaque value that changes with the content, name or permissions. Undefined if unknown. */
  readonly changedAt?: string;
}

/**
 * Files and directories. A failure is a `FileSystemError` (a Node errno in `code`), which is thrown
 * or passed to `done`. For a missing path, `status` returns undefined instead. New files are 0600,
 * new directories 0700 (D1).
 */
export interface FileSystem {
  status(path: string): FileStatus | undefined;
  /**
   * Whether `chmod` works in the directory. If not, its modes are meaningless. Defaults to true.
   */
  keepsPermissions?(directory: string): boolean;
  list(directory: string): readonly string[];
  makeDirectory(path: string): void;
  /** Opens a file. `create` opens a new one for reading and writing, or throws EEXIST. */
  open(path: string, mode: 'read' | 'readWrite' | 'create'): FileHandle;
  readFile(path: string): Uint8Array;
  rename(from: string, to: string): void;
  /** Removes a file or an empty directory. */
  remove(path: string): void;
  /**
   * Removes a file asynchronously, as a large one is slow (R8). Never calls `done` synchronously.
   */
  startRemove(path: string, done: (error: Error | undefined) => void): void;
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(path: string): void;
  /** Like `syncDirectory`, but asynchronous (R8). `done` is never called synchronously. */
  startDirectorySync(path: string, done: (error: Error | undefined) => void): void;
  freeBytes(path: string): number;
}

/** The file operations that the transport needs for a Unix socket (N1, N3). */
export interface SocketFiles {
  /**
   * Returns the kind of file at `path`, or undefined if there is none. Does not follow symlinks.
   */
  kindOf(path: string): 'socket' | 'other' | undefined;
  /** Returns the `dev:inode` at `path`, or undefined if there is none. Does not follow symlinks. */
  identityOf(path: string): string | undefined;
  remove(path: string): void;
  /**
   * Returns the mode of the directory that holds `path`, or 0700 if that mode lets others write but
   * the file system ignores `chmod`.
   */
  directoryMode(path: string): number;
  /** Runs `action`, which binds a socket at `path`, so that the socket gets mode 0600. */
  privately<T>(action: () => T, path: string): T;
}

/** A monotonic clock with an arbitrary origin. It never follows the wall clock (P12). */
export interface Clock {
  nowMs(): number;
}

/** The clocks of a host that outlive a process, in whole milliseconds. */
export interface HostTime {
  /** The Unix time, which may be wrong and may jump. */
  readonly wallMs: number;
  /** Identifies the boot, if the system can. Only uptimes of one boot are comparable. */
  readonly bootId: string | undefined;
  readonly uptimeMs: number;
}

export interface Timer {
  cancel(): void;
  /** Lets the process exit while the timer is pending. Virtual timers do not have this. */
  unref?(): void;
}

export interface Scheduler {
  /** Runs `task` once, after the events that are already pending. */
  defer(task: () => void): void;
  after(delayMs: number, task: () => void): Timer;
}

export interface Random {
  bytes(count: number): Uint8Array;
  /** Returns a uniform number in [0, 1). Never use it for secrets. */
  fraction(): number;
}

/** An exclusive lock on a data directory, which is released when the process dies (D29, D36). */
export interface DirectoryGuard {
  /**
   * Rejects with `OMNIKV_DATA_IN_USE` if the guard is already held. `directoryIdentity` is the
   * `dev:inode` of the directory, and `directory` is its path, if it has one.
   */
  acquire(directoryIdentity: string, directory?: string): Promise<HeldGuard>;
}

/**
 * Matches the names of the socket files with which a `DirectoryGuard` locks a directory (D36). They
 * hold no data and must not be copied.
 */
export const GUARD_FILE = /^(?:t|g-[0-9a-z]+-[0-9a-z]+-[0-9a-z]+)-[0-9a-f]{8}$/;

export interface HeldGuard {
  release(): Promise<void>;
}

export interface Logger {
  info(event: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(event: string, fields?: Readonly<Record<string, unknown>>): void;
  error(event: string, fields?: Readonly<Record<string, unknown>>): void;
}
