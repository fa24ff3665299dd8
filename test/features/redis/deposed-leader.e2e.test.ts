/** A gateway that confirms its reads itself does not trust a leader that has missed its own deposal (Q8). */

import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';

interface Status {
  readonly nodes: readonly {
    readonly pid: number;
    readonly osPid: number;
    readonly role: string;
  }[];
  readonly redis: { readonly osPid: number };
}

it('a deposed leader that the gateway still reaches serves no stale read', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  const get = async (): Promise<string> =>
    (await connect(cluster.path('run', 'redis.sock')).end('GET key\n').toArray()).join('');
  await cluster.startWithSteadyLeader(3, '--redis');
  await cluster.ok('put', 'key', 'old');
  const { nodes, redis } = (await cluster.statusOnce(0)) as unknown as Status;
  const leader = nodes.find(({ role }) => role === 'leader')!;
  const links = nodes.filter((node) => node !== leader).map(({ pid }) => `${leader.pid}-${pid}`);
  // These reads let the gateway choose a follower.
  for (let count = 0; count < 100; count++) expect(await get()).toBe('$3\r\nold\r\n');

  // While they are paused, the leader cannot miss its quorum, and the gateway cannot give up on it.
  process.kill(redis.osPid, 'SIGSTOP');
  let reply: Promise<string>;
  try {
    await cluster.ok('cut', ...links);
    process.kill(leader.osPid, 'SIGSTOP');
    await cluster.ok('put', 'key', 'new');
    reply = get();
  } finally {
    for (const { osPid } of [leader, redis]) process.kill(osPid, 'SIGCONT');
  }
  // The old leader may take longer than a command's deadline to notice, but must never answer.
  while ((await reply).startsWith('-MASTERDOWN')) reply = get();
  expect(await reply).toBe('$3\r\nnew\r\n');
}, 180_000);
