/**
 * Prepares a directory for the only writer of an archive.
 *
 * The lock is a subdirectory whose time the writer renews. Unlike the socket that guards a node's
 * data, it works between hosts that share a disk, and every tool can copy it.
 */

import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { OmnikvError } from '../../base/errors.js';
import { ioError, withIo } from '../../io/storage/format/storage-errors.js';
import { readCatalog } from './catalog.js';
import { parseName } from './format.js';

/** A snapshot has a name that begins like this until it is complete and verified. */
export const INCOMING_SNAPSHOT = 'incoming.tmp';
const LOCK = 'writer.lock';
const LOCK_STALE_MS = 3_000;
const LOCK_UPDATE_MS = 1_000;
const LOCK_POLL_MS = 50;

export interface Claim {
  readonly directory: string;
  readonly clusterId: string;
  /** Called if another writer has taken the lock, because this process was suspended. */
  readonly onLost: (error: OmnikvError) => void;
}

/** Returns the function that releases the lock. */
export async function claimDirectory(claim: Claim): Promise<() => Promise<void>> {
  const { directory, clusterId } = claim;
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() === false)
    throw unusable(`${directory} is a file, and an archive is a directory`);
  const names = withIo(directory, 'creating', () => {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return readdirSync(directory);
  });
  const other = names.find((name) => !/^(?:\.|lost\+found$)/.test(name) && name !== LOCK);
  if (other !== undefined && !names.some((name) => parseName(name) !== undefined))
    throw unusable(`${directory} is not an archive, and not empty: it contains ${other}`);
  const owner = readCatalog(directory).clusterId ?? clusterId;
  if (owner !== clusterId) {
    const message = `${directory} is the archive of another cluster: ${owner}, not ${clusterId}`;
    throw new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
      suggestions: [
        'Name a new directory. A restored cluster has a new id, and needs a new archive.',
      ],
    });
  }
  const release = await lock(claim);
  withIo(directory, 'cleaning', () => {
    for (const name of readdirSync(directory)) {
      if (name.startsWith(INCOMING_SNAPSHOT)) rmSync(join(directory, name), { force: true });
    }
  });
  return release;
}

/** Waits until the lock of a killed writer is stale, and fails as soon as a live one renews it. */
async function lock({ directory, onLost }: Claim): Promise<() => Promise<void>> {
  const { default: lockfile } = await import('proper-lockfile');
  const lockfilePath = join(directory, LOCK);
  const options = {
    lockfilePath,
    stale: LOCK_STALE_MS,
    update: LOCK_UPDATE_MS,
    onCompromised: () => onLost(inUse(`this process has lost its lock on ${directory}`)),
  };
  let firstMs: number | undefined;
  for (let waitedMs = 0; ; waitedMs += LOCK_POLL_MS) {
    try {
      const release = await lockfile.lock(directory, options);
      return () => release().catch(() => undefined);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ELOCKED')
        throw ioError(directory, 'locking', error);
    }
    const renewedMs = statSync(lockfilePath, { throwIfNoEntry: false })?.mtimeMs;
    firstMs ??= renewedMs;
    if (renewedMs !== undefined && renewedMs !== firstMs)
      throw inUse(`another omnikv backup --follow is writing to ${directory}`);
    // The time of the lock is in the future if a clock was set back.
    if (waitedMs > 2 * LOCK_STALE_MS) rmSync(lockfilePath, { recursive: true, force: true });
    await sleep(LOCK_POLL_MS);
  }
}

function unusable(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: ['Name a new or empty directory, or an archive of this cluster.'],
  });
}

function inUse(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_DATA_IN_USE', message, {
    suggestions: ['An archive has one writer. Stop the other one, or name another directory.'],
  });
}
