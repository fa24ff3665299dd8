/** Reads the working directory and environment on behalf of cluster commands and clients. */

import { tmpdir } from 'node:os';

/**
 * Returns the working directory. If it has been removed, this returns $PWD or `/` and does not
 * throw: a command with an explicit directory does not need it, and the search for a cluster can
 * start at a parent that still exists.
 */
export function workingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return process.env.PWD ?? '/';
  }
}

/** Returns the directories in which sockets may be placed. */
export function socketSurroundings(): {
  readonly runtimeDirectory: string | undefined;
  readonly temporaryDirectory: string;
} {
  return { runtimeDirectory: process.env.XDG_RUNTIME_DIR, temporaryDirectory: tmpdir() };
}
