import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import {
  archiveSource,
  checkArchive,
  openCatalog,
  type Moment,
} from '../../../../src/features/backup/archive/index.ts';
import type { OmnikvError } from '../../../../src/core/base/errors.ts';
import { crc32 } from '../../../../src/core/base/codec/checksum.ts';
import { readKeyFile } from '../../../../src/features/backup/object-store/key-file.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { load } from '../snapshots/recorded-state.ts';
import { restored, START_MS } from './archived-world.ts';

const FIXTURE = join(import.meta.dirname, '../../../fixtures/archive-1');
const FORMAT_2 = join(import.meta.dirname, '../../../fixtures/archive-2');
const FORMAT_3 = join(import.meta.dirname, '../../../fixtures/archive-3');
const MIXED = join(import.meta.dirname, '../../../fixtures/archive-2-and-3');
const POINTERS = join(import.meta.dirname, '../../../fixtures/archive-pointers');

it('reads an archive of version 1, with its gap', async () => {
  const catalog = await openCatalog(FIXTURE);
  expect([...catalog.warnings, ...(await checkArchive(catalog, true))]).toEqual([]);
  expect(
    catalog.contents.ranges.map(({ fromMs, toMs }) => [fromMs - START_MS, toMs - START_MS]),
  ).toEqual([
    [1, 5_000],
    [10_001, 12_000],
  ]);
  const contentAt = async (seconds: number) => {
    const { store } = await restored(FIXTURE, { kind: 'at', timeMs: START_MS + seconds * 1_000 });
    return [store.get('note')?.value.value, store.redis.keyCount];
  };
  expect(await contentAt(1)).toEqual([undefined, 0]);
  expect(await contentAt(2)).toEqual(['first', 0]);
  expect(await contentAt(3)).toEqual(['first', 2]);
  expect(await contentAt(5)).toEqual([undefined, 0]);
  expect(await contentAt(12)).toEqual(['last', 0]);
});

it.each(['plain', 'encrypted'])('reads the %s archive of version 2, in both eras', async (name) => {
  const key = name === 'plain' ? undefined : await readKeyFile(join(FORMAT_2, 'test-key.txt'));
  const catalog = await openCatalog(join(FORMAT_2, name), key);
  expect([...catalog.warnings, ...(await checkArchive(catalog, true))]).toEqual([]);
  expect(new Set(catalog.contents.logs.map(({ era, form }) => `${era} ${form}`))).toEqual(
    new Set(['0 early', '0 plain', '0 merged', '1 plain']),
  );
  const contentOf = async (moment: Moment) => {
    const { store } = load(await archiveSource(catalog, moment));
    return [store.get('note')?.value.value, store.redis.keyCount];
  };
  const contentAt = (seconds: number) =>
    contentOf({ kind: 'at', timeMs: START_MS + seconds * 1_000 });
  /** The state of the last candidate that the error names. */
  const lastCandidateAt = async (seconds: number) => {
    const error = (await contentAt(seconds).catch((thrown: unknown) => thrown)) as OmnikvError;
    expect(error.code).toBe('OMNIKV_NOT_ARCHIVED');
    const idx = Number(
      error.suggestions
        .findLast((line) => line.includes('--before'))!
        .split(' ')
        .at(-1),
    );
    return await contentOf({ kind: 'before', idx });
  };
  expect(await contentAt(1)).toEqual([undefined, 1]);
  expect(await contentAt(5)).toEqual(['at 4', 1]);
  // The leader's clock jumped to second 100, and was then corrected to second 20, so it has
  // passed these times twice.
  expect(await lastCandidateAt(21)).toEqual(['at 20', 1]);
  expect(await lastCandidateAt(22)).toEqual([undefined, 0]);
  expect(await lastCandidateAt(23)).toEqual(['at 22', 0]);
});

it('rejects the encrypted archive without its key', async () => {
  await expect(restored(join(FORMAT_2, 'encrypted'))).rejects.toMatchObject({
    code: 'OMNIKV_KEY_FILE',
  });
});

it('rejects a later version instead of calling it damaged', async () => {
  const directory = testDirectory();
  cpSync(FIXTURE, directory, { recursive: true });
  const path = join(directory, '0000000000000003.end');
  const bytes = readFileSync(path);
  bytes[20] = 3;
  bytes.writeUInt32LE(crc32(bytes.subarray(12)), 4);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 8)), 8);
  writeFileSync(path, bytes);
  await expect(openCatalog(directory)).rejects.toThrow('version 3 of archives is not known');
});

it("reads an archive of version 3, with a slow leader and a step of the archiver's clock", async () => {
  const catalog = await openCatalog(FORMAT_3);
  expect([...catalog.warnings, ...(await checkArchive(catalog, true))]).toEqual([]);
  const noteAt = async (seconds: number, clock?: 'leader') => {
    const source = await archiveSource(catalog, {
      kind: 'at',
      timeMs: START_MS + seconds * 1_000,
      clock,
    });
    return [load(source).store.get('note')?.value.value, source.isTimeConfirmed];
  };
  // Both clocks were 4 s slow until second 10, and the leader's was 5 s slow from 20 to before 26.
  await expect(noteAt(8)).rejects.toThrow('cannot be placed');
  await expect(noteAt(3)).rejects.toThrow("the archiver's clock was set forward");
  expect(await noteAt(3, 'leader')).toEqual(['at 6', false]);
  expect(await noteAt(13)).toEqual(['at 12', true]);
  await expect(noteAt(23)).rejects.toThrow("behind the archiver's");
  expect(await noteAt(29)).toEqual(['at 28', true]);
});

it('reads an object that merges versions 2 and 3, and confirms only the times that have a reading', async () => {
  const catalog = await openCatalog(MIXED);
  expect([...catalog.warnings, ...(await checkArchive(catalog, true))]).toEqual([]);
  const noteAt = async (timeMs: number) => {
    const source = await archiveSource(catalog, { kind: 'at', timeMs });
    return [load(source).store.get('note')?.value.value, source.isTimeConfirmed];
  };
  expect(await noteAt(1_798_641_807_000)).toEqual(['0.5.0 1', false]);
  expect(await noteAt(1_798_641_824_056)).toEqual(['0.6.0 2', true]);
  expect(await noteAt(1_798_641_828_000)).toEqual(['0.6.0 3', true]);
});

it('follows the pointers to the archives of restored clusters, below and beside', async () => {
  const [second, third] = ['0123456789abcdef0123456789abcdef', 'fedcba9876543210fedcba9876543210'];
  const root = testDirectory();
  cpSync(POINTERS, root, { recursive: true });
  for (const place of ['', second, third]) cpSync(FORMAT_3, join(root, place), { recursive: true });
  const choicesAt = async (location: string) => {
    const error = (await openCatalog(location).catch((thrown: unknown) => thrown)) as OmnikvError;
    expect(error.code).toBe('OMNIKV_USAGE');
    return error.suggestions.join('\n');
  };
  expect(await choicesAt(root)).toMatch(
    new RegExp(`${root}/${second},.* --cluster ${second}$`, 'm'),
  );
  const below = join(root, second);
  expect(await choicesAt(below)).toMatch(
    new RegExp(`${root}/${third},.* --cluster ${third}$`, 'm'),
  );
  expect((await openCatalog(below, undefined, third)).store.location).toBe(join(root, third));
});
