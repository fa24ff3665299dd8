/** A program may change any argument after the call, and any result, without changing the log. */

import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  bytesCodec,
  encodeMessage,
  MemoryStorage,
  MessageReader,
  OmniPaxos,
  OmniPaxosConfig,
  PersistentStorage,
  type EntryCodec,
  type Message,
  type Storage,
} from '../../../../src/index.ts';
import { asSent } from '../../../../src/core/log/library/wire-form.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { Servers } from './servers.ts';

const BALLOT = Object.freeze({ configurationId: 1, n: 1, priority: 0, pid: 1 });

let directory: string;
const opened: Storage<unknown>[] = [];

beforeEach(() => {
  directory = testDirectory();
});
afterEach(async () => {
  for (const storage of opened.splice(0)) await storage.close();
});

async function onDisk<T>(codec?: EntryCodec<T>): Promise<PersistentStorage<T>> {
  const path = join(directory, String(opened.length));
  const logOptions = { sync: 'never', segmentBytes: 65_536 } as const;
  const storage = await PersistentStorage.create({ path, codec, logOptions });
  opened.push(storage);
  return storage;
}

/** Overwrites everything that can be reached from `value`. */
function scramble(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (value instanceof Uint8Array) {
    value.fill(0xee);
    return;
  }
  for (const [key, field] of Object.entries(value)) {
    scramble(field);
    Reflect.set(value, key, 999);
  }
}

/** Returns views of one buffer from `encode`, and views of its input from `decode`. */
function scratchCodec(): EntryCodec<Uint8Array> {
  const scratch = new Uint8Array(16);
  return {
    encode(entry) {
      scratch.set(entry);
      return scratch.subarray(0, entry.length);
    },
    decode: (bytes) => bytes,
  };
}

/** Keeps and returns references, as a program's own storage may. */
function ownStorage(): Storage<unknown> {
  const storage = new MemoryStorage<unknown>({ copyEntry: (entry) => entry });
  return Object.assign(storage, { copyEntry: undefined });
}

const object = (n: number) => ({ key: 'k', values: [{ n }] });
const bytes = (n: number) => Buffer.from([n, n]);
const comparable = (entries: readonly unknown[]) =>
  entries.map((entry) => (entry instanceof Uint8Array ? [...entry] : entry));

type Case = [string, () => Storage<unknown> | Promise<Storage<unknown>>, (n: number) => unknown];
const BUILT_IN: Case[] = [
  ['objects in memory', () => new MemoryStorage(), object],
  ['flat objects in memory', () => new MemoryStorage(), (n) => ({ key: 'k', n })],
  ['buffers in memory', () => new MemoryStorage(), bytes],
  ['objects on disk', () => onDisk(), object],
  ['buffers on disk', () => onDisk(bytesCodec), bytes],
  ['a codec that reuses its buffer', () => onDisk(scratchCodec()), bytes],
];

describe.each([...BUILT_IN, ['a storage of the program', ownStorage, object] as Case])(
  'with %s',
  (_, newStorage, entryOf) => {
    it('every server decides what was passed, whatever happens to arguments, messages and results', async () => {
      const storages = [await newStorage(), await newStorage(), await newStorage()];
      const servers = new Servers(storages, { batchSize: 3 });
      servers.deliver = (message, to) => {
        to.handleIncoming(message);
        scramble(message);
      };
      const append = (server: OmniPaxos<unknown>, ...numbers: number[]) => {
        const entries = numbers.map(entryOf);
        server.appendAll(entries);
        scramble(entries);
      };
      const run = async (ticks: number) => {
        for (let tick = 0; tick < ticks; tick++) {
          for (const server of servers.all) {
            scramble([server.readEntries(0), server.read(0), server.readDecidedSuffix(0)]);
            scramble([server.readDecided(0), server.takeEvents(), server.status()]);
            scramble([server.getPromise(), server.getCurrentLeader(), server.getConfiguration()]);
            scramble(server.routesToLeader());
          }
          await servers.run(1);
        }
      };
      append(servers.all[0]!, 1);
      await run(100);
      append(servers.withRole('follower'), 2, 3);
      await run(5);
      append(servers.withRole('leader'), 4);
      const now = [entryOf(5)];
      expect(servers.withRole('leader').appendNow(now)).toBe(true);
      scramble(now);
      await run(5);
      for (const server of servers.all) {
        expect(comparable(server.readDecided(0))).toEqual(comparable([1, 2, 3, 4, 5].map(entryOf)));
        expect(server.getConfiguration()?.members).toEqual([1, 2, 3]);
        expect(server.getPromise()).toMatchObject({ configurationId: 1, priority: 0 });
      }
    });
  },
);

describe('a message with many entries, between servers in memory', () => {
  const many = () => Array.from({ length: 100 }, (_, n) => object(n));
  type Change = (message: Message<unknown>) => Message<unknown>;

  /** Returns the logs of the leader and the followers, whose AcceptDecide went through `change`. */
  async function logsAfter(change: Change): Promise<(readonly unknown[])[]> {
    const servers = new Servers<unknown>([1, 2, 3].map(() => new MemoryStorage()));
    await servers.run(100);
    servers.deliver = (message, to) => {
      const delivered = message.body.kind === 'acceptDecide' ? change(message) : message;
      to.handleIncoming(delivered);
      scramble([message, delivered]);
    };
    const leader = servers.withRole('leader');
    const entries = many();
    leader.appendAll(entries);
    scramble(entries);
    await servers.run(3);
    for (const server of servers.all) scramble(server.readDecided(0));
    const followers = servers.all.filter((server) => server !== leader);
    return [leader, ...followers].map((server) => server.readDecided(0));
  }

  it.each<[string, Change]>([
    ['as it is', (message) => message],
    ['as JSON', (message) => JSON.parse(JSON.stringify(message)) as Message<unknown>],
    ['through structuredClone', (message) => structuredClone(message)],
    ['with its body spread', (message) => ({ ...message, body: { ...message.body } })],
    ['behind a proxy', (message) => ({ ...message, body: new Proxy(message.body, {}) })],
    ['frozen', (message) => ({ ...message, body: Object.freeze(message.body) })],
  ])('arrives whole %s, whatever happens to it afterwards', async (_, change) => {
    expect(await logsAfter(change)).toEqual([many(), many(), many()]);
  });

  const edited = () => many().map((entry) => ({ ...entry, key: 'edited' }));
  it.each<[string, (body: { entries: { key: string }[] }) => void]>([
    ['edited', (body) => body.entries.forEach((entry) => (entry.key = 'edited'))],
    ['assigned', (body) => (body.entries = edited())],
    ['redefined', (body) => Object.defineProperty(body, 'entries', { value: edited() })],
  ])('delivers entries that were %s, and leaves the sender unchanged', async (_, edit) => {
    const logs = await logsAfter((message) => {
      edit(message.body as never);
      return message;
    });
    expect(logs).toEqual([many(), edited(), edited()]);
  });
});

it.each(BUILT_IN)('a storage that is used directly keeps %s', async (_, newStorage, entryOf) => {
  const storage = await newStorage();
  const batch = [
    { kind: 'setPromise', ballot: { ...BALLOT } },
    { kind: 'appendOnPrefix', fromIdx: 0, entries: [entryOf(1), entryOf(2)] },
  ] as const;
  storage.submit(batch);
  scramble([batch, storage.entries(0, 2), storage.state()]);
  await storage.flush();
  scramble(storage.entries(0, 2));
  expect(comparable(storage.entries(0, 2))).toEqual(comparable([entryOf(1), entryOf(2)]));
  expect(storage.state().promise).toEqual(BALLOT);
});

it('a snapshot and its description are those of the call', async () => {
  const storage = await onDisk<string>();
  const server = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] }).build(storage);
  server.append('a');
  while (server.getDecidedIdx() === 0) {
    server.tick();
    server.durable(await storage.flush());
  }
  const state = new Uint8Array(3 * 1024 * 1024).fill(7);
  const saving = storage.saveSnapshot(1, state);
  scramble(state);
  const info = await saving;
  const described = { ...info };
  server.compact(info);
  scramble(info);
  server.handleIncoming({
    configurationId: 1,
    from: 2,
    to: 1,
    body: { kind: 'decidedRequest', fromIdx: 0 },
    header: { runId: 1 },
  });
  server.durable(await storage.flush());
  expect(server.takeOutgoingMessages()).toMatchObject([{ body: { snapshot: described } }]);
  expect((await storage.loadSnapshot())?.bytes.every((byte) => byte === 7)).toBe(true);
});

it('an installed snapshot keeps the ballot and the members of the call', () => {
  const server = new OmniPaxos({ configurationId: 1, pid: 2, peers: [1, 3] }, new MemoryStorage());
  const snapshot = { snapshotIdx: 5, layout: 1, digest: 1, chunkCount: 1, sizeBytes: 1 };
  const offer = {
    kind: 'snapshotOffer',
    snapshot,
    isAnswer: true,
    decidedIdx: 5,
    decidedRound: { ...BALLOT },
  } as const;
  const quorums = { readQuorumSize: 2, writeQuorumSize: 2 };
  const configuration = {
    ...quorums,
    configurationId: 2,
    members: [1, 2],
    sinceIdx: 3,
    lastPid: 3,
  };
  expect(server.installSnapshot(1, offer, configuration)).toBe(true);
  scramble([offer, configuration]);
  expect(server.getPromise()).toEqual(BALLOT);
  expect(server.getConfiguration()).toMatchObject({ configurationId: 2, members: [1, 2] });
});

it('configurations and settings are those of the call', async () => {
  const flexibleQuorum = { readQuorumSize: 2, writeQuorumSize: 2 };
  const options = { configurationId: 1, pid: 1, peers: [2, 3], flexibleQuorum };
  const config = new OmniPaxosConfig(options);
  const identity = { clusterId: 'a'.repeat(32), pid: 1 };
  const settings = { path: join(directory, 'log'), identity, logOptions: { segmentBytes: 4096 } };
  const creating = PersistentStorage.create(settings);
  scramble([options, settings]);
  opened.push(await creating);
  expect((await creating).identity).toMatchObject({ clusterId: 'a'.repeat(32), pid: 1 });
  expect(config.membership).toMatchObject({ members: [1, 2, 3], writeQuorumSize: 2 });
});

it('a message stream survives a reused codec buffer and a reused read buffer', () => {
  const entries = [Uint8Array.of(1), Uint8Array.of(2)];
  const body = { kind: 'proposalForward', entries } as const;
  const message: Message<Uint8Array> = { configurationId: 1, from: 1, to: 2, body };
  const encoded = encodeMessage(message, scratchCodec());
  const reader = new MessageReader(bytesCodec);
  const received = [encoded.slice(0, 9), encoded.slice(9), encoded.slice()].flatMap((chunk) => {
    const messages = reader.push(chunk);
    scramble(chunk);
    return messages;
  });
  expect(received.map(asSent)).toEqual([message, message]);
});

describe('entries in memory', () => {
  function stored<T>(entry: T, storage = new MemoryStorage<T>()): () => T {
    storage.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: [entry] }]);
    return () => storage.entries(0, 1)[0]!;
  }

  class Put {
    key: string;

    constructor(key: string) {
      this.key = key;
    }
  }
  class Counter {
    #count = 0;
    next(): number {
      return ++this.#count;
    }
  }

  it('keep their types and their content', () => {
    const make = () => ({
      put: new Put('a'),
      date: new Date(5),
      map: new Map([['a', { n: 1 }]]),
      set: new Set([1]),
      floats: Float64Array.of(0.5),
      view: new DataView(new ArrayBuffer(2)),
      buffer: Buffer.from('a'),
      parsed: JSON.parse('{"__proto__":{"n":1}}') as unknown,
    });
    const entry = make();
    const read = stored(entry);
    entry.date.setTime(6);
    entry.map.get('a')!.n = 2;
    entry.set.add(2);
    entry.view.setUint8(0, 1);
    scramble(entry);
    expect(read()).toStrictEqual(make());
  });

  it('may contain themselves', () => {
    const entry: { self?: unknown } = {};
    entry.self = entry;
    const copy = stored(entry)();
    expect(copy).not.toBe(entry);
    expect(copy.self).toBe(copy);
  });

  it('keep their identity if they are deeply frozen, even with methods', () => {
    const frozen = Object.freeze({ inner: Object.freeze([1]) });
    expect(stored(frozen)()).toBe(frozen);
    const flat = Object.freeze({ n: 1 });
    expect(stored(flat)()).toBe(flat);
    const shallow = Object.freeze({ inner: [1] });
    expect(stored(shallow)().inner).not.toBe(shallow.inner);
    expect(stored(Object.freeze(new Counter()))().next()).toBe(1);
  });

  it('are copied by copyEntry if the program has one', () => {
    const entry = new URL('file:///a');
    const read = stored(entry, new MemoryStorage({ copyEntry: (url) => new URL(url) }));
    entry.pathname = '/b';
    expect(read().href).toBe('file:///a');
  });

  it('agree between servers that compare them by identity', () => {
    const options = { configurationId: 1, pid: 2, peers: [1, 3], isEqualEntry: Object.is };
    const storage = new MemoryStorage();
    storage.submit([
      { kind: 'setPromise', ballot: BALLOT },
      { kind: 'setAcceptedRound', ballot: BALLOT },
    ]);
    const server = new OmniPaxos(options, storage);
    const entries = [object(1), object(2)];
    for (const decidedIdx of [1, 2]) {
      const slice = { firstIdx: 0, entries: entries.slice(0, decidedIdx) };
      const body = { kind: 'decidedEntries', ...slice, decidedIdx, decidedRound: BALLOT } as const;
      server.handleIncoming({ configurationId: 1, from: 1, to: 2, body, header: { runId: 1 } });
    }
    expect(server.readDecided(0)).toEqual(entries);
  });
});
