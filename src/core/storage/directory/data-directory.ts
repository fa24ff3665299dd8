/**
 * Creates a data directory, and checks that an existing one may be used.
 *
 * A directory is made whole or not at all (D3): built as `<path>.tmp`, synced, renamed. One that
 * lacks its identity or its log is refused, never initialised: a server that forgot what it
 * promised is worse than one that is down (P10).
 */

import { hexOf } from '../../bytes.js';
import { OmnikvError } from '../../errors.js';
import {
  GUARD_FILE,
  type FileStatus,
  type FileSystem,
  type FileSystemError,
  type Random,
} from '../../platform/ports/index.js';
import { stateDraft } from '../format/batch-codec.js';
import {
  checkIdentity,
  checkPid,
  decodeIdentity,
  encodeIdentity,
  normalizeClusterId,
  recordSeed,
  type DirectoryIdentity,
} from '../format/identity.js';
import type { StorageIdentity } from '../format/persistent-storage-config.js';
import { recordBytes, writeRecord } from '../format/record.js';
import {
  encodeSegmentHeader,
  hex16,
  segmentFileName,
  SEGMENT_HEADER_BYTES,
} from '../format/segment-header.js';
import { dataMissing, ioError, withIo } from '../format/storage-errors.js';
import { EMPTY_STATE } from '../format/stored-state.js';

export const IDENTITY_FILE = 'IDENTITY';
export const LOCK_FILE = 'LOCK';
const LOG_DIRECTORY = 'log';
const SNAPSHOT_DIRECTORY = 'snap';
export const MEMBERSHIP_FILE = 'members.json';
const KNOWN_NAMES: ReadonlySet<string> = new Set([
  IDENTITY_FILE,
  LOCK_FILE,
  MEMBERSHIP_FILE,
  LOG_DIRECTORY,
  SNAPSHOT_DIRECTORY,
]);

export function logPathOf(path: string): string {
  return `${path}/${LOG_DIRECTORY}`;
}

export function snapshotPathOf(path: string): string {
  return `${path}/${SNAPSHOT_DIRECTORY}`;
}

/** Where the snapshot of all entries below `snapshotIdx` lies, in the data directory `path`. */
export function snapshotFile(path: string, snapshotIdx: number): string {
  return `${snapshotPathOf(path)}/${snapshotFileName(snapshotIdx)}`;
}

/** The snapshot of all entries below `snapshotIdx`. */
export function snapshotFileName(snapshotIdx: number): string {
  return `${hex16(snapshotIdx)}.snap`;
}

/** Undefined if it is no snapshot, or not a whole one. */
export function snapshotIdxOf(name: string): number | undefined {
  const digits = /^([0-9a-f]{16})\.snap$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

export interface CreateDataDirectoryOptions {
  readonly fileSystem: FileSystem;
  readonly random: Random;
  readonly path: string;
  /** Without one, the cluster id is random and the pid is 0, which no server has. */
  readonly identity?: StorageIdentity | undefined;
  /** The content of `members.json`, where a server does not write it at its first start. */
  readonly membership?: Uint8Array;
}

/**
 * Builds it as `<path>.tmp`, then renames it (D3). Does not open it. Throws OMNIKV_STORAGE_EXISTS
 * if anything but an empty directory is at the path.
 */
export function createDataDirectory(options: CreateDataDirectoryOptions): DirectoryIdentity {
  const { fileSystem, random } = options;
  const path = withoutTrailingSlash(options.path);
  const identity = drawIdentity(options.identity, random);
  checkIsFree(fileSystem, path);
  withIo(path, 'creating', () => {
    const parent = parentOf(path);
    makeMissingDirectories(fileSystem, parent);
    const temporary = `${path}.tmp`;
    removeUnfinished(fileSystem, temporary);
    fileSystem.makeDirectory(temporary);
    fileSystem.makeDirectory(logPathOf(temporary));
    fileSystem.makeDirectory(snapshotPathOf(temporary));
    const identityFile = `${temporary}/${IDENTITY_FILE}`;
    const { membership } = options;
    writeNewFile(fileSystem, `${identityFile}.tmp`, encodeIdentity(identity));
    if (membership !== undefined) {
      writeNewFile(fileSystem, `${temporary}/${MEMBERSHIP_FILE}`, membership);
    }
    fileSystem.rename(`${identityFile}.tmp`, identityFile);
    const firstSegment = `${logPathOf(temporary)}/${segmentFileName(1, 0)}`;
    writeNewFile(fileSystem, firstSegment, encodeFirstSegment(identity));
    fileSystem.syncDirectory(logPathOf(temporary));
    fileSystem.syncDirectory(snapshotPathOf(temporary));
    fileSystem.syncDirectory(temporary);
    fileSystem.rename(temporary, path);
    fileSystem.syncDirectory(parent);
  });
  return identity;
}

function drawIdentity(given: StorageIdentity | undefined, random: Random): DirectoryIdentity {
  const dirId = hexOf(random.bytes(16));
  if (given === undefined) return { clusterId: hexOf(random.bytes(16)), pid: 0, dirId };
  checkPid(given.pid);
  return { clusterId: normalizeClusterId(given.clusterId), pid: given.pid, dirId };
}

/** Without any segment a log counts as lost, so a new one gets its first: header and State (D7). */
function encodeFirstSegment(identity: DirectoryIdentity): Uint8Array {
  const draft = stateDraft(EMPTY_STATE);
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES + recordBytes(draft));
  bytes.set(encodeSegmentHeader({ seq: 1, chain: 0, firstLsn: 1, firstIdx: 0 }, identity));
  const head = { nextLsn: 1, prevHeaderCrc: 0, syncedLsn: 0 };
  writeRecord(bytes, SEGMENT_HEADER_BYTES, draft, { head, seed: recordSeed(identity) });
  return bytes;
}

function checkIsFree(fileSystem: FileSystem, path: string): void {
  const status = withIo(path, 'looking at', () => fileSystem.status(path));
  if (status === undefined) return;
  const names = status.kind === 'directory' ? namesIn(fileSystem, path) : [];
  if (status.kind === 'directory' && names.length === 0) return;
  const what = names.includes(IDENTITY_FILE)
    ? 'there is a storage already'
    : status.kind === 'directory'
      ? `the directory is not empty (${names.slice(0, 3).join(', ')})`
      : 'there is a file already';
  throw new OmnikvError('OMNIKV_STORAGE_EXISTS', `${path}: ${what}`);
}

/** Whether there is no data at the path: no directory, or an empty one. */
export function isDataAbsent(fileSystem: FileSystem, path: string): boolean {
  const status = withIo(path, 'looking at', () => fileSystem.status(path));
  if (status === undefined) return true;
  return status.kind === 'directory' && namesIn(fileSystem, path).length === 0;
}

function namesIn(fileSystem: FileSystem, path: string): readonly string[] {
  return withIo(path, 'listing', () => fileSystem.list(path));
}

/** The directory at `path`. Throws OMNIKV_DATA_MISSING or OMNIKV_INSECURE_PERMISSIONS. */
export function checkDirectory(fileSystem: FileSystem, path: string): FileStatus {
  const status = withIo(path, 'looking at', () => fileSystem.status(path));
  if (status?.kind !== 'directory') throw dataMissing(path, 'there is no data directory');
  if ((status.mode & 0o022) !== 0 && fileSystem.keepsPermissions?.(path) !== false) {
    throw new OmnikvError(
      'OMNIKV_INSECURE_PERMISSIONS',
      `${path} has mode ${status.mode.toString(8)}: others may write to it`,
      { suggestions: [`chmod 700 ${path}`] },
    );
  }
  return status;
}

export interface ReadIdentityOptions {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** Whose data it must be (D2). */
  readonly expected?: StorageIdentity | undefined;
}

/** Reads and checks IDENTITY, nothing else. Never repairs. */
export function readIdentity({
  fileSystem,
  path,
  expected,
}: ReadIdentityOptions): DirectoryIdentity {
  const file = `${path}/${IDENTITY_FILE}`;
  const status = withIo(file, 'looking at', () => fileSystem.status(file));
  if (status === undefined) {
    const parent = withIo(path, 'looking at', () => fileSystem.status(path));
    const names = parent?.kind === 'directory' ? namesIn(fileSystem, path) : [];
    // The guard of this process may be there already.
    const isEmpty = names.every((name) => GUARD_FILE.test(name));
    const found = isEmpty ? 'is empty or gone' : 'has no IDENTITY file';
    throw dataMissing(path, `the data directory ${found}`);
  }
  const identity = decodeIdentity(
    withIo(file, 'reading', () => fileSystem.readFile(file)),
    file,
  );
  if (expected !== undefined) checkIdentity(identity, expected, file);
  return identity;
}

/**
 * Whether IDENTITY says that a program must know snapshots (D4). If it does, this makes sure that the disk has it: the
 * process that wrote it may have died too soon.
 */
export function doesRequireSnapshots(
  fileSystem: FileSystem,
  path: string,
  identity: DirectoryIdentity,
): boolean {
  const file = `${path}/${IDENTITY_FILE}`;
  const found = withIo(file, 'reading', () => fileSystem.readFile(file));
  if (encodeIdentity(identity).some((byte, i) => byte !== found[i])) return false;
  withIo(path, 'syncing', () => fileSystem.syncDirectory(path));
  return true;
}

/** Says so in a directory that an earlier program made. Durable when it returns. */
export function requireSnapshots(
  fileSystem: FileSystem,
  path: string,
  identity: DirectoryIdentity,
): void {
  replaceFile(fileSystem, `${path}/${IDENTITY_FILE}`, encodeIdentity(identity));
}

export interface FoundFiles {
  /** Whole snapshots, whether the log names them or not. */
  readonly snapshots: readonly string[];
  /** Not ours. */
  readonly unknown: readonly string[];
}

/** Removes leftovers, and leaves unknown files alone (D5). Only under the guard (D31). */
export function cleanDirectory(fileSystem: FileSystem, path: string): FoundFiles {
  const snapshots: string[] = [];
  const unknown: string[] = [];
  for (const directory of directoriesIn(fileSystem, path)) {
    for (const name of fileSystem.list(directory)) {
      const file = `${directory}/${name}`;
      if (name.endsWith('.tmp') && fileSystem.status(file)?.kind === 'file') {
        fileSystem.remove(file);
      } else if (!isKnownName(name, directory === path)) {
        unknown.push(file);
      } else if (snapshotIdxOf(name) !== undefined) {
        snapshots.push(file);
      }
    }
  }
  return { snapshots, unknown };
}

export interface DataContents {
  /** Only what nodes write, and nothing that somebody else has put there. */
  readonly files: readonly string[];
  /** Directories, each after its contents. */
  readonly directories: readonly string[];
}

/** What to remove when a data directory is removed on purpose. */
export function listDataDirectory(fileSystem: FileSystem, path: string): DataContents {
  const directories = directoriesIn(fileSystem, path);
  const files = directories.flatMap((directory) => {
    const names = fileSystem.list(directory).filter((name) => {
      return name.endsWith('.tmp') || isKnownName(name, directory === path);
    });
    return names.map((name) => `${directory}/${name}`);
  });
  return {
    files: files.filter((file) => fileSystem.status(file)?.kind !== 'directory'),
    directories: [...directories].reverse(),
  };
}

function directoriesIn(fileSystem: FileSystem, path: string): readonly string[] {
  return [path, logPathOf(path), snapshotPathOf(path)].filter((directory) => {
    return fileSystem.status(directory)?.kind === 'directory';
  });
}

function isKnownName(name: string, isInRoot: boolean): boolean {
  if (!isInRoot) return /\.(seg|snap|torn)$/.test(name);
  return KNOWN_NAMES.has(name) || GUARD_FILE.test(name);
}

/** Only people read it, so it need not survive a crash (D30). */
export function writeLockText(fileSystem: FileSystem, path: string, text: string): void {
  const file = `${path}/${LOCK_FILE}`;
  withIo(file, 'writing', () => {
    if (fileSystem.status(file) !== undefined) fileSystem.remove(file);
    const handle = fileSystem.open(file, 'create');
    handle.writeSync(new TextEncoder().encode(text), 0);
    handle.close();
  });
}

export function writeNewFile(fileSystem: FileSystem, path: string, bytes: Uint8Array): void {
  const handle = fileSystem.open(path, 'create');
  try {
    handle.writeSync(bytes, 0);
    handle.syncNow();
  } finally {
    handle.close();
  }
}

/** After a crash the file holds the old bytes or the new ones. The new ones when this returns. */
export function replaceFile(fileSystem: FileSystem, path: string, bytes: Uint8Array): void {
  const temporary = `${path}.tmp`;
  withIo(path, 'writing', () => {
    if (fileSystem.status(temporary) !== undefined) fileSystem.remove(temporary);
    writeNewFile(fileSystem, temporary, bytes);
    fileSystem.rename(temporary, path);
    fileSystem.syncDirectory(parentOf(path));
  });
}

export function withoutTrailingSlash(path: string): string {
  const trimmed = path.replace(/\/+$/, '');
  if (trimmed !== '') return trimmed;
  throw ioError(path, 'using', new Error('not a path for a data directory'));
}

export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash < 0) return '.';
  return slash === 0 ? '/' : path.slice(0, slash);
}

function makeMissingDirectories(fileSystem: FileSystem, path: string): void {
  const parent = parentOf(path);
  if (fileSystem.status(path) !== undefined) {
    // An earlier creation may have died before it synced this one.
    syncNameOf(fileSystem, path);
    return;
  }
  makeMissingDirectories(fileSystem, parent);
  fileSystem.makeDirectory(path);
  fileSystem.syncDirectory(parent);
}

/**
 * Makes the name of an existing directory durable. If this process may not list the parent, it
 * cannot have made anything there, so there is nothing to sync.
 */
export function syncNameOf(fileSystem: FileSystem, path: string): void {
  try {
    fileSystem.syncDirectory(parentOf(path));
  } catch (error) {
    if ((error as FileSystemError).code !== 'EACCES') throw error;
  }
}

/** Removes what a crash during creation left behind. Anything else under that name is not ours. */
function removeUnfinished(fileSystem: FileSystem, temporary: string): void {
  if (fileSystem.status(temporary) === undefined) return;
  const expected: readonly [directory: string, names: RegExp][] = [
    [logPathOf(temporary), /^0{15}1-0{16}\.seg$/],
    [snapshotPathOf(temporary), /^$/],
    [temporary, /^(IDENTITY|IDENTITY\.tmp|members\.json|log|snap)$/],
  ];
  const contents = expected
    .filter(([directory]) => fileSystem.status(directory)?.kind === 'directory')
    .map(([directory, names]) => ({ directory, names, found: fileSystem.list(directory) }));
  for (const { directory, names, found } of contents) {
    const foreign = found.find((name) => !names.test(name));
    if (foreign === undefined) continue;
    throw new OmnikvError(
      'OMNIKV_STORAGE_EXISTS',
      `${directory}/${foreign} is in the way: no storage was being made there`,
    );
  }
  // The directories within the last one are gone when its turn comes.
  for (const { directory } of contents) {
    for (const name of fileSystem.list(directory)) fileSystem.remove(`${directory}/${name}`);
    fileSystem.remove(directory);
  }
}
