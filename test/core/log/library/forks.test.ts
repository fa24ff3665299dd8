/** Servers of the library compare their logs, and a program's codec causes no false alarm (P14). */

import { describe, expect, it } from 'vitest';

import {
  encodeMessage,
  MemoryStorage,
  MessageReader,
  OmniPaxosConfig,
  type EntryCodec,
  type Message,
  type OmniPaxos,
} from '../../../../src/index.ts';

type Entry = Record<string, unknown>;
type Carry = (message: Message<Entry>) => Message<Entry>;
const PIDS = [1, 2, 3];

class Cluster {
  readonly carry: Carry;
  readonly servers = new Map<number, OmniPaxos<Entry>>();
  readonly storages = new Map<number, MemoryStorage<Entry>>();
  readonly errors: unknown[] = [];
  #count = 0;

  constructor(carry: Carry) {
    this.carry = carry;
  }

  start(pid: number, storage = new MemoryStorage<Entry>()) {
    const peers = PIDS.filter((peer) => peer !== pid);
    const timeouts = { electionTickTimeout: 10, resendMessageTickTimeout: 8 };
    const config = new OmniPaxosConfig({ configurationId: 1, pid, peers, ...timeouts });
    this.storages.set(pid, storage);
    this.servers.set(pid, config.build(storage));
  }

  copyOf(pid: number) {
    const original = this.storages.get(pid)!;
    const { promise, acceptedRound, acceptedIdx, decidedIdx } = original.state();
    const copy = new MemoryStorage<Entry>();
    copy.setLogId(original.logId!);
    copy.submit([
      { kind: 'setPromise', ballot: promise },
      { kind: 'setAcceptedRound', ballot: acceptedRound },
      { kind: 'appendOnPrefix', fromIdx: 0, entries: original.entries(0, acceptedIdx) },
      { kind: 'setDecidedIdx', idx: decidedIdx },
    ]);
    return copy;
  }

  run(ticks = 80) {
    for (let tick = 0; tick < ticks; tick++) {
      for (const server of this.servers.values()) {
        server.tick();
        for (const message of server.takeOutgoingMessages()) {
          try {
            this.servers.get(message.to)?.handleIncoming(this.carry(message));
          } catch (error) {
            this.errors.push(error);
            this.servers.delete(message.to);
          }
        }
      }
    }
  }

  /** Writes at the leader, whose own entry then passes through no network. */
  write(count: number) {
    const leader = [...this.servers.values()].find((server) => server.status().isServing)!;
    for (let done = 0; done < count; done++) {
      const id = this.#count++;
      leader.append({ id, version: 1, at: new Date(id), price: id + 0.1, draft: `local ${id}` });
      this.run(4);
    }
  }

  get decidedIdxs() {
    return [...this.servers.values()].map((server) => server.getDecidedIdx());
  }
}

function through(codec: EntryCodec<Entry>): Carry {
  return (message) => new MessageReader(codec).push(encodeMessage(message, codec))[0]!;
}

function codecOf(alter: (entry: Entry) => Entry): EntryCodec<Entry> {
  return {
    encode: (entry) => Buffer.from(JSON.stringify(alter(entry))),
    decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()),
  };
}

const NETWORKS: Record<string, Carry> = {
  'JSON.stringify': (message) => JSON.parse(JSON.stringify(message)),
  structuredClone,
  'a codec that turns dates into strings': through(codecOf((entry) => entry)),
  'a codec that drops a field': through(codecOf(({ draft: _, ...entry }) => entry)),
  'a codec with single precision': through(
    codecOf((entry) => ({ ...entry, price: Math.fround(Number(entry.price)) })),
  ),
};

function founded(carry: Carry, storageOf = (_pid: number) => new MemoryStorage<Entry>()) {
  const cluster = new Cluster(carry);
  for (const pid of PIDS) cluster.start(pid, storageOf(pid));
  cluster.run();
  return cluster;
}

/** Each server leads in turn, while another one is down and must then catch up. */
function expectElectionsToWork(cluster: Cluster) {
  for (const pid of PIDS) {
    const away = (pid % 3) + 1;
    cluster.servers.delete(away);
    cluster.servers.get(pid)!.tryBecomeLeader();
    cluster.run();
    cluster.write(3);
    cluster.start(away, cluster.storages.get(away));
    cluster.run();
  }
  expect(cluster.errors).toEqual([]);
  expect(cluster.decidedIdxs).toEqual([9, 9, 9]);
  const events = [...cluster.servers.values()].flatMap((server) => server.takeEvents());
  expect(events.map(({ kind }) => kind)).not.toContain('logsDiffer');
}

describe.each(Object.entries(NETWORKS))('over %s', (_, carry) => {
  it('healthy servers elect leaders and catch up', () => expectElectionsToWork(founded(carry)));

  it('the server whose copy contradicts a quorum stops, and keeps its entries', () => {
    const cluster = founded(carry);
    cluster.write(3);
    const older = [1, 2].map((pid) => cluster.copyOf(pid));
    cluster.write(3);
    const newer = cluster.copyOf(3);
    cluster.servers.clear();
    older.forEach((copy, at) => cluster.start(at + 1, copy));
    cluster.run();
    cluster.write(5);
    cluster.start(3, newer);
    cluster.run();
    expect(cluster.errors).toMatchObject([{ code: 'OMNIKV_LOGS_DIFFER' }]);
    expect(newer.entries(0, newer.state().acceptedIdx).map(({ id }) => id)).toEqual([
      0, 1, 2, 3, 4, 5,
    ]);
    cluster.write(1);
    expect(cluster.decidedIdxs).toEqual([9, 9]);
  });
});

describe('healthy servers elect leaders and catch up, although the codec of a storage', () => {
  it.each([[[2]], [[1, 3]]])('upgrades entries only on the servers %j', (pids) => {
    const upgrading = { copyEntry: (entry: Entry) => ({ ...entry, version: 2 }) };
    const storageOf = (pid: number) =>
      new MemoryStorage<Entry>(pids.includes(pid) ? upgrading : {});
    expectElectionsToWork(founded(structuredClone, storageOf));
  });

  it('adds another value at each call', () => {
    let readCount = 0;
    const copyEntry = (entry: Entry) => ({ ...entry, readNumber: readCount++ });
    expectElectionsToWork(founded(structuredClone, () => new MemoryStorage<Entry>({ copyEntry })));
  });
});
