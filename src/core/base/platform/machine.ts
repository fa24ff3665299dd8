/**
 * Selects the adapters for the operating system that `system.ts` detects.
 *
 * Linux has its own adapters where they are faster or provide more information. All other systems
 * share the portable ones.
 */

import { lstatSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { residentBytes } from './node/resident-bytes.ts';
import type { HeldDirectories } from './ports/held-directories.ts';
import {
  newGroupMemoryGauge,
  readCpuQuota,
  readMemoryLimit,
  type GroupMemory,
} from './linux/control-group.ts';
import { NodeDirectFiles } from './linux/direct-files.ts';
import { linuxDirectoryGuard, namedGuard } from './linux/directory-guard.ts';
import { readAbstractGuards } from './linux/guard-holders.ts';
import {
  readHeldBytes,
  readMountPoints,
  readOomKillCount,
  readOpenFileLimit,
} from './linux/process-facts.ts';
import { closeInheritedFiles, inheritableFiles } from './linux/inherited-files.ts';
import { NodeLargeFiles } from './linux/large-files.ts';
import { networkDiskOf } from './linux/network-disk.ts';
import { linuxProcessList } from './linux/process-list.ts';
import { linuxProcesses, readProcessStat } from './linux/processes.ts';
import { setLowPriority } from './linux/session-priority.ts';
import { lowerOtherThreads } from './linux/thread-priority.ts';
import type { DirectFiles, DirectoryGuard, LargeFiles } from './ports/index.ts';
import { NamedDirectoryGuard } from './portable/directory-guard.ts';
import { readNamedGuards } from './portable/held-directories.ts';
import { reportOpenFileLimit } from './portable/open-file-limit.ts';
import { portableProcessList } from './portable/process-list.ts';
import { PortableProcesses } from './portable/processes.ts';
import type { ProcessList, ProcessTable } from './ports/processes.ts';
import { systemKind, unsupportedSystem } from './system.ts';

export interface Machine {
  readonly processes: ProcessTable;
  readonly processList: ProcessList;
  readonly guard: DirectoryGuard;
  /** Finds the processes that hold these data directories. Rejects if one of them is unreadable. */
  readHeldDirectories(paths: readonly string[]): Promise<HeldDirectories>;
  /**
   * Creates the direct I/O files for one log. Returns undefined if the system has no direct I/O.
   */
  newDirectFiles(): DirectFiles | undefined;
  /** Direct I/O for large files, or undefined if they go through the page cache. */
  readonly largeFiles: LargeFiles | undefined;
  /** The limit on open files and sockets. Node raises `ulimit -Sn` to `ulimit -Hn` at startup. */
  openFileLimit(): number;
  /**
   * The number of processes killed for lack of memory, or undefined if the system does not tell.
   */
  oomKillCount(): number | undefined;
  /**
   * Whether the main thread of a process runs or waits for a CPU, as opposed to being blocked.
   * Undefined if the system does not tell.
   */
  isRunnable(osPid: number): boolean | undefined;
  /** How many CPUs the quota of this process allows. Infinity if no quota is known. */
  cpuQuota(): number;
  /** The lowest limit on the memory of this process's control groups. Infinity if none is known. */
  memoryLimit(): number;
  /** Returns a function that measures the tightest of those groups, if any has a limit. */
  newGroupMemoryGauge(): () => GroupMemory | undefined;
  /** The memory that this process really holds, or NaN if that cannot be read now. */
  heldBytes(): number;
  /** The file descriptors that would leak into a child process. Empty except on Linux. */
  inheritableFiles(): readonly number[];
  /** Closes the descriptors that the parent has named in `OMNIKV_INHERITED_FILES` (S10). */
  closeInheritedFiles(): void;
  /**
   * Lowers or restores this process's CPU priority. Returns false if the caller should retry soon.
   * Does nothing except on Linux, where a lowered priority can be restored, and there only if the
   * process leads its session.
   */
  setLowPriority(isLowPriority: boolean): boolean;
  /**
   * Lowers the priority of all current threads except the event loop, if the system allows that.
   */
  lowerOtherThreads(): void;
  /**
   * Returns a function that tests whether a path is a mount point or a btrfs subvolume, across which
   * no file can be renamed. A link is neither. Only the Linux adapter detects a bind mount within one
   * file system.
   */
  newMountCheck(): (path: string) => boolean;
  /**
   * Returns the name of the network file system that holds `path`, or undefined if none is
   * detected.
   */
  networkDiskOf(path: string): string | undefined;
  /** A shell command, for error hints, that shows which process holds a data directory. */
  readonly holderCommand: string;
}

/** Resolves the links among the parents, but not the last name. */
export function withRealParents(path: string): string {
  return join(realpathSync(dirname(path)), basename(path));
}

/** On overlayfs, a file may have the device number of its layer, so only directories are compared. */
function isOtherDevice(path: string): boolean {
  const status = lstatSync(path);
  return status.isDirectory() && status.dev !== statSync(dirname(path)).dev;
}

const linux: Machine = {
  processes: linuxProcesses,
  processList: linuxProcessList,
  guard: linuxDirectoryGuard,
  async readHeldDirectories(paths) {
    const tables = [readAbstractGuards(), await readNamedGuards(namedGuard, paths)];
    return {
      isEmpty: tables.every((table) => table.isEmpty),
      heldBy: (osPid) => tables.flatMap((table) => table.heldBy(osPid)),
      isHeld: (identity) => tables.some((table) => table.isHeld(identity)),
    };
  },
  newDirectFiles: () => new NodeDirectFiles(),
  largeFiles: new NodeLargeFiles(),
  openFileLimit: readOpenFileLimit,
  oomKillCount: readOomKillCount,
  isRunnable: (osPid) => readProcessStat(osPid)?.state === 'R',
  cpuQuota: () => readCpuQuota(),
  memoryLimit: () => readMemoryLimit(),
  newGroupMemoryGauge: () => newGroupMemoryGauge(),
  heldBytes: readHeldBytes,
  inheritableFiles,
  closeInheritedFiles,
  setLowPriority: (isLowPriority) => setLowPriority(process.pid, isLowPriority),
  lowerOtherThreads: () => lowerOtherThreads(process.pid),
  newMountCheck() {
    const mounted = readMountPoints();
    return (path) => mounted.has(withRealParents(path)) || isOtherDevice(path);
  },
  networkDiskOf: (path) => networkDiskOf(path),
  holderCommand: 'ss -xlp | grep omnikv-data',
};

function createPortable(): Machine {
  const processes = new PortableProcesses();
  const guard = new NamedDirectoryGuard({
    isRunning: async (owner) => (await processes.inspect(processes.named(owner))) !== undefined,
  });
  return {
    processes,
    processList: portableProcessList,
    guard,
    readHeldDirectories: (paths) => readNamedGuards(guard, paths),
    newDirectFiles: () => undefined,
    largeFiles: undefined,
    openFileLimit: reportOpenFileLimit,
    oomKillCount: () => undefined,
    isRunnable: () => undefined,
    cpuQuota: () => Infinity,
    memoryLimit: () => Infinity,
    newGroupMemoryGauge: () => () => undefined,
    heldBytes: residentBytes,
    // Inherited descriptors cannot be told from Node's own here. On macOS, Node passes none on to
    // its children.
    inheritableFiles: () => [],
    closeInheritedFiles: () => undefined,
    setLowPriority: () => true,
    lowerOtherThreads: () => undefined,
    newMountCheck: () => isOtherDevice,
    networkDiskOf: () => undefined,
    holderCommand: 'lsof +D data',
  };
}

function choose(): Machine {
  const kind = systemKind();
  if (kind === 'linux') return linux;
  const portable = createPortable();
  if (kind === 'portable') return portable;
  // On an unsupported system the library still loads, and works with other storages.
  return { ...portable, guard: { acquire: () => Promise.reject(unsupportedSystem()) } };
}

export const machine = choose();
