import { describe, expect, it } from 'vitest';
import { MemoryStorage, type Message } from '../../../../src/index.ts';
import { Servers } from './servers.ts';

function newServers(): Servers<unknown> {
  return new Servers([new MemoryStorage(), new MemoryStorage(), new MemoryStorage()]);
}

/** Like a generated decoder, exposes the fields as getters of a prototype. */
function withGetters(message: Message<unknown>): Message<unknown> {
  const getters = Object.entries(message.body).map(([name, value]) => [
    name,
    { get: () => value as unknown },
  ]);
  const prototype = Object.defineProperties(
    {},
    Object.fromEntries(getters) as PropertyDescriptorMap,
  );
  return { ...message, body: Object.create(prototype) as Message<unknown>['body'] };
}

describe('messages with getters', () => {
  it('elect a leader, decide, confirm reads and hand over', async () => {
    const servers = newServers();
    servers.deliver = (message, to) => to.handleIncoming(withGetters(message));
    await servers.run(100);
    const [leader, follower] = [servers.withRole('leader'), servers.withRole('follower')];
    follower.append('a');
    await servers.run(40);
    leader.requestRead(1);
    await servers.run(3);
    expect(leader.takeReadyReads()).toEqual([{ kind: 'ready', id: 1, readIdx: 1 }]);
    expect(leader.handOver(follower.status().pid)).toBe(true);
    await servers.run(5);
    expect(servers.withRole('leader')).toBe(follower);
    for (const server of servers.all) expect(server.readDecided(0)).toEqual(['a']);
  });
});

it('a message that lacks a field is rejected, and the server goes on', () => {
  const [server] = newServers().all;
  const message = { configurationId: 1, from: 2, to: 1, body: { kind: 'prepareRequest' } };
  expect(() => server!.handleIncoming(message as Message<unknown>)).toThrow('body.ballot');
  expect(() => server!.tick()).not.toThrow();
});

it.each([null, true, 'yes', {}, { ends: 1 }, { ends: 1, next: null }])(
  'an entry whose field stopSign is %j is an ordinary entry',
  async (stopSign) => {
    const servers = newServers();
    servers.all[0]!.append({ stopSign });
    await servers.run(100);
    for (const server of servers.all) expect(server.readDecided(0)).toEqual([{ stopSign }]);
  },
);
