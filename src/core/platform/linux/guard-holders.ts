/**
 * Who holds the abstract guard of a data directory (D29)? The kernel knows, whatever became of the
 * files by which a process is usually found.
 *
 * `/proc/net/unix` lists the guards, and `/proc/PID/fd` those of one process. Like the guards
 * themselves, this sees one network namespace.
 */

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

import type { HeldDirectories } from '../ports/held-directories.js';

/** The prefix of every guard's name, before the `dev:inode`. */
export const GUARD_NAME = 'omnikv-data-';

/** `dev:inode` of the guarded directories, by the inode of the guard's socket. */
type Guards = ReadonlyMap<string, string>;

/** The zero byte before an abstract name shows as `@`, and so do those that Node adds behind it. */
const GUARD_LINE = new RegExp(`^(?:\\S+ +){6}(\\d+) @${GUARD_NAME}(\\d+:\\d+)@*$`);

export function readAbstractGuards(): HeldDirectories {
  const guards = readGuards();
  return {
    isEmpty: guards.size === 0,
    heldBy: (osPid) => (guards.size === 0 ? [] : [...new Set(guardsOf(osPid, guards))]),
    isHeld: (identity) => [...guards.values()].includes(identity),
  };
}

/** How many sockets guard this directory, under either spelling of the name. */
export function countAbstractGuards(identity: string): number {
  return [...readGuards().values()].filter((directory) => directory === identity).length;
}

/** None if the machine does not show them. */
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

/** Those of the process; none if it is gone, or if we may not look into it. */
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

/** A descriptor may be closed while we look. */
function readTarget(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}
