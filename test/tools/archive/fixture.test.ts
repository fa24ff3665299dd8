import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { archiveSource, checkArchive, openCatalog } from '../../../src/core/tools/archive/index.js';
import { crc32 } from '../../../src/core/base/codec/checksum.js';
import { readKeyFile } from '../../../src/core/tools/object-store/key-file.js';
import { load } from '../backup/recorded-state.js';
import { restored, START_MS } from './archived-world.js';

const FIXTURE = join(import.meta.dirname, '../../fixtures/archive-1');
const FORMAT_2 = join(import.meta.dirname, '../../fixtures/archive-2');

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
  const contentAt = async (seconds: number) => {
    const timeMs = START_MS + seconds * 1_000;
    const { store } = load(await archiveSource(catalog, { kind: 'at', timeMs }));
    return [store.get('note')?.value.value, store.redis.keyCount];
  };
  expect(await contentAt(1)).toEqual([undefined, 1]);
  expect(await contentAt(5)).toEqual(['at 4', 1]);
  // The leader's clock jumped to second 100, and was then corrected to second 20.
  expect(await contentAt(21)).toEqual(['at 20', 1]);
  expect(await contentAt(22)).toEqual([undefined, 0]);
  expect(await contentAt(23)).toEqual(['at 22', 0]);
});

it('rejects the encrypted archive without its key', async () => {
  await expect(restored(join(FORMAT_2, 'encrypted'))).rejects.toMatchObject({
    code: 'OMNIKV_KEY_FILE',
  });
});

it('rejects a later version instead of calling it damaged', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  cpSync(FIXTURE, directory, { recursive: true });
  const path = join(directory, '0000000000000003.end');
  const bytes = readFileSync(path);
  bytes[20] = 3;
  bytes.writeUInt32LE(crc32(bytes.subarray(12)), 4);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 8)), 8);
  writeFileSync(path, bytes);
  await expect(openCatalog(directory)).rejects.toThrow('version 3 of archives is not known');
});
