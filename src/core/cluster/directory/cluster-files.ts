/**
 * File helpers for a cluster directory. Writes are atomic, and errors name the path.
 *
 * Files are created with mode 0600 and directories with mode 0700 (D1).
 */

import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { dirname } from 'node:path';

import { attempt, hasCode, OmnikvError } from '../../base/errors.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import type { FileSystem } from '../../base/platform/ports/index.ts';
import { systemError } from '../../base/system-error.ts';
import { replaceFile, temporaryOf } from '../../base/platform/replace-file.ts';

/** Runs `action` and wraps a system error in `OMNIKV_IO`. An `OmnikvError` passes unchanged. */
export function reading<Result>(path: string, action: () => Result): Result {
  return guarded(`${path} cannot be read`, action);
}

export function writing<Result>(path: string, action: () => Result): Result {
  return guarded(`${path} cannot be written`, action);
}

function guarded<Result>(what: string, action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    if (error instanceof OmnikvError) throw error;
    throw systemError(error, what);
  }
}

/** Creates the directory and any missing parents, and syncs the new directory entries. */
export function ensureDirectory(fileSystem: FileSystem, path: string): void {
  writing(path, () => {
    const status = fileSystem.status(path);
    if (status?.kind === 'directory') return;
    if (status !== undefined) {
      throw new OmnikvError('OMNIKV_IO', `${path} is in the way: it is not a directory`, {
        suggestions: ['Move that file away, then try again.'],
      });
    }
    if (dirname(path) !== path) ensureDirectory(fileSystem, dirname(path));
    try {
      fileSystem.makeDirectory(path);
    } catch (error) {
      if (!hasCode(error, 'EEXIST')) throw error;
      // The name exists: either another command has just created it, or it is a dangling link.
      if (fileSystem.status(path) === undefined) throw danglingLinkError(path);
    }
    syncNames(fileSystem, dirname(path));
  });
}

/** Throws for a dangling link, so that data on an unmounted disk is not mistaken for no data. */
export function requireLinkTarget(path: string): void {
  if (isLink(path) && !existsSync(path)) throw danglingLinkError(path);
}

export function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

function danglingLinkError(path: string): OmnikvError {
  return new OmnikvError('OMNIKV_IO', `${path} is a symbolic link whose target does not exist`, {
    suggestions: ['Mount the disk that holds it, or remove the link; then try again.'],
  });
}

function syncNames(fileSystem: FileSystem, directory: string): void {
  try {
    fileSystem.syncDirectory(directory);
  } catch (error) {
    // A user may be allowed to create entries in a directory without being allowed to open it.
    if (!hasCode(error, 'EACCES')) throw error;
  }
}

/** Replaces a file of the cluster directory durably. Several commands may do so at once. */
export function writeFileAtomically(
  fileSystem: FileSystem,
  path: string,
  content: Uint8Array | string,
): void {
  const temporary = temporaryOf(path, process.pid);
  writing(path, () => replaceFile(fileSystem, path, content, { temporary }));
}

/** Stores a file of settings. If a user has linked it to a file elsewhere, the link stays (S15). */
export function writeSettings(fileSystem: FileSystem, path: string, text: string): void {
  writing(path, () => {
    requireLinkTarget(path);
    if (isLink(path)) replaceContent(path, text);
    else writeFileAtomically(fileSystem, path, text);
  });
}

/** Replaces a file atomically and durably, and keeps its owner, its mode and any link to it. */
export function replaceContent(given: string, text: string): void {
  const path = realpathSync(given);
  const old = statSync(path);
  replaceFile(nodeFileSystem, path, text, {
    // Containers may share this file, and their process ids can be equal.
    temporary: `${path}.${randomBytes(4).toString('hex')}.tmp`,
    beforeRename: (temporary) => {
      const { uid, gid } = statSync(temporary);
      if (uid !== old.uid || gid !== old.gid) chownSync(temporary, old.uid, old.gid);
      chmodSync(temporary, old.mode & 0o777);
    },
  });
}

export function removeIfThere(fileSystem: FileSystem, path: string): void {
  try {
    fileSystem.remove(path);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw systemError(error, `${path} cannot be removed`);
  }
}

/** Removes a directory if it is empty, and nothing of a link to one. Failures are ignored. */
export function removeIfEmpty(directory: string): void {
  try {
    if (lstatSync(directory).isDirectory()) nodeFileSystem.remove(directory);
  } catch {
    // The directory is not empty, is a mount point, or has a read-only parent. Leaving it is
    // harmless.
  }
}

/** Undefined if there is no such file. */
export function readIfThere<Content>(
  fileSystem: FileSystem,
  path: string,
  parse: (bytes: Uint8Array) => Content,
): Content | undefined {
  try {
    return parse(fileSystem.readFile(path));
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw systemError(error, `${path} cannot be read`);
  }
}

/** Returns an empty string if the file cannot be read. */
export function textOf(path: string): string {
  return attempt(() => readFileSync(path, 'utf8')) ?? '';
}

/** Returns no names if the directory cannot be read. */
export function namesIn(directory: string): readonly string[] {
  return attempt(() => readdirSync(directory)) ?? [];
}

export function listIfThere(fileSystem: FileSystem, path: string): readonly string[] {
  try {
    return fileSystem.list(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return [];
    throw systemError(error, `${path} cannot be read`);
  }
}
