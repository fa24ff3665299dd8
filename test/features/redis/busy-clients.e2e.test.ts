/** A real gateway's busiest client reaches `omnikv top`. */

import { connect } from 'node:net';
import { hostname } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

it('top names a client that polls, with its user, its host and its command', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
  const poller = connect(cluster.path('run', 'redis.sock'));
  poller.on('data', () =>
    setTimeout(() => poller.writable && poller.write('GET feature:flag\r\n'), 20),
  );
  poller.write('CLIENT SETNAME poller\r\n');

  const shown = await until(async () => {
    const { stdout } = await cluster.run(['top', '--for', '100ms', '--json']);
    return /"busyClients":\[\{.*?"command":"get".*?\}\]/.exec(stdout)?.[0];
  }, 'a busy client').finally(() => poller.destroy());
  expect(JSON.parse(`{${shown}}`)).toMatchObject({
    busyClients: [
      {
        name: 'poller',
        user: 'default',
        host: hostname(),
        connectionCount: 1,
        busiest: { port: 0, keyPrefix: 'feature:' },
      },
    ],
  });
});
