type Done = (error: Error | undefined) => void;

/**
 * Asynchronous forms of the file system calls that a node needs while it serves, so that a stalled
 * disk blocks a thread and not the event loop (R8). No method calls `done` synchronously.
 */
export interface AsyncFiles {
  /** Creates an empty file. Fails with EEXIST if the name is taken. */
  create(path: string, done: Done): void;
  /**
   * Replaces a file atomically through `<path>.tmp`: after a crash it holds either the old bytes or
   * the new ones. The new bytes are durable once the call has succeeded.
   */
  replace(path: string, bytes: Uint8Array, done: Done): void;
  freeBytes(path: string, done: (result: number | Error) => void): void;
}
