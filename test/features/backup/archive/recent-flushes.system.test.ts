import { expect, it, onTestFinished } from 'vitest';

import {
  awaitArchive,
  findFlushAt,
  findRecentFlushes,
  openCatalog,
} from '../../../../src/features/backup/archive/index.ts';
import { inDb } from '../../redis/replica/cache-world.ts';
import { ArchivedWorld } from './archived-world.ts';
import { waitsOnlyForFlushes } from './flush-scenarios.ts';

function newWorld(): ArchivedWorld {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  return world;
}

it('the latest flushes have their users and the databases that they emptied', async () => {
  const cluster = newWorld();
  const { world } = cluster;
  const flush = (db: number, command: string, afterMs: number): void => {
    cluster.wallMs += afterMs;
    world.write('SET a 1', inDb(2, 'SET b 1'));
    world.write(inDb(db, command));
  };
  await cluster.follow(() => {
    flush(2, 'FLUSHDB', 1_000);
    flush(0, 'FLUSHALL', 3_600_000);
    // This one empties nothing.
    world.write('FLUSHALL');
  });
  let catalog = await openCatalog(cluster.directory);
  const { flushes, nearby } = await findRecentFlushes(catalog, {});
  expect(flushes).toMatchObject([
    { databases: [2], credential: 'local' },
    { databases: [0, 2], credential: 'local', timeMs: cluster.wallMs },
  ]);
  expect(nearby).toEqual([flushes[1]]);
  const { index } = flushes[1]!;
  expect(await findFlushAt(catalog, index, undefined)).toEqual(flushes[1]);
  expect(await findFlushAt(catalog, index - 1, undefined)).toBeUndefined();

  await cluster.follow(() => {
    flush(2, 'FLUSHDB', 60_000);
    world.write('SWAPDB 0 1');
  });
  catalog = await openCatalog(cluster.directory);
  expect(await findRecentFlushes(catalog, {})).toMatchObject({
    nearby: [{ index }, { databases: [2] }],
  });
  const { changes } = await findRecentFlushes(catalog, {});
  expect(changes.filter(({ change }) => change === 'swapped')).toHaveLength(2);
  expect(await findRecentFlushes(catalog, { db: 0 })).toMatchObject({
    flushes: [{ index }],
    nearby: [{ index }],
  });
});

it('the wait for an archive ends when the archiver has stored the entry, or the time is over', async () => {
  const cluster = newWorld();
  await cluster.follow();
  const catalog = await openCatalog(cluster.directory);
  cluster.world.write('SET a 1');
  const { idx } = cluster.state;
  const wait = (timeoutMs: number) =>
    awaitArchive(catalog, ({ toIdx }) => toIdx >= idx, {
      timeoutMs,
      signal: new AbortController().signal,
    });
  expect(await wait(0)).toBe(false);
  const [hasArrived] = await Promise.all([wait(60_000), cluster.follow()]);
  expect(hasArrived).toBe(true);
});

it('an undo waits for a flush that only the cluster has, or may have (Y33)', waitsOnlyForFlushes);
