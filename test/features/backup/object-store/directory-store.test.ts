/** The order of the syncs is tested with its mutants, in test/bugbank/mutants/object-store.ts. */

import fs, { readdirSync, utimesSync, writeFileSync } from 'node:fs';
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import {
  checkNewFile,
  openStore,
  writeFileAt,
} from '../../../../src/features/backup/object-store/index.ts';
import { chunksOf } from '../../../../src/features/backup/object-store/store.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { noise, testContract } from './contract.ts';

let root: string;

beforeEach(() => {
  root = testDirectory();
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const errno = (code: string) => Object.assign(new Error(code), { code, syscall: 'call' });

function fail(call: 'fsync' | 'fdatasync', code: string): void {
  vi.spyOn(fs, call).mockImplementation((_fd, done) => done(errno(code)));
}

describe('a local directory', () => testContract(() => openStore(join(root, 'new', 'archive'))));

describe('a mount without hard links and directory syncs', () => {
  beforeEach(() => {
    vi.spyOn(promises, 'link').mockRejectedValue(errno('ENOSYS'));
    syncBuiltinESMExports();
    fail('fsync', 'EINVAL');
  });

  testContract(() => openStore(root));

  it('holds objects and backup files, without temporary ones', async () => {
    await (await openStore(root)).put('a', noise(1), { ifAbsent: true });
    expect(promises.link).toHaveBeenCalled();
    await writeFileAt(join(root, 'b'), chunksOf(noise(1)), { isBinary: true });
    expect(readdirSync(root)).toEqual(['a', 'b']);
  });
});

it.each(['fsync', 'fdatasync'] as const)('a disk error in %s fails the put', async (call) => {
  fail(call, 'EIO');
  const put = (await openStore(root)).put('a', noise(1));
  await expect(put).rejects.toMatchObject({ failure: 'unavailable' });
});

it("a dead writer's partial files go when they are old, or when the disk is full", async () => {
  const [old, recent] = ['.partial-0123456789abcdef-1', '.partial-0123456789abcdef-2'];
  for (const name of [old, recent]) writeFileSync(join(root, name), 'x');
  utimesSync(join(root, old), 0, 0);
  const store = await openStore(root);
  await store.put('a', noise(1));
  expect(readdirSync(root)).toEqual([recent, 'a']);
  fail('fdatasync', 'ENOSPC');
  await expect(store.put('b', noise(1))).rejects.toMatchObject({ failure: 'full' });
  expect(readdirSync(root)).toEqual(['a']);
});

it('checkNewFile leaves no file behind, and rejects a path at which no new file can be stored', async () => {
  await checkNewFile(join(root, 'new'));
  expect(readdirSync(root)).toEqual([]);
  for (const place of [root, join(root, 'no', 'file'), '-', '/dev/null'])
    await expect(checkNewFile(place), place).rejects.toHaveProperty('exit');
});

it.each([
  'gs://b/hush',
  's3://id:hush@b/a',
  's3://b/a?secret=hush',
  's3:/b',
  's3://',
  's3://b/../c',
])('%s is neither used as a path nor repeated', async (url) => {
  const error: unknown = await openStore(url).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'OMNIKV_USAGE' });
  expect(String(error)).not.toContain('hush');
});
