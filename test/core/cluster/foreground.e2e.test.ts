/** `start --foreground`: the nodes exit together with the command (S4). */

import { afterAll, beforeAll, expect, it } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** More than 200 characters deep, with spaces and letters beyond ASCII. */
const cluster = new TempCluster('sehr tief ü/'.repeat(20));
beforeAll(async () => void (await cluster.ok('init', '--nodes', '2')));
afterAll(() => cluster.dispose());

async function startInForeground() {
  const command = cluster.begin('start', '--foreground', '--timeout', '90s');
  await command.printed('2 of 2 nodes running');
  return command;
}

it('a cluster in the foreground serves, stops on Ctrl-C, and the command exits successfully', async () => {
  const command = await startInForeground();
  await cluster.ok('wait', '--for', 'synced');
  expect(await cluster.json('start', '1')).toMatchObject({
    nodes: [{ outcome: 'alreadyRunning' }],
  });
  expect(await command.stop('SIGINT')).toBe(0);
  expect(cluster.livingProcesses()).toEqual([]);
});

it('the command exits with 1 when its nodes have failed, so that a supervisor can restart it', async () => {
  const command = await startInForeground();
  await cluster.ok('crash', 'all');
  expect(await command.status).toBe(1);
});

it('the command leaves no node behind when it is killed', async () => {
  const command = await startInForeground();
  expect(cluster.livingProcesses()).toHaveLength(2);
  await command.stop('SIGKILL');
  await until(() => cluster.livingProcesses().length === 0, 'the nodes to exit');
});
