/**
 * The one place that knows on which system we run.
 *
 * Linux has its own adapters if they know more or are faster. All other systems share the portable
 * ones. `system.ts` says which it is.
 */

import { lstatSync } from 'node:fs';
import { dirname } from 'node:path';

import { MAX_PORTABLE_SOCKET_PATH_BYTES, MAX_SOCKET_PATH_BYTES } from '../limits.js';
import type { HeldDirectories } from './ports/held-directories.js';
import { NodeDirectFiles } from './linux/direct-files.js';
import { linuxDirectoryGuard, namedGuard } from './linux/directory-guard.js';
import { readAbstractGuards } from './linux/guard-holders.js';
import { closeInheritedFiles } from './linux/inherited-files.js';
import { NodeLargeFiles } from './linux/large-files.js';
import { readMountPoints } from './linux/mount-points.js';
import { networkDiskOf } from './linux/network-disk.js';
import { readOomKillCount } from './linux/oom-kills.js';
import { readOpenFileLimit } from './linux/open-file-limit.js';
import { linuxProcesses } from './linux/processes.js';
import { setModest } from './linux/session-priority.js';
import { lowerOtherThreads } from './linux/thread-priority.js';
import type { DirectFiles, DirectoryGuard, LargeFiles } from './ports/index.js';
import { NamedDirectoryGuard } from './portable/directory-guard.js';
import { readNamedGuards } from './portable/held-directories.js';
import { reportOpenFileLimit } from './portable/open-file-limit.js';
import { PortableProcesses } from './portable/processes.js';
import type { ProcessTable } from './ports/processes.js';
import { systemKind, unsupportedSystem } from './system.js';

export interface Machine {
  readonly processes: ProcessTable;
  readonly guard: DirectoryGuard;
  /** Who holds the data directories in `parent`. */
  readHeldDirectories(parent: string): Promise<HeldDirectories>;
  /** For one log; undefined if all writes go through the page cache. */
  newDirectFiles(): DirectFiles | undefined;
  /** Undefined if they, too, go through the page cache. */
  readonly largeFiles: LargeFiles | undefined;
  /** The system cuts a longer path silently, or refuses it (N2). */
  readonly maxSocketPathBytes: number;
  /** Sockets included. Node raises `ulimit -Sn` to `ulimit -Hn` when it starts. */
  openFileLimit(): number;
  /** How many processes the kernel has killed for lack of memory; undefined if it does not say. */
  oomKillCount(): number | undefined;
  /** Call this before the program opens any file itself (S10). */
  closeInheritedFiles(): void;
  /**
   * Lets the other processes of this machine go first, or no longer. False: not now, try again soon. Where the system
   * has nothing that could be taken back, this does nothing.
   */
  setModest(isModest: boolean): boolean;
  /** The event loop goes before all other threads that this process has now, if the system can tell them apart. */
  lowerOtherThreads(): void;
  /** For paths without links. */
  newMountCheck(): (path: string) => boolean;
  /** The kind of network disk that a directory lies on; undefined: none that we know. */
  networkDiskOf(path: string): string | undefined;
  /** For people: what shows who has a data directory open. */
  readonly holderCommand: string;
}

const linux: Machine = {
  processes: linuxProcesses,
  guard: linuxDirectoryGuard,
  async readHeldDirectories(parent) {
    const tables = [readAbstractGuards(), await readNamedGuards(namedGuard, parent)];
    return {
      isEmpty: tables.every((table) => table.isEmpty),
      heldBy: (osPid) => tables.flatMap((table) => table.heldBy(osPid)),
      isHeld: (identity) => tables.some((table) => table.isHeld(identity)),
    };
  },
  newDirectFiles: () => new NodeDirectFiles(),
  largeFiles: new NodeLargeFiles(),
  maxSocketPathBytes: MAX_SOCKET_PATH_BYTES,
  openFileLimit: readOpenFileLimit,
  oomKillCount: readOomKillCount,
  closeInheritedFiles,
  setModest: (isModest) => setModest(process.pid, isModest),
  lowerOtherThreads: () => lowerOtherThreads(process.pid),
  newMountCheck() {
    const mounted = readMountPoints();
    return (path) => mounted.has(path);
  },
  networkDiskOf: (path) => networkDiskOf(path),
  holderCommand: 'ss -xlp | grep omnikv-data',
};

function createPortable(): Machine {
  const processes = new PortableProcesses();
  const guard = new NamedDirectoryGuard({
    isRunning: async (maker) => (await processes.look(processes.named(maker))) !== undefined,
  });
  return {
    processes,
    guard,
    readHeldDirectories: (parent) => readNamedGuards(guard, parent),
    newDirectFiles: () => undefined,
    largeFiles: undefined,
    maxSocketPathBytes: MAX_PORTABLE_SOCKET_PATH_BYTES,
    openFileLimit: reportOpenFileLimit,
    oomKillCount: () => undefined,
    // Nothing tells which of them are Node's own. On macOS, Node passes none on to its children.
    closeInheritedFiles: () => undefined,
    setModest: () => true,
    lowerOtherThreads: () => undefined,
    newMountCheck: () => (path) => lstatSync(path).dev !== lstatSync(dirname(path)).dev,
    networkDiskOf: () => undefined,
    holderCommand: 'lsof +D data',
  };
}

function choose(): Machine {
  const kind = systemKind();
  if (kind === 'linux') return linux;
  const portable = createPortable();
  if (kind === 'portable') return portable;
  // The library loads there, and runs with other storages.
  return { ...portable, guard: { acquire: () => Promise.reject(unsupportedSystem()) } };
}

export const machine = choose();
