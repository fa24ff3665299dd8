/**
 * Asks the kernel which processes hold the guards of data directories. A guard is the abstract Unix
 * socket that a process binds to lock a directory (D29). This works even if the files that normally
 * identify a node's process are gone.
 *
 * `/proc/net/unix` lists all guards, and `/proc/PID/fd` those of one process. Like the guards
 * themselves, this is limited to one network namespace.
 */

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

import type { HeldDirectories } from '../ports/held-directories.ts';

/** The prefix of every guard's name, before the `dev:inode`. */
export const GUARD_NAME = 'omnikv-data-';

/** Maps the inode of each guard's socket to the `dev:inode` of the directory that it guards. */
type Guards = ReadonlyMap<string, string>;

/** The kernel prints each zero byte as `@`: the leading one, and any padding that Node adds. */
const GUARD_LINE = new RegExp(`^(?:\\S+ +){6}(\\d+) @${GUARD_NAME}(\\d+:\\d+)@*$`);

export function readAbstractGuards(): HeldDirectories {
  const guards = readGuards();
  return {
    isEmpty: guards.size === 0,
    heldBy: (osPid) => (guards.size === 0 ? [] : [...new Set(guardsOf(osPid, guards))]),
    isHeld: (identity) => [...guards.values()].includes(identity),
  };
}

/** Counts the sockets that guard this directory, with either the padded or the unpadded name. */
export function countAbstractGuards(identity: string): number {
  return [...readGuards().values()].filter((directory) => directory === identity).length;
}

/** Returns an empty map if `/proc/net/unix` cannot be read. */
function readGuards(): Guards {
  try {
    return parseGuards(readFileSync('/proc/net/unix', 'latin1'));
  } catch {
    return new Map();
  }
}

export function parseGuards(text: string): Guards {
  const guards = new Map<string, string>();
  if (!text.includes(GUARD_NAME)) return guards;
  for (const line of text.split('\n')) {
    const [, socket, directory] = GUARD_LINE.exec(line) ?? [];
    if (socket !== undefined && directory !== undefined) guards.set(socket, directory);
  }
  return guards;
}

/** Returns the directories that a process guards; none if it has exited or is inaccessible. */
function guardsOf(osPid: number, guards: Guards): readonly string[] {
  const directory = `/proc/${osPid}/fd`;
  return readEntries(directory).flatMap((name) => {
    const socket = /^socket:\[(\d+)\]$/.exec(readTarget(`${directory}/${name}`))?.[1] ?? '';
    return guards.get(socket) ?? [];
  });
}

function readEntries(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** Returns '' on failure, because a descriptor may be closed while the directory is scanned. */
function readTarget(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}
