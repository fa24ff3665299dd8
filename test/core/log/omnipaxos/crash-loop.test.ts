import { expect, it } from 'vitest';

import { MemoryStorage } from '../../../../src/core/log/storage/memory-storage.ts';
import { OmniPaxos } from '../../../../src/core/log/omnipaxos/omnipaxos.ts';

it('a leader in a crash loop is replaced although another server is silent (E5)', () => {
  const pids = [1, 2, 3, 4, 5];
  const servers = new Map(
    pids.map((pid) => {
      const peers = pids.filter((peer) => peer !== pid);
      return [pid, new OmniPaxos({ configurationId: 1, pid, peers }, new MemoryStorage())];
    }),
  );
  const run = (ticks: number) => {
    for (let tick = 0; tick < ticks; tick++) {
      for (const server of servers.values()) {
        server.tick();
        for (const sent of server.takeOutgoingMessages())
          servers.get(sent.to)?.handleIncoming(sent);
      }
    }
  };
  const findLeader = () => pids.find((pid) => servers.get(pid)?.status().isServing);
  run(200);
  const leader = findLeader()!;
  for (const pid of [leader, (leader % 5) + 1]) expect(servers.delete(pid)).toBe(true);
  for (let crash = 0; crash < 30; crash++) {
    for (const server of servers.values()) {
      server.reconnected(leader);
      server.disconnected(leader);
    }
    run(5);
  }
  expect(findLeader()).toBeDefined();
});
