/** An archive that points to a successor's is never read without a choice (Y37). */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';

import { openCatalog } from '../../../../src/features/backup/archive/open-archive.ts';
import { storePointer } from '../../../../src/features/backup/archive/successor-places.ts';
import { openStore } from '../../../../src/features/backup/object-store/index.ts';

export async function checkPointers(root: string): Promise<void> {
  const [second, third] = ['b'.repeat(32), 'c'.repeat(32)];
  for (const clusterId of [second, third, third]) {
    await storePointer(root, { clusterId, isBeside: false }, {});
    await (
      await openStore(`${root}/${clusterId}`)
    ).put('0000000000000001.lease', Buffer.from('released'));
  }
  await storePointer(`${root}/${second}`, { clusterId: third, isBeside: true }, {});
  const placeOf = async (location: string, clusterId?: string) =>
    (await openCatalog(location, undefined, clusterId)).store.location;
  const naming = (...ids: string[]) => {
    return {
      code: 'OMNIKV_USAGE',
      suggestions: ids.map(
        (id) => expect.stringMatching(`${root}/${id},.* --cluster ${id}$`) as string,
      ),
    };
  };
  await expect(placeOf(root)).rejects.toMatchObject(naming(second, third));
  await expect(placeOf(root, 'd'.repeat(32))).rejects.toMatchObject(naming(second, third));
  await expect(placeOf(`${root}/${second}`)).rejects.toMatchObject(naming(third));
  expect(await placeOf(root, second)).toBe(`${root}/${second}`);
  expect(await placeOf(`${root}/${second}/`, third)).toBe(`${root}/${third}`);
  expect(await placeOf(`${root}/${third}`)).toBe(`${root}/${third}`);
  // A lifecycle rule expires the pointers too.
  const store = await openStore(root);
  for (const id of [second, third]) await store.delete(`${id}.successor`);
  expect(await placeOf(root, third)).toBe(`${root}/${third}`);
}

export async function checkPointersInDirectory(): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'omnikv-pointers-'));
  await checkPointers(root).finally(() => rmSync(root, { recursive: true }));
}
