/** Writers that meet in one directory never replace or remove each other's files. */

import fs, { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { MAX_UNSYNCED_BYTES } from '../../../src/core/files/synced-file.ts';
import { writeOutput } from '../../../src/core/files/output.ts';
import { testDirectory } from '../../support/temporary-directory.ts';

let root: string;

beforeEach(() => {
  root = testDirectory();
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** Writes `text` to the file `name`, and runs `meanwhile` while the file is unfinished. */
async function write(name: string, text: string, meanwhile?: () => Promise<void>): Promise<void> {
  async function* chunks() {
    await meanwhile?.();
    yield Buffer.from(text);
  }
  await writeOutput(join(root, name), chunks(), { isBinary: false });
}

function files(): Record<string, string> {
  const read = (name: string) => [name, readFileSync(join(root, name), 'utf8')] as const;
  return Object.fromEntries(readdirSync(root).map(read));
}

it('one process writes several files at once, and one name only once', async () => {
  await write('a', 'first', async () => {
    await write('b', 'second');
    await expect(write('a', 'third')).rejects.toMatchObject({ code: 'OMNIKV_IO' });
  });
  expect(files()).toEqual({ a: 'first', b: 'second' });
});

it('without hard links, another writer cannot take the name just before the rename', async () => {
  const { renameSync } = fs;
  let rival: unknown = 'not run';
  vi.spyOn(fs, 'linkSync').mockImplementation(() => {
    throw Object.assign(new Error('no hard links'), { code: 'EPERM' });
  });
  vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    try {
      rival = 'succeeded';
      writeFileSync(to, 'rival', { flag: 'wx' });
    } catch (error) {
      rival = error;
    }
    renameSync(from, to);
  });
  syncBuiltinESMExports();
  await write('a', 'first');
  expect(rival).toMatchObject({ code: 'EEXIST' });
  expect(files()).toEqual({ a: 'first' });
});

it('a large file is synced as it grows, so that no single sync holds up the log of a node', async () => {
  const syncedSizes: number[] = [];
  vi.spyOn(fs, 'fdatasync').mockImplementation((fd, done) => {
    syncedSizes.push(fs.fstatSync(fd).size / MAX_UNSYNCED_BYTES);
    done(null);
  });
  const chunks = Array.from({ length: 10 }, () => new Uint8Array(MAX_UNSYNCED_BYTES / 4));
  await writeOutput(join(root, 'backup'), Readable.from(chunks), { isBinary: true });
  expect(syncedSizes).toEqual([1, 2, 2.5]);
});

it('an overwritten file stays whole until the new one is complete, and after a failure', async () => {
  await write('a', 'first');
  async function* chunks(failure?: Error) {
    yield Buffer.from('second');
    expect(await Promise.resolve(files().a)).toBe('first');
    if (failure !== undefined) throw failure;
  }
  const options = { isBinary: false, overwrites: true };
  const failure = new Error('the cluster is gone');
  await expect(writeOutput(join(root, 'a'), chunks(failure), options)).rejects.toBe(failure);
  expect(files()).toEqual({ a: 'first' });
  await writeOutput(join(root, 'a'), chunks(), options);
  expect(files()).toEqual({ a: 'second' });
});
