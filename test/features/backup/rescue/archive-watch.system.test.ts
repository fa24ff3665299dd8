/** Which archive a rescue opens (Y37), and how an idle one shows that its leader lives (M31). */

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { storePointer } from '../../../../src/features/backup/archive/successor-places.ts';
import { ArchiveWatch } from '../../../../src/features/backup/rescue/archive-watch.ts';
import { lacksSources } from '../../../../src/features/backup/rescue/refusals.ts';
import { until, wallClockMs } from '../../../support/until.ts';
import { ArchivedWorld } from '../archive/archived-world.ts';

it('takes a later end of an idle archive for a sign of life, unless that end is in the past', async () => {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  await world.follow(() => world.put('order', 'paid'));
  const watch = new ArchiveWatch({ key: undefined, clusterId: undefined, ignored: [] });
  const endOf = () => watch.newest!.contents.ranges.at(-1)!;
  const idleUntil = async (timeMs: number) => {
    world.wallMs = timeMs;
    await until(
      async () => (await watch.poll()) && endOf().toMs >= timeMs,
      'the idle archive to go on',
    );
    return (await watch.poll())[0]!.hasGrown;
  };
  await world.follow(
    async () => {
      await watch.open(world.directory);
      const { toIdx } = endOf();
      expect(await idleUntil(world.wallMs + 1_000)).toBe(false);
      expect(await idleUntil(wallClockMs() + 1_000)).toBe(true);
      expect(endOf().toIdx).toBe(toIdx);
    },
    { intervalMs: 2 },
  );
});

it("waits after an archiver's last entries, and takes only later growth for a sign of life", async () => {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  await world.follow();
  let nowMs = 0;
  const watch = new ArchiveWatch(
    { key: undefined, clusterId: undefined, ignored: [] },
    () => nowMs,
  );
  await watch.open(world.directory);
  const growAt = async (timeMs: number) => {
    await world.follow(() => world.put('order', 'paid'));
    nowMs = timeMs;
    return await watch.poll();
  };
  expect(await growAt(6_000)).toMatchObject([{ hasGrown: false, quietMs: 15_000 }]);
  expect(await growAt(16_000)).toMatchObject([{ hasGrown: true }]);
});

it('opens the continuation that no other has superseded, and does not guess between two', async () => {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  await world.follow(() => world.put('order', 'paid'));
  const objects = join(world.root, 'objects');
  cpSync(world.directory, objects, { recursive: true });
  const continueAs = async (clusterId: string) => {
    await storePointer(world.directory, { clusterId, isBeside: false }, {});
    const location = join(world.directory, clusterId);
    cpSync(objects, location, { recursive: true });
    return location;
  };
  const open = async () => {
    const watch = new ArchiveWatch({ key: undefined, clusterId: undefined, ignored: [] });
    await watch.open(world.directory);
    return watch.newest!.store.location;
  };
  const [second, third] = ['b'.repeat(32), 'a'.repeat(32)];
  const secondPlace = await continueAs(second);
  expect(await open()).toBe(secondPlace);
  const thirdPlace = await continueAs(third);
  await expect(open()).rejects.toThrow('--cluster must select one');
  await storePointer(secondPlace, { clusterId: third, isBeside: true }, {});
  expect(await open()).toBe(thirdPlace);
});

it.for([
  { isEncrypted: false, isOffered: false },
  { isEncrypted: true, isOffered: true },
])('offers to take a key only if the unreadable archive needs one: %o', async (row) => {
  const watch = new ArchiveWatch({ key: undefined, clusterId: undefined, ignored: [] });
  const location = { host: 'another-host', path: '/backups', isEncrypted: row.isEncrypted };
  await watch.poll([{ id: 'ab', location }]);
  const { suggestions } = lacksSources(watch.unreadable, '/cluster', []);
  expect(suggestions.some((line) => line.includes('--stdin'))).toBe(row.isOffered);
});
