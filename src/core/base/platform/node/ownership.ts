/**
 * Keeps other users, usually root, from locking the owner out of a cluster directory.
 *
 * Every file of a cluster is private to the user who created it (D1), so one file that root leaves
 * behind is unreadable for the owner and the owner's nodes.
 */

import { existsSync, mkdtempSync, rmdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import { isError, OmnikvError } from '../../errors.ts';
import { shellQuote } from '../../text.ts';

interface OwnedDirectory {
  readonly directory: string;
  readonly configDirectory: string;
  nodeDataDirectory(pid: number): string;
}

/**
 * Returns the uid that owns these nodes' data (or the configuration, if there is no data), if files
 * created by this process would belong to a different user. Otherwise returns undefined.
 */
export function otherOwnerOf(layout: OwnedDirectory, pids: readonly number[]): number | undefined {
  const paths = [...pids.map((pid) => layout.nodeDataDirectory(pid)), layout.configDirectory];
  const owner = paths.map(ownerOf).find((uid) => uid !== undefined);
  if (owner === process.geteuid?.()) return undefined;
  // Shared folders and some network disks give all files one owner, whichever user creates them.
  return ownerOfNewFileIn(layout.configDirectory) === owner ? undefined : owner;
}

/**
 * Throws `OMNIKV_WRONG_USER` if `otherOwnerOf` finds another owner. Call it before creating any
 * file that outlives the process.
 */
export function requireOwner(layout: OwnedDirectory, pids: readonly number[]): void {
  const owner = otherOwnerOf(layout, pids);
  if (owner === undefined) return;
  const message = `the cluster in ${layout.directory} belongs to user ${owner}, who could not use the files that this command creates; nothing was changed`;
  throw new OmnikvError('OMNIKV_WRONG_USER', message, {
    suggestions: [runAs(owner), `To take the cluster over: ${chown(layout.directory)}`],
  });
}

/** Adds an explanation and a remedy to an access error caused by another user's cluster file. */
export function withOwnerAdvice(error: OmnikvError): OmnikvError {
  const denied = deniedPathOf(error);
  if (denied === undefined) return error;
  // The file may not exist yet, or may be inside a directory that cannot be searched.
  let path = resolve(denied);
  while (ownerOf(path) === undefined && path !== dirname(path)) path = dirname(path);
  const owner = ownerOf(path);
  const directory = clusterAround(path);
  if (owner === undefined || owner === process.geteuid?.() || directory === undefined) return error;
  const message = `${error.message}; ${path} belongs to ${owner === 0 ? 'root' : `user ${owner}`}`;
  const suggestions =
    ownerOf(join(directory, 'config')) === owner
      ? [runAs(owner), `To take the cluster over: ${chown(directory)}`]
      : [{ kind: 'stopAsRoot', directory } as const, chown(directory)];
  return new OmnikvError(error.code, message, { suggestions, cause: error });
}

function deniedPathOf(error: Error): string | undefined {
  for (let at: unknown = error; isError(at); at = at.cause) {
    const { code, path } = at as NodeJS.ErrnoException;
    if (code === 'EACCES' || code === 'EPERM') return path;
  }
  return undefined;
}

function clusterAround(path: string): string | undefined {
  for (let at = path; at !== dirname(at); at = dirname(at)) {
    const isCluster = ['config', 'data', 'run'].every((name) => existsSync(join(at, name)));
    if (isCluster && /^\/(?:config|data|logs|run)(?:\/|$)/.test(path.slice(at.length))) return at;
  }
  return undefined;
}

function runAs(owner: number): string {
  return `Run the command as the owner: sudo -u '#${owner}' omnikv …`;
}

function chown(directory: string): string {
  return `sudo chown -R ${process.geteuid?.()}:${process.getegid?.()} ${shellQuote(`${directory}/`)}`;
}

function ownerOf(path: string): number | undefined {
  try {
    return statSync(path).uid;
  } catch {
    return undefined;
  }
}

function ownerOfNewFileIn(directory: string): number | undefined {
  try {
    const probe = mkdtempSync(join(directory, 'owner.'));
    const owner = ownerOf(probe);
    rmdirSync(probe);
    return owner;
  } catch {
    return undefined;
  }
}
