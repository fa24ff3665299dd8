/** A program's loop may fill any queue of a server, and the work must stay in proportion to its calls. */

import { expect, it } from 'vitest';

import { MAX_WAITING_READS } from '../../../../src/core/base/limits.ts';
import { movedItems } from '../../../support/moved-items.ts';
import { Programs, TIMEOUT } from './programs.ts';

const COUNT = 6_000;
/** A queue that moves all its items in each call exceeds this at least tenfold. */
const MAX_MOVED = 30 * COUNT;

it.each(['leader', 'follower', 'single server'])(
  'a burst of appends at a %s takes linear work, and keeps its order',
  async (role) => {
    const cluster = role === 'single server' ? new Programs() : await Programs.three();
    if (role === 'single server') cluster.start(1, { config: { peers: [] } });
    await cluster.until(() => cluster.leader);
    const { pid } = cluster.leader!;
    const { server } = cluster.at(role === 'follower' ? (pid % 3) + 1 : pid);
    const entries = Array.from({ length: COUNT }, (_, at) => at);
    const moved = await movedItems(async () => {
      for (const entry of entries) server.append(entry);
      await cluster.until(() => cluster.log.length === COUNT);
    });
    expect(cluster.log).toEqual(entries.map(String));
    expect(moved).toBeLessThan(MAX_MOVED);
  },
);

it('a burst of entries and reads that each get their own message takes linear work', async () => {
  const cluster = await Programs.three();
  const leader = cluster.leader!;
  const moved = await movedItems(async () => {
    for (let id = 0; id < COUNT; id++) {
      leader.server.append(id);
      leader.server.requestRead(id);
      cluster.send(leader);
    }
    await cluster.until(() => cluster.log.length === COUNT);
  });
  expect(leader.server.takeReadyReads().filter(({ kind }) => kind === 'ready')).toHaveLength(COUNT);
  expect(moved).toBeLessThan(MAX_MOVED);
});

it('a full queue of reads is answered even if the program has used most of the stack', async () => {
  const cluster = await Programs.three();
  const leader = cluster.leader!;
  for (let id = 0; id < MAX_WAITING_READS; id++) leader.server.requestRead(id);
  for (const { server } of cluster.running) {
    const handle = server.handleIncoming.bind(server);
    // The arguments of a call are on the stack.
    server.handleIncoming = (message) =>
      void Reflect.apply(() => handle(message), undefined, Array.from({ length: 60_000 }));
  }
  await cluster.run(TIMEOUT);
  const ready = leader.server.takeReadyReads().filter(({ kind }) => kind === 'ready');
  expect(ready).toHaveLength(MAX_WAITING_READS);
});
