/** The promises that every object store keeps. */

import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';

import { readAll, type ObjectStore } from '../../../../src/features/backup/object-store/store.ts';

/** Incompressible bytes that are the same in every run. */
export function noise(sizeBytes: number): Buffer {
  return createHash('shake128', { outputLength: sizeBytes }).digest();
}

/** `open` returns a new, empty store. */
export function testContract(open: () => Promise<ObjectStore>): void {
  it('stores, lists, replaces and deletes objects', async () => {
    const store = await open();
    const odd = 'b ä+%20&<#';
    expect(await store.list()).toEqual([]);
    await store.put(odd, noise(3));
    expect(await store.put(odd, [Buffer.from('one'), Buffer.from('two')])).toBe(6);
    await store.put('a', []);
    expect(await store.list()).toEqual([
      { name: 'a', sizeBytes: 0 },
      { name: odd, sizeBytes: 6 },
    ]);
    expect(String(await readAll(store.get(odd)))).toBe('onetwo');
    expect(await readAll(store.get('a'))).toHaveLength(0);
    await store.delete(odd);
    await store.delete(odd);
    await expect(readAll(store.get(odd))).rejects.toMatchObject({ failure: 'missing' });
  });

  it('a conditional put keeps an existing object', async () => {
    const store = await open();
    await store.put('a', noise(1), { ifAbsent: true });
    const second = store.put('a', noise(2), { ifAbsent: true });
    await expect(second).rejects.toMatchObject({ failure: 'exists' });
    expect(await store.list()).toEqual([{ name: 'a', sizeBytes: 1 }]);
  });

  it('an unfinished or failed put shows nothing (Y14)', async () => {
    const store = await open();
    const failure = new Error('the source failed');
    async function* content() {
      yield noise(10);
      expect(await store.list()).toEqual([]);
      throw failure;
    }
    await expect(store.put('a', content())).rejects.toBe(failure);
    expect(await store.list()).toEqual([]);
  });
}
