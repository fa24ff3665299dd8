/** A backup is either read completely, or rejected with advice. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { sortRecords } from '../../../../src/features/transfer/import/sort-records.ts';
import { readSnapshot } from '../../../../src/features/backup/snapshots/index.ts';
import type { OmnikvError } from '../../../../src/core/base/errors.ts';
import { MAX_SCAN_LIMIT } from '../../../../src/core/base/limits.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { countingEntries, writeBackup } from '../../../support/state-files.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

const root = suiteDirectory();
const file = join(root, 'backup');

/** What is in the file, or the error. */
function read(bytes: Uint8Array): unknown {
  writeFileSync(file, bytes);
  try {
    return Array.from(readSnapshot(nodeFileSystem, file), ({ part }) => part);
  } catch (error) {
    return error;
  }
}

it('returns all keys in order, even more than fit in one scan', async () => {
  const count = MAX_SCAN_LIMIT + 10;
  writeBackup(file, countingEntries(count + 1));
  const open = nodeFileSystem.open(file, 'read');
  const { sorter } = await sortRecords(open, file).finally(() => open.close());
  const keys = Array.from(sorter.sorted(), ({ key }) => key);
  sorter.close();
  expect(keys).toEqual(Array.from({ length: count }, (_, i) => `key${i + 1}`).sort());
});

it('rejects a file that is truncated anywhere, or has any significant byte changed', () => {
  const whole = writeBackup(file, countingEntries(3));
  const parts = read(whole);
  let refusedCount = 0;
  const expectRefusal = (error: unknown): void => {
    refusedCount += 1;
    expect(error).toMatchObject({ suggestions: [expect.stringMatching(/backup|omnikv/)] });
    expect((error as OmnikvError).code).toBe('OMNIKV_CORRUPT_DATA');
  };
  for (let at = 0; at < whole.length; at++) {
    expectRefusal(read(whole.subarray(0, at)));
    const changed = Uint8Array.from(whole);
    changed[at]! ^= 0x10;
    const found = read(changed);
    // Each chunk is padded with up to 7 zero bytes.
    if (found instanceof Error) expectRefusal(found);
    else expect([whole[at], found]).toEqual([0, parts]);
  }
  expect(refusedCount).toBeGreaterThan(2 * whole.length - 7 * (parts as unknown[]).length);
});

it('rejects a file that is not a backup, or has trailing bytes', () => {
  const foreign = read(Buffer.from('[cluster]\n'.repeat(50)));
  expect(String(foreign)).toMatch(/is neither an omnikv backup/);
  const whole = writeBackup(file, countingEntries(3));
  expect(String(read(Buffer.concat([whole, whole])))).toMatch(/bytes follow the end/);
});
