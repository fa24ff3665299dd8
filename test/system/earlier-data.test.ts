/**
 * A data directory from an earlier version opens, reads back completely, and accepts new writes.
 */

import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { ROOT } from '../style/sources.js';
import { TempCluster } from '../support/temp-cluster.js';

const cluster = new TempCluster();

beforeAll(() => {
  cpSync(join(ROOT, 'test/compat/releases/35b0596/cluster'), cluster.directory, {
    recursive: true,
  });
  // Git keeps neither modes nor empty directories.
  for (const pid of [1, 2, 3]) {
    const data = cluster.path('data', `node${pid}`);
    chmodSync(data, 0o700);
    mkdirSync(join(data, 'snap'), { recursive: true });
  }
});
afterAll(() => cluster.dispose());

it('a cluster of version 0.1.0 starts with all its data, and accepts new writes', async () => {
  await cluster.ok('start');
  const items = Array.from({ length: 59 }, (_, i) => [`key${i + 1}`, String((i + 1) ** 2)]);
  const expected = [...items, ['last', '18446744073709551615'], ['note', 'hello world']];
  const found = await cluster.json('scan');
  const read = found.items as { key: string; value: { value: string } }[];
  expect(new Map(read.map(({ key, value }) => [key, value.value]))).toEqual(
    new Map([...expected, ['visits', '42']] as [string, string][]),
  );
  expect(await cluster.ok('incr', 'visits')).toBe('43');
  await cluster.ok('wait', '--for', 'synced');
  await cluster.ok('stop');
  expect(await cluster.ok('verify', '--files', 'all')).toMatch(/node 3: clean/);
  await cluster.ok('start');
  expect(await cluster.ok('get', 'visits')).toBe('43');
});

it('its members files gain the quorum sizes, and the old files are kept for a downgrade (M12)', () => {
  for (const pid of [1, 2, 3]) {
    const text = readFileSync(cluster.path('data', `node${pid}`, 'members.json'), 'utf8');
    expect(JSON.parse(text)).toMatchObject({ pid, readQuorumSize: 2, writeQuorumSize: 2 });
    expect(existsSync(cluster.path('data', `node${pid}.members.json`))).toBe(true);
  }
  expect(readdirSync(cluster.path('data'))).toHaveLength(6);
});
