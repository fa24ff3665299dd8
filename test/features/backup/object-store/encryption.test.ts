import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateHybridIdentity } from 'age-encryption';
import { expect, it } from 'vitest';

import { backupSource } from '../../../../src/features/backup/snapshots/index.ts';
import { saveBackup } from '../../../../src/features/backup/snapshots/save-backup.ts';
import {
  decrypted,
  encrypted,
  withKey,
} from '../../../../src/features/backup/object-store/encryption.ts';
import {
  createKeyFile,
  openStore,
  readKeyFile,
} from '../../../../src/features/backup/object-store/index.ts';
import { parseKey } from '../../../../src/features/backup/object-store/key-file.ts';
import {
  chunksOf,
  readAll,
  StoreError,
} from '../../../../src/features/backup/object-store/store.ts';
import { countingEntries, writeBackup } from '../../../support/state-files.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';
import { noise } from './contract.ts';

const root = suiteDirectory();

const publicKey = await createKeyFile(join(root, 'key'));
await createKeyFile(join(root, 'other'));
const key = await readKeyFile(join(root, 'key'));
const otherKey = await readKeyFile(join(root, 'other'));
const store = await openStore(root);
const KEY_ERROR = { code: 'OMNIKV_KEY_FILE' };
const DAMAGE = { code: 'OMNIKV_CORRUPT_DATA' };

// age-encryption 0.4 refuses to encrypt for both kinds, which is why the package stays on 0.3.
it('a rotation to a post-quantum identity leaves backups that either identity reads', async () => {
  const lines = [readFileSync(join(root, 'key'), 'utf8'), await generateHybridIdentity()];
  await withKey(store, await parseKey('both', lines.join('\n'))).put('rotated', noise(100));
  for (const line of lines) {
    const single = await parseKey('one', line);
    expect(await readAll(withKey(store, single).get('rotated'))).toEqual(noise(100));
  }
});

it.each([0, 1, 65_536, 65_537])(
  '%i bytes come back, and put reports the stored size',
  async (size) => {
    const sizeBytes = await withKey(store, key).put('a', noise(size));
    expect(statSync(join(root, 'a')).size).toBe(sizeBytes);
    expect(await readAll(withKey(store, key).get('a'))).toEqual(noise(size));
  },
);

it('a missing, wrong or needless key is not called corruption', async () => {
  await withKey(store, key).put('secret', noise(30));
  await store.put('plain', noise(30));
  await expect(readAll(withKey(store, undefined).get('secret'))).rejects.toMatchObject(KEY_ERROR);
  await expect(readAll(withKey(store, otherKey).get('secret'))).rejects.toMatchObject(KEY_ERROR);
  await expect(readAll(withKey(store, key).get('plain'))).rejects.toMatchObject(KEY_ERROR);
});

it('once the key has worked, a changed or shortened object is damage', async () => {
  const view = withKey(store, key);
  await view.put('a', noise(30));
  await readAll(view.get('a'));
  const bytes = readFileSync(join(root, 'a'));
  for (let at = 0; at < bytes.length; at += 20) {
    for (const broken of [bytes.subarray(0, at), bytes.with(at, bytes[at]! ^ 1)]) {
      writeFileSync(join(root, 'a'), broken);
      await expect(readAll(view.get('a')), `byte ${at}`).rejects.toMatchObject(DAMAGE);
    }
  }
});

it.each([50, 220])('an outage after %i bytes stays an outage', async (count) => {
  const bytes = await readAll(encrypted(chunksOf(noise(100)), key));
  const outage = new StoreError('unavailable', 'gone');
  function* broken() {
    yield bytes.subarray(0, count);
    throw outage;
  }
  await expect(readAll(decrypted(chunksOf(broken()), key, 'a'))).rejects.toBe(outage);
  await expect(readAll(encrypted(chunksOf(broken()), key))).rejects.toBe(outage);
});

it('a key file is private and never replaced', async () => {
  expect(statSync(key.path).mode & 0o777).toBe(0o600);
  await expect(createKeyFile(key.path)).rejects.toThrow('already exists');
});

it('each key of a file decrypts what the file has encrypted', async () => {
  const text = [key, otherKey].map(({ path }) => readFileSync(path, 'utf8')).join('');
  writeFileSync(join(root, 'both'), text.replaceAll('\n', '\r\n'));
  await withKey(store, await readKeyFile(join(root, 'both'))).put('a', noise(9));
  for (const each of [key, otherKey])
    expect(await readAll(withKey(store, each).get('a'))).toEqual(noise(9));
});

it('an unusable key is explained without being printed', async () => {
  const secret = readFileSync(key.path, 'utf8').trim().split('\n').at(-1)!;
  const texts = { 'has no key': '', 'public key': publicKey, mistyped: secret.slice(0, -1) };
  for (const [reason, text] of Object.entries(texts)) {
    writeFileSync(join(root, 'bad'), text);
    const message = await readKeyFile(join(root, 'bad')).catch(String);
    expect(message).toContain(reason);
    expect(message).not.toContain(secret.slice(20, 30));
  }
  await expect(readKeyFile(secret)).rejects.toThrow(/^--key-file takes .*, not the key$/);
});

it('a saved backup needs its key, replaces nothing, and is verified', async () => {
  writeBackup(join(root, 'backup'), countingEntries(5));
  const bytes = readFileSync(join(root, 'backup'));
  const path = join(root, 'saved.gz');
  await saveBackup(path, [bytes], { key });
  (await backupSource(path, key)).close();
  await expect(backupSource(path)).rejects.toMatchObject(KEY_ERROR);
  await expect(saveBackup(path, [bytes])).rejects.toThrow('already exists');
  await expect(saveBackup(`${path}2`, [bytes.subarray(0, -1)])).rejects.toMatchObject(DAMAGE);
});

it('a header without an end is rejected after a bounded part of it', async () => {
  const stanzas = Buffer.from(`-> X25519 ${'A'.repeat(43)}\n${'A'.repeat(43)}\n`.repeat(1_000));
  let readBytes = 0;
  function* endless() {
    yield Buffer.from('age-encryption.org/v1\n');
    for (; readBytes < 8e6; readBytes += stanzas.length) yield stanzas;
  }
  const read = readAll(decrypted(chunksOf(endless()), key, 'file'));
  await expect(read).rejects.toThrow('its header does not end');
  expect(readBytes).toBeLessThan(2 ** 20);
});
