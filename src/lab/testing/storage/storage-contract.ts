/** The contract of `Storage`, as tests for any test runner. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { OmnikvError } from '../../../core/base/errors.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import type { Storage } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { CheckedStorage, type StorageContractOptions } from './checked-storage.ts';
import { CRASH_CHECKS, LOG_CHECKS, type Checks } from './log-checks.ts';
import { SNAPSHOT_CHECKS, SNAPSHOT_CRASH_CHECKS } from './snapshot-checks.ts';

/** One test of a storage. */
export interface StorageTest {
  readonly name: string;
  /** Rejects with the wrong result and the steps that led to it, or with the storage's own error. */
  readonly run: () => Promise<void>;
}

/**
 * Returns the tests that a `Storage` of your own must pass. Register them with your test runner:
 *
 * ```ts
 * for (const { name, run } of storageContract({ create, open, makeEntry })) test(name, run);
 * ```
 *
 * The tests cannot cut the power or fail a disk. They do not show that a flush really syncs, or that
 * a failed write sets `failure`.
 */
export function storageContract<T, S extends Storage<T> = Storage<T>>(
  options: StorageContractOptions<T, S>,
): StorageTest[] {
  // `crash` gets only what `create` or `open` has returned, which is always an `S`.
  const general = options as unknown as StorageContractOptions<T>;
  const problem = problemOf(general);
  if (problem !== undefined) {
    throw new OmnikvError('OMNIKV_INVALID_INPUT', `storageContract: ${problem}`);
  }
  const crashChecks = options.crash && { ...CRASH_CHECKS, ...SNAPSHOT_CRASH_CHECKS };
  const checks = Object.entries({ ...LOG_CHECKS, ...SNAPSHOT_CHECKS, ...crashChecks });
  return checks.map(([name, check]) => ({ name, run: () => runCheck(check, general) }));
}

function problemOf<T>(options: Partial<StorageContractOptions<T>> = {}): string | undefined {
  const { create, open, crash, makeEntry, isEqualEntry = areEntriesEqual } = options;
  if (typeof create !== 'function') return 'create must be a function that returns a new storage';
  if (typeof open !== 'function' && open !== false) {
    return 'open must be a function that opens the storage again, or false for a storage in memory';
  }
  if (crash !== undefined && (typeof crash !== 'function' || open === false)) {
    return 'crash must be a function, and needs open';
  }
  if (typeof makeEntry !== 'function' || isEqualEntry(makeEntry(0), makeEntry(1))) {
    return 'makeEntry must be a function that returns a different entry for each number';
  }
  return undefined;
}

async function runCheck<T>(
  check: Checks[string],
  options: StorageContractOptions<T>,
): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-storage-'));
  let log: CheckedStorage<T> | undefined;
  try {
    log = new CheckedStorage(await options.create(directory), options, directory);
    log.compare();
    await check(log);
    // A cache can hide a wrong write until the storage is opened again.
    await log.restart();
    await log.close();
  } finally {
    // The storage is still open only after a failure, which an error from `close` must not hide.
    await log?.close().catch(() => undefined);
    await rm(directory, { recursive: true, force: true });
  }
}
