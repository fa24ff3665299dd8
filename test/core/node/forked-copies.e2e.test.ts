/** Real nodes that return from copies of different ages never serve two stores (P14). */

import { cpSync, readFileSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { afterAll, expect, it } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const cluster = new TempCluster();
afterAll(() => cluster.dispose());

const dataOf = (pid: number) => cluster.path('data', `node${pid}`);

it('the node that contradicts a quorum stays stopped, and its advice saves and replaces it', async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  await cluster.ok('put', 'stock', '10');
  await cluster.ok('pause', '1,2');
  const filter = (path: string) => !basename(path).startsWith('g-');
  const older = [1, 2].map((pid) => {
    cpSync(dataOf(pid), cluster.path(`copy${pid}`), { recursive: true, filter });
    return { pid, copy: cluster.path(`copy${pid}`) };
  });
  await cluster.ok('resume', '1,2');
  await cluster.ok('put', 'stock', '9');
  await cluster.ok('put', 'order', 'paid');
  await cluster.ok('wait', '--for', 'synced');
  await cluster.ok('stop');
  for (const { pid, copy } of older) {
    rmSync(dataOf(pid), { recursive: true });
    cpSync(copy, dataOf(pid), { recursive: true });
  }
  await cluster.ok('start', '1,2');
  for (const order of ['a', 'b', 'c']) await cluster.ok('put', order, 'paid');

  await cluster.run(['start', '3']);
  const status = async () => (await cluster.run(['status'])).stderr;
  await until(async () => (await status()).includes('export --from'), 'node 3 stops');
  expect(await cluster.ok('get', 'stock')).toBe('10');

  // Without its peers, only the mark can stop the node.
  await cluster.ok('stop');
  const again = await cluster.json('start', '3');
  expect([again.status, again.error?.code]).toEqual([65, 'OMNIKV_LOGS_DIFFER']);
  expect(again.error?.suggestions?.join('\n')).toMatch(/export --from .*node3[^]*member replace 3/);

  await cluster.ok('export', '--from', dataOf(3), '--output', 'forked.jsonl');
  expect(readFileSync(cluster.path('forked.jsonl'), 'utf8')).toMatch(/"stock".*9/);
  await cluster.ok('start', '1,2');
  await cluster.ok('member', 'replace', '3');
  await cluster.ok('verify');
});
