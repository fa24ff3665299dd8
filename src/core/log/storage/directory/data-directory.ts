/**
 * Creates a data directory, and checks that an existing one may be used.
 *
 * Creation is atomic: the directory is built as `<path>.tmp`, synced and renamed (D3). A mount point
 * cannot be replaced, so it is filled in place, and gets its IDENTITY last. A directory
 * without its identity or its log is rejected and never initialised again, because a server that
 * has forgotten its promises can lose acknowledged writes, while one that is down cannot (P10).
 */

import { hexOf } from '../../../base/bytes.ts';
import { DISK_FOLDER } from '../../../base/disk-folder.ts';
import { OmnikvError } from '../../../base/errors.ts';
import {
  GUARD_FILE,
  type FileStatus,
  type FileSystem,
  type FileSystemError,
  type Random,
} from '../../../base/platform/ports/index.ts';
import { parentOf, replaceFile, writeNewFile } from '../../../base/platform/replace-file.ts';
import { stateDraft } from '../format/batch-codec.ts';
import {
  checkIdentity,
  checkPid,
  decodeIdentity,
  encodeIdentity,
  normalizeClusterId,
  recordSeed,
  type DirectoryIdentity,
} from '../format/identity.ts';
import type { StorageIdentity } from '../format/persistent-storage-config.ts';
import { recordBytes, writeRecord } from '../format/record.ts';
import {
  encodeSegmentHeader,
  hex16,
  segmentFileName,
  SEGMENT_HEADER_BYTES,
} from '../format/segment-header.ts';
import { dataMissing, ioError, withIo } from '../format/storage-errors.ts';
import { EMPTY_STATE } from '../format/stored-state.ts';

export const IDENTITY_FILE = 'IDENTITY';
export const LOCK_FILE = 'LOCK';
export const CLOCK_FILE = 'CLOCK';
export const FLUSHES_FILE = 'FLUSHES';
const LOG_DIRECTORY = 'log';
const SNAPSHOT_DIRECTORY = 'snap';
export const MEMBERSHIP_FILE = 'members.json';
/** The future IDENTITY of a directory that is filled in place. It marks the other files as unfinished. */
const CREATING_FILE = 'creating.tmp';
const LOST_AND_FOUND = 'lost+found';
/** The errors which say that a directory cannot be replaced, or that its parent is not writable. */
const IRREPLACEABLE = new Set(['EBUSY', 'EXDEV', 'ENOTDIR', 'EACCES', 'EPERM', 'EROFS']);
/** The files that a node of a cluster on several hosts keeps beside its log. */
const NETWORK_FILES = [
  'node.pem',
  'former.pem',
  'addresses.json',
  'invitation',
  'founder',
  'successors.json',
  'rescuer',
  'replaces',
];
const KNOWN_NAMES: ReadonlySet<string> = new Set([
  ...NETWORK_FILES,
  IDENTITY_FILE,
  LOCK_FILE,
  CLOCK_FILE,
  FLUSHES_FILE,
  'backups.json',
  'backups.latest',
  'zones.json',
  'damaged.json',
  'forked',
  'rescued.json',
  'home.json',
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

/** The path of the snapshot of all entries below `snapshotIdx`, in the data directory `path`. */
export function snapshotFile(path: string, snapshotIdx: number): string {
  return `${snapshotPathOf(path)}/${snapshotFileName(snapshotIdx)}`;
}

/** The file name of the snapshot of all entries below `snapshotIdx`. */
export function snapshotFileName(snapshotIdx: number): string {
  return `${hex16(snapshotIdx)}.snap`;
}

/** The index in a snapshot's file name. Undefined for other files and unfinished snapshots. */
export function snapshotIdxOf(name: string): number | undefined {
  const digits = /^([0-9a-f]{16})\.snap$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

export interface CreateDataDirectoryOptions {
  readonly fileSystem: FileSystem;
  readonly random: Random;
  readonly path: string;
  /** By default the cluster id is random and the pid is 0, which no server uses. */
  readonly identity?: StorageIdentity | undefined;
  /** The content of `members.json`. By default the server writes that file at its first start. */
  readonly membership?: Uint8Array;
}

/**
 * Builds the directory as `<path>.tmp` and renames it, so that a crash leaves no partial one (D3).
 * Does not open it. Throws OMNIKV_STORAGE_EXISTS if anything but an empty directory is at the path.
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

/**
 * Like `createDataDirectory`, but returns false for an unused directory that cannot be replaced, such
 * as a mount point. The caller must then use `fillDataDirectory`.
 */
export function tryCreateDataDirectory(options: CreateDataDirectoryOptions): boolean {
  const { fileSystem, path } = options;
  const exists = withIo(path, 'looking at', () => fileSystem.status(path)) !== undefined;
  const isUnused = exists && isDataAbsent(fileSystem, path);
  if (isUnused && namesIn(fileSystem, path).length > 0) return false;
  try {
    createDataDirectory(options);
    return true;
  } catch (error) {
    const errno = ((error as Error).cause as FileSystemError | undefined)?.code;
    if (!isUnused || !IRREPLACEABLE.has(errno ?? '')) throw error;
    withIo(path, 'creating', () => removeUnfinished(fileSystem, `${path}.tmp`));
    return false;
  }
}

/** Creates the data inside an unused directory, whose lock the caller must hold (D3). */
export function fillDataDirectory(options: CreateDataDirectoryOptions): void {
  const { fileSystem, path, membership } = options;
  const identity = drawIdentity(options.identity, options.random);
  // Another process may have filled the directory before this one got the lock.
  if (!isDataAbsent(fileSystem, path)) checkIsFree(fileSystem, path);
  const [marker, log, snap] = [`${path}/${CREATING_FILE}`, logPathOf(path), snapshotPathOf(path)];
  const firstSegment = `${log}/${segmentFileName(1, 0)}`;
  const members = `${path}/${MEMBERSHIP_FILE}`;
  withIo(path, 'creating', () => {
    // The marker is durable before the other files exist, and until they are gone.
    for (const leftover of [firstSegment, log, snap, members, marker]) {
      if (fileSystem.status(leftover) === undefined) continue;
      fileSystem.remove(leftover);
      fileSystem.syncDirectory(parentOf(leftover));
    }
    writeNewFile(fileSystem, marker, encodeIdentity(identity));
    fileSystem.syncDirectory(path);
    for (const directory of [log, snap]) fileSystem.makeDirectory(directory);
    if (membership !== undefined) writeNewFile(fileSystem, members, membership);
    writeNewFile(fileSystem, firstSegment, encodeFirstSegment(identity));
    for (const directory of [log, snap, path]) fileSystem.syncDirectory(directory);
    fileSystem.rename(marker, `${path}/${IDENTITY_FILE}`);
    fileSystem.syncDirectory(path);
  });
}

/** Creates a node's data at a free path, or inside the link or mount point that has been prepared for it. */
export function createNodeDirectory(options: CreateDataDirectoryOptions): void {
  if (options.fileSystem.status(options.path) === undefined) createDataDirectory(options);
  else fillDataDirectory(options);
}

function drawIdentity(given: StorageIdentity | undefined, random: Random): DirectoryIdentity {
  const dirId = hexOf(random.bytes(16));
  if (given === undefined) return { clusterId: hexOf(random.bytes(16)), pid: 0, dirId };
  checkPid(given.pid);
  return { clusterId: normalizeClusterId(given.clusterId), pid: given.pid, dirId };
}

/**
 * Encodes a segment header and the State record, which begins every segment and here holds the
 * empty protocol state (D7). A new log needs this first segment, because a log without segments is
 * treated as lost.
 */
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
    ? 'a storage already exists there'
    : status.kind === 'directory'
      ? `the directory is not empty (${names.slice(0, 3).join(', ')})${recoveredFilesNote(fileSystem, path, names)}`
      : 'a file already exists there';
  throw new OmnikvError('OMNIKV_STORAGE_EXISTS', `${path}: ${what}`);
}

/** Whether there is no data at the path: no directory, an empty one, or an unfinished creation. */
export function isDataAbsent(fileSystem: FileSystem, path: string): boolean {
  const status = withIo(path, 'looking at', () => fileSystem.status(path));
  if (status === undefined) return true;
  if (status.kind !== 'directory') return false;
  const names = namesIn(fileSystem, path);
  // A directory that was ever opened also has a LOCK file.
  const unfinished = names.includes(CREATING_FILE)
    ? [CREATING_FILE, LOG_DIRECTORY, SNAPSHOT_DIRECTORY, MEMBERSHIP_FILE]
    : [];
  return names.every((name) =>
    name === LOST_AND_FOUND
      ? !hasRecoveredFiles(fileSystem, path)
      : GUARD_FILE.test(name) || DISK_FOLDER.test(name) || unfinished.includes(name),
  );
}

/**
 * Whether fsck has put files into `lost+found`, which may be those of an earlier log (P10). Usually only
 * root can read that folder, even on a new disk, so an unreadable one counts as empty.
 */
function hasRecoveredFiles(fileSystem: FileSystem, path: string): boolean {
  try {
    return fileSystem.list(`${path}/${LOST_AND_FOUND}`).length > 0;
  } catch (error) {
    if ((error as FileSystemError).code === 'EACCES') return false;
    throw ioError(`${path}/${LOST_AND_FOUND}`, 'listing', error);
  }
}

function recoveredFilesNote(
  fileSystem: FileSystem,
  path: string,
  names: readonly string[],
): string {
  return names.includes(LOST_AND_FOUND) && hasRecoveredFiles(fileSystem, path)
    ? `; ${LOST_AND_FOUND} has recovered files, which may belong to an earlier log`
    : '';
}

function namesIn(fileSystem: FileSystem, path: string): readonly string[] {
  return withIo(path, 'listing', () => fileSystem.list(path));
}

/**
 * Checks that `path` is a directory that only its owner can write, and returns its status. Any mode
 * is accepted if the file system ignores `chmod`. Throws OMNIKV_DATA_MISSING or
 * OMNIKV_INSECURE_PERMISSIONS.
 */
export function checkDirectory(fileSystem: FileSystem, path: string): FileStatus {
  const status = withIo(path, 'looking at', () => fileSystem.status(path));
  if (status?.kind !== 'directory') throw dataMissing(path, 'there is no data directory');
  if ((status.mode & 0o022) !== 0 && fileSystem.keepsPermissions?.(path) !== false) {
    throw new OmnikvError(
      'OMNIKV_INSECURE_PERMISSIONS',
      `${path} has mode ${status.mode.toString(8)}: others may write to it`,
      { suggestions: [{ kind: 'makePrivate', path }] },
    );
  }
  return status;
}

export interface ReadIdentityOptions {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** The cluster and node that the data must belong to (D2). */
  readonly expected?: StorageIdentity | undefined;
}

/** Reads and validates the IDENTITY file. Changes nothing. */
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
    // The directory may already contain the socket file of this process's directory lock.
    const isEmpty = names.every((name) => GUARD_FILE.test(name));
    const found = isEmpty ? 'is empty or gone' : 'has no IDENTITY file';
    throw dataMissing(
      path,
      `the data directory ${found}${recoveredFilesNote(fileSystem, path, names)}`,
    );
  }
  const identity = decodeIdentity(
    withIo(file, 'reading', () => fileSystem.readFile(file)),
    file,
  );
  if (expected !== undefined) checkIdentity(identity, expected, file);
  return identity;
}

/**
 * Whether IDENTITY has the flag that makes versions without snapshot support reject the data (D4).
 * If so, this also syncs the directory, because the process that set the flag may have crashed
 * before its rename was durable.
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

/** Durably sets the snapshot flag in an old IDENTITY file, as in `test/compat/releases/35b0596/cluster`. */
export function requireSnapshots(
  fileSystem: FileSystem,
  path: string,
  identity: DirectoryIdentity,
): void {
  replaceDataFile(fileSystem, `${path}/${IDENTITY_FILE}`, encodeIdentity(identity));
}

export interface FoundFiles {
  /** The paths of all finished snapshots, whether or not the log refers to them. */
  readonly snapshots: readonly string[];
  /** The paths of files whose names omnikv does not use. */
  readonly unknown: readonly string[];
  /** The path of the record of flushes, if there is one. */
  readonly flushes: string | undefined;
}

/**
 * Removes leftover `.tmp` files and leaves unknown files alone (D5). The caller must hold the
 * directory lock, or the files could belong to a running node (D31).
 */
export function cleanDirectory(fileSystem: FileSystem, path: string): FoundFiles {
  const snapshots: string[] = [];
  const unknown: string[] = [];
  let flushes: string | undefined;
  for (const directory of directoriesIn(fileSystem, path)) {
    for (const name of fileSystem.list(directory)) {
      const file = `${directory}/${name}`;
      if (name.endsWith('.tmp') && fileSystem.status(file)?.kind === 'file') {
        fileSystem.remove(file);
      } else if (!isKnownName(name, directory === path)) {
        if (!DISK_FOLDER.test(name)) unknown.push(file);
      } else if (snapshotIdxOf(name) !== undefined) {
        snapshots.push(file);
      } else if (name === FLUSHES_FILE) {
        flushes = file;
      }
    }
  }
  return { snapshots, unknown, flushes };
}

export interface DataContents {
  /** The files whose names omnikv uses, including every `.tmp` file. No other file is listed. */
  readonly files: readonly string[];
  /** The directories, children before their parent. */
  readonly directories: readonly string[];
}

/** Lists what to remove in order to delete a data directory. */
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
  if (/\.\d+\.aside$/.test(name)) return true;
  if (!isInRoot) return /\.(seg|kept|snap|torn)$/.test(name);
  return KNOWN_NAMES.has(name) || GUARD_FILE.test(name);
}

/** Writes the LOCK file. A log opens without it, so it is not synced (D30). */
export function writeLockText(fileSystem: FileSystem, path: string, text: string): void {
  const file = `${path}/${LOCK_FILE}`;
  withIo(file, 'writing', () => {
    if (fileSystem.status(file) !== undefined) fileSystem.remove(file);
    writeNewFile(fileSystem, file, new TextEncoder().encode(text), false);
  });
}

/** Replaces a file atomically and durably, and reports a failure as a storage error. */
export function replaceDataFile(fileSystem: FileSystem, path: string, bytes: Uint8Array): void {
  withIo(path, 'writing', () => replaceFile(fileSystem, path, bytes));
}

export function withoutTrailingSlash(path: string): string {
  const trimmed = path.replace(/\/+$/, '');
  if (trimmed !== '') return trimmed;
  throw ioError(path, 'using', new Error('not a path for a data directory'));
}

/** Creates a directory and its missing parents, and makes their names durable. */
export function makeMissingDirectories(fileSystem: FileSystem, path: string): void {
  const parent = parentOf(path);
  if (fileSystem.status(path) !== undefined) {
    // An earlier attempt may have created this directory and crashed before syncing its parent.
    syncNameOf(fileSystem, path);
    return;
  }
  makeMissingDirectories(fileSystem, parent);
  try {
    fileSystem.makeDirectory(path);
  } catch (error) {
    // Another node may have created a shared parent since the check above.
    const isTaken = (error as FileSystemError).code === 'EEXIST';
    if (!isTaken || fileSystem.status(path) === undefined) throw error;
  }
  fileSystem.syncDirectory(parent);
}

/**
 * Makes the name of an existing directory durable by syncing its parent. EACCES is ignored: a
 * process that may not read the parent did not create the directory, so it has nothing to sync.
 */
export function syncNameOf(fileSystem: FileSystem, path: string): void {
  try {
    fileSystem.syncDirectory(parentOf(path));
  } catch (error) {
    if ((error as FileSystemError).code !== 'EACCES') throw error;
  }
}

/** Removes what a crash during creation left behind. Throws if it finds any other file there. */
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
      `${directory}/${foreign} is in the way, and is not left over from creating a storage`,
    );
  }
  // The subdirectories come first, so they are gone when their parent is listed.
  for (const { directory } of contents) {
    for (const name of fileSystem.list(directory)) fileSystem.remove(`${directory}/${name}`);
    fileSystem.remove(directory);
  }
}
