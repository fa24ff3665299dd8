/** The TTLs of hash fields in an archive, and in the states that are restored from it. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import type { Output } from '../../../../src/cli/terminal/output.ts';
import { noteAgeing } from '../../../../src/features/backup/cli/render-ageing.ts';
import {
  archiveSource,
  backupOf,
  openCatalog,
  searchArchive,
} from '../../../../src/features/backup/archive/index.ts';
import { restoreCluster } from '../../../../src/features/backup/snapshots/index.ts';
import { RestoredState } from '../../../../src/features/backup/snapshots/restored-state.ts';
import { sortRecords } from '../../../../src/features/transfer/import/sort-records.ts';
import { StateKeys } from '../../../../src/features/transfer/import/state-keys.ts';
import { ArchivedWorld, restored, START_MS } from './archived-world.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';

let cluster: ArchivedWorld;
const states: ArchivedWorld['state'][] = [];
const latest = async () =>
  await archiveSource(await openCatalog(cluster.directory), { kind: 'latest' });

beforeAll(async () => {
  cluster = new ArchivedWorld();
  const { world } = cluster;
  world.write('HSETEX long EX 60 FIELDS 1 minute 1');
  await cluster.follow(() => {
    for (const lines of [
      ['HSETEX long EX 86400 FIELDS 1 day 1', 'HINCRBY long minute 1', 'HSET long a 1 b 2'],
      ['HSET brief a 1', 'HSET brief b 2'],
      ['HPEXPIRE brief 50 FIELDS 1 a'],
      ['HPEXPIRE brief 50 FIELDS 1 b'],
    ]) {
      world.write(...lines);
      states.push(cluster.state);
      world.ticks(30);
      states.push(cluster.state);
    }
  });
});
afterAll(() => cluster.dispose());

it('a replay reaches the states of the cluster', async () => {
  for (const state of states)
    expect((await restored(cluster.directory, { kind: 'before', idx: state.idx })).state).toEqual(
      state,
    );
});

it('a search says that a hash has expired with its last field', async () => {
  const changes: string[] = [];
  const search = { key: 'brief', fromIdx: 0, toIdx: Infinity };
  await searchArchive(await openCatalog(cluster.directory), search, ({ change }) =>
    changes.push(change),
  );
  expect(changes).toEqual(['created', 'ttl', 'changed', 'ttl', 'expired']);
});

it('a restored node counts the time until its first start, although no key has a TTL', async () => {
  const directory = join(cluster.root, 'restored');
  const source = await latest();
  await restoreCluster({
    features: CLUSTER_FEATURES,
    nodeCount: 1,
    mode: 'new',
    nowMs: START_MS,
    source,
    directory,
  });
  expect(readdirSync(join(directory, 'data', 'node1'))).toContainEqual(
    expect.stringMatching(/^clock/i),
  );
});

it('restore, import and export report the fields that have expired since', async () => {
  const [source, wallMs] = [await latest(), START_MS + 3_600_000];
  const state = new RestoredState({ clusterId: '', wallMs, keepsDeadlines: false });
  for (const part of source.parts()) state.convert(part);
  const keys = new StateKeys(source, wallMs);
  const imported: unknown[] = [];
  for await (const run of keys.read()) imported.push(...run);
  expect(JSON.stringify(imported)).not.toContain('minute');
  const { file, name } = await backupOf(source, 'backup');
  const sorted = await sortRecords(file, name, { wallMs });
  for (const each of [file, sorted.sorter, sorted.pieces]) each.close();
  const notes: string[] = [];
  const output = { note: (text: string) => void notes.push(text) } as unknown as Output;
  for (const aged of [state, keys, sorted]) noteAgeing(output, aged, 'will go');
  const note = /: 1 of 2 hash fields with a TTL expired in that time and will go; --keep-deadlines/;
  expect(notes).toEqual(Array(3).fill(expect.stringMatching(note)));
});
