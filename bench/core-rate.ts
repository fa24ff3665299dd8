/**
 * Three servers of the library in one thread over `MemoryStorage`: how many entries all three decide and read
 * in a second of processor time, so that what else the machine does counts little.
 *
 * node core-rate.js CHECKOUT ENTRIES_AT_A_TIME ENTRIES. A process of its own for each measurement: what V8
 * has learned from one load would help or hinder the next.
 */

import type * as Library from '../src/core/index.js';
import { moduleUrl } from './omnikv/module-url.js';

interface Server {
  readonly omniPaxos: Library.OmniPaxos<Uint8Array>;
  readIdx: number;
}

const PIDS = [1, 2, 3];
/** One for all: what the entries themselves cost in memory is not the core's. */
const ENTRY = new Uint8Array(8);
const [checkoutPath = '', atATimeText, entriesText] = process.argv.slice(2);
const [atATime, entryCount] = [Number(atATimeText), Number(entriesText)];
const url = moduleUrl(checkoutPath, 'core/index.js');
const { MemoryStorage, OmniPaxosConfig } = (await import(url)) as typeof Library;

const servers = PIDS.map((pid): Server => {
  const peers = PIDS.filter((other) => other !== pid);
  const config = new OmniPaxosConfig({ configurationId: 1, pid, peers });
  return { omniPaxos: config.build(new MemoryStorage<Uint8Array>()), readIdx: 0 };
});

/** Hands messages over until there are none: then all servers know what is decided. */
function exchange(): void {
  for (let isQuiet = false; !isQuiet;) {
    isQuiet = true;
    for (const { omniPaxos } of servers) {
      for (const message of omniPaxos.takeOutgoingMessages()) {
        isQuiet = false;
        servers[message.to - 1]?.omniPaxos.handleIncoming(message);
      }
    }
  }
}

function electLeader(): Server {
  for (let ticks = 0; ticks < 1_000; ticks++) {
    for (const { omniPaxos } of servers) omniPaxos.tick();
    exchange();
    const leader = servers.find(({ omniPaxos }) => omniPaxos.status().isServing);
    if (leader !== undefined) return leader;
  }
  throw new Error('no leader in 1000 ticks');
}

function decideUpTo(leader: Server, endIdx: number): void {
  const entries = Array.from({ length: atATime }, () => ENTRY);
  for (let length = leader.readIdx; length < endIdx;) {
    if (atATime === 1) leader.omniPaxos.append(ENTRY);
    else leader.omniPaxos.appendAll(entries);
    length += atATime;
    exchange();
    for (const server of servers) {
      server.readIdx += server.omniPaxos.readDecided(server.readIdx).length;
      if (server.readIdx !== length) throw new Error('an entry was not decided in its turn');
    }
  }
}

const leader = electLeader();
decideUpTo(leader, entryCount);
const before = process.cpuUsage();
const warmIdx = leader.readIdx;
decideUpTo(leader, warmIdx + entryCount);
const { user, system } = process.cpuUsage(before);
process.stdout.write(String(((leader.readIdx - warmIdx) * 1e6) / (user + system)));
