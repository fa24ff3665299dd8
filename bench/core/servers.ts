/** Three servers of a checkout's public library in one thread, over `MemoryStorage`. */

import type * as Library from '../../src/index.ts';
import { moduleUrl } from '../omnikv/module-url.ts';

export interface KeyValue {
  readonly key: string;
  readonly value: bigint;
}

type Server = Library.NamedOmniPaxos<KeyValue>;

const PIDS = [1, 2, 3];

/** Returns a function that builds the servers. An empty `clusterName` means none. */
export async function serversOf(
  checkoutPath: string,
  clusterName: string,
): Promise<() => Server[]> {
  const url = moduleUrl(checkoutPath, 'src/index.ts', 'core/index.js');
  const { MemoryStorage, OmniPaxosConfig } = (await import(url)) as typeof Library;
  return () =>
    PIDS.map((pid) => {
      const peers = PIDS.filter((other) => other !== pid);
      const config = new OmniPaxosConfig({ configurationId: 1, pid, peers });
      return config.build(new MemoryStorage<KeyValue>(), clusterName === '' ? {} : { clusterName });
    });
}

/** Delivers each server's messages once, and returns their number. */
function exchange(servers: readonly Server[]): number {
  let count = 0;
  for (const server of servers) {
    for (const message of server.takeOutgoingMessages()) {
      count += 1;
      servers[message.to - 1]!.handleIncoming(message);
    }
  }
  return count;
}

export function electLeader(servers: readonly Server[]): Server {
  for (let ticks = 0; ticks < 1_000; ticks++) {
    for (const server of servers) server.tick();
    while (exchange(servers) > 0);
    const leader = servers.find((server) => server.getCurrentLeader()?.isReady);
    if (leader !== undefined) return leader;
  }
  throw new Error('no leader in 1000 ticks');
}

export function decideUpTo(servers: readonly Server[], length: number): void {
  while (servers.some((server) => server.getDecidedIdx() < length)) {
    if (exchange(servers) === 0) throw new Error('an entry was not decided');
  }
}
