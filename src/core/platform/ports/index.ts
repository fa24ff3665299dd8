/**
 * The ports: everything that the other rooms need from the machine, as interfaces.
 *
 * The real adapters stand beside this file; the simulator and the tests bring others. Nothing on
 * the hot path returns a promise: completion is an event, so that its order can be controlled.
 */

/** No bytes with an error. */
export type ReadDone = (error: Error | undefined, bytes: Uint8Array) => void;

/** An open file. Offsets are absolute. One write at a time per file (D14). */
export interface FileHandle {
  /** Reads up to `length` bytes at `position`; shorter only at the end of the file. */
  read(position: number, length: number): Uint8Array;
  /** The same without waiting (R8). `done` is never called inline. */
  startRead(position: number, length: number, done: ReadDone): void;
  /** Synchronous and complete, or throws. For start-up and recovery. */
  writeSync(bytes: Uint8Array, position: number): void;
  /** Complete (short writes are continued inside), or an error. `done` is never called inline. */
  write(bytes: Uint8Array, position: number, done: (error: Error | undefined) => void): void;
  /** fdatasync. `done` is never called inline. */
  sync(done: (error: Error | undefined) => void): void;
  syncNow(): void;
  size(): number;
  close(): void;
}

/**
 * A segment of the log while it is written (D15): from the front to the back, each write beginning
 * where the last one ended, with zeros behind it. One call at a time (D14).
 */
export interface LogFile {
  /**
   * When `done` is called, everything is written, and on the disk if the log is synced. Never calls
   * it inline.
   */
  write(bytes: Uint8Array, position: number, done: (error: Error | undefined) => void): void;
  /** The same, but blocks until it is done. Throws on failure. */
  writeNow(bytes: Uint8Array, position: number): void;
  /** Writes zeros in the same way, anywhere after what was written; at most FILL_BYTES. */
  fill(position: number, length: number, done: (error: Error | undefined) => void): void;
  /**
   * Brings everything to the disk, even if the log is not synced. Calls `done` at once if it is
   * there already.
   */
  sync(done: (error: Error | undefined) => void): void;
  /** Only when nothing is under way. */
  close(): void;
}

/** Log files that are written past the page cache, each write on the disk when it ends (D32). */
export interface DirectFiles {
  /**
   * An existing file that is written up to `end`; undefined if the file system or the machine
   * refuses direct writes.
   */
  open(path: string, end: number): LogFile | undefined;
  /** A new file next to one that was opened. EEXIST if the name is taken. */
  create(path: string): LogFile;
}

/**
 * A large file beside the log: written once, from the front to the back, and read in pieces. One
 * call at a time; none calls `done` inline or holds the calling thread for long (R8).
 */
export interface LargeFile {
  /** Adds to what this handle has written. On the disk at the latest when a `sync` has ended. */
  append(bytes: Uint8Array, done: (error: Error | undefined) => void): void;
  sync(done: (error: Error | undefined) => void): void;
  /** Into `memory`; gives less than all of it only at the end of the file. */
  read(position: number, memory: Uint8Array, done: ReadDone): void;
  /** Only when nothing is under way. */
  close(): void;
}

/** Large files past the page cache, which would take memory and processor time from the log. */
export interface LargeFiles {
  /** An existing file; undefined if the file system or the machine refuses direct access. */
  open(path: string): LargeFile | undefined;
}

/** Whether the next sync of a few KiB may block the calling thread (R8). One sync at a time. */
export interface SyncPace {
  readonly isQuick: boolean;
  syncBegan(): void;
  /** It succeeded, wherever it ran. */
  syncEnded(): void;
}

/** What every call of a file or file system throws, or hands to `done`. */
export interface FileSystemError extends Error {
  /** A Node errno: ENOENT, EIO, ENOSPC … */
  readonly code: string;
}

export interface FileStatus {
  readonly kind: 'file' | 'directory' | 'other';
  readonly sizeBytes: number;
  /** Permission bits, as in 0o700. */
  readonly mode: number;
  /** `dev:inode`: two names of one directory have the same. */
  readonly identity: string;
  /** Another one after each change of content, name or permissions; undefined if that is not known. */
  readonly changedAt?: string;
}

/**
 * Files and directories. Everything throws `FileSystemError` (a Node errno in `code`) on failure.
 * New files are 0600, new directories 0700 (D1).
 */
export interface FileSystem {
  status(path: string): FileStatus | undefined;
  /** Whether permissions can be changed there. If not, they mean nothing. Default: yes. */
  keepsPermissions?(directory: string): boolean;
  list(directory: string): readonly string[];
  makeDirectory(path: string): void;
  /** `create` is exclusive: EEXIST if the name is taken. It opens for reading and writing. */
  open(path: string, mode: 'read' | 'readWrite' | 'create'): FileHandle;
  readFile(path: string): Uint8Array;
  rename(from: string, to: string): void;
  /** A file, or an empty directory. */
  remove(path: string): void;
  /** A file, without waiting: a large one takes long (R8). `done` is never called inline. */
  startRemove(path: string, done: (error: Error | undefined) => void): void;
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(path: string): void;
  /** The same without waiting (R8). `done` is never called inline. */
  startDirectorySync(path: string, done: (error: Error | undefined) => void): void;
  freeBytes(path: string): number;
}

/** What the transport needs of the file system around a Unix socket (N1, N3). */
export interface SocketFiles {
  /** What is at `path`, without following links; undefined if there is nothing. */
  kindOf(path: string): 'socket' | 'other' | undefined;
  /** `dev:inode` of what is at `path`, without following links; undefined if there is nothing. */
  identityOf(path: string): string | undefined;
  remove(path: string): void;
  /** Permission bits of the directory that holds `path`; 0700 if the file system keeps none. */
  directoryMode(path: string): number;
  /** Runs `action` with umask 0o177, so that what it creates is 0600, then restores the umask. */
  privately<T>(action: () => T): T;
}

/** Monotonic; its zero means nothing. Never the wall clock (P12). */
export interface Clock {
  nowMs(): number;
}

export interface Timer {
  cancel(): void;
}

export interface Scheduler {
  /** Runs once after the events that are already here. */
  defer(task: () => void): void;
  after(delayMs: number, task: () => void): Timer;
}

export interface Random {
  bytes(count: number): Uint8Array;
  /** Uniform in [0, 1). For jitter, never for secrets. */
  fraction(): number;
}

/** Exclusive use of a data directory, freed by the kernel when the process dies (D29, D36). */
export interface DirectoryGuard {
  /**
   * Rejects with `OMNIKV_DATA_IN_USE` if another process holds it. `directory` is the one that the
   * identity belongs to, if there is one.
   */
  acquire(directoryIdentity: string, directory?: string): Promise<HeldGuard>;
}

/** The names of a guard's sockets in the directory (D36): no data, and not to be copied. */
export const GUARD_FILE = /^(?:t|g-[0-9a-z]+-[0-9a-z]+-[0-9a-z]+)-[0-9a-f]{8}$/;

export interface HeldGuard {
  release(): Promise<void>;
}

export interface Logger {
  info(event: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(event: string, fields?: Readonly<Record<string, unknown>>): void;
  error(event: string, fields?: Readonly<Record<string, unknown>>): void;
}
