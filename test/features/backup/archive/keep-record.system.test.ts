/** An archiver without `--keep` deletes nothing that the previous one has kept (Y68). */

import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { openCatalog } from '../../../../src/features/backup/archive/index.ts';
import { keepOf } from '../../../../src/features/backup/archive/keep-record.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import { until } from '../../../support/until.ts';
import { ArchivedWorld } from './archived-world.ts';

const DAY_MS = 86_400_000;
const FIXTURE = join(import.meta.dirname, '../../../fixtures/archive-keep');

function newWorld() {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  const names = (pattern: RegExp) =>
    readdirSync(world.directory).filter((name) => pattern.test(name));
  return { world, records: () => names(/^\.keep-/), snapshots: () => names(/\.snapshot$/) };
}

/** Lets ten days pass. The archiver prunes before it stores the snapshot that is then due. */
async function followLater({ world, snapshots }: ReturnType<typeof newWorld>, keepMs?: number) {
  const before = snapshots();
  world.wallMs += 10 * DAY_MS;
  const work = async () => {
    world.put('day', String(world.wallMs));
    await until(() => snapshots().some((name) => !before.includes(name)), 'a snapshot');
  };
  await world.follow(work, { keepMs, intervalMs: 1 });
}

it.each([
  ['keeps 90 days if the archive records them', true, undefined],
  ['keeps them if an earlier release has recorded nothing', false, undefined],
  ['deletes old snapshots for a shorter --keep', true, 7 * DAY_MS],
])('the next archiver %s', async (_, isRecorded, keepMs) => {
  const archive = newWorld();
  const { world, records, snapshots } = archive;
  await world.follow(undefined, { keepMs: 90 * DAY_MS });
  for (let count = 0; count < 3; count++) await followLater(archive, 90 * DAY_MS);
  expect(records()).toEqual([`.keep-1-${90 * DAY_MS}`]);
  if (!isRecorded) rmSync(join(world.directory, records()[0]!));
  const [oldest] = snapshots();
  await followLater(archive, keepMs);
  expect(snapshots().includes(oldest!)).toBe(keepMs === undefined);
  expect(records()).toHaveLength(1);
});

it('stores a new retention under the next number, and again after it has expired', async () => {
  const { world, records } = newWorld();
  await world.follow(undefined, { keepMs: undefined });
  expect(records()).toEqual([`.keep-1-${7 * DAY_MS}`]);
  cpSync(FIXTURE, world.directory, { recursive: true });
  expect(keepOf(await openCatalog(world.directory))).toBe(90 * DAY_MS);
  const expire = async () => {
    await until(() => records().join() === `.keep-11-${DAY_MS}`, 'the new record');
    rmSync(join(world.directory, records()[0]!));
    await until(() => records().length === 1, 'the record to return');
  };
  const pace = { ...PACE, pollMs: 2, listMs: 10, listAllMs: 10 };
  await world.follow(expire, { keepMs: DAY_MS, pace });
});

it('leaves the files of other programs in an archive', async () => {
  const { world } = newWorld();
  const foreign = ['.keep', '.keep-notes', 'incoming.tmp', 'incoming.tmp.txt'];
  await world.follow();
  for (const name of foreign) writeFileSync(join(world.directory, name), 'notes');
  await world.follow(undefined, { keepMs: DAY_MS });
  expect(readdirSync(world.directory)).toEqual(expect.arrayContaining(foreign));
});
