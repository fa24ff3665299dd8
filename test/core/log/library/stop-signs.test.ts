import { expect, it } from 'vitest';

import {
  bytesCodec,
  encodeMessage,
  isStopSign,
  MemoryStorage,
  MessageReader,
  withStopSigns,
  type EntryCodec,
  type StopSign,
} from '../../../../src/index.ts';
import { PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { StorageBench } from '../../../support/storage-bench.ts';
import { Servers } from './servers.ts';

interface Dated {
  at: Date;
  stopSign?: StopSign;
}

/** This codec adds a field to a stop sign, which then looks like an ordinary entry. */
const dated: EntryCodec<Dated> = {
  encode: (entry) => Buffer.from(JSON.stringify(entry)),
  decode(bytes) {
    const entry = JSON.parse(Buffer.from(bytes).toString());
    return { ...entry, at: new Date(entry.at) };
  },
};
const wrapped = withStopSigns(dated);
const at = new Date(5);
const inMemory = () => [1, 2, 3].map(() => new MemoryStorage<Dated>());
const onDisk = (...codecs: EntryCodec<Dated>[]) =>
  Promise.all(
    codecs.map((codec) => PersistentStorage.create({ ...new StorageBench().options, codec })),
  );

async function change(servers: Servers<Dated>, codec: EntryCodec<Dated>) {
  servers.deliver = (message, to) =>
    to.handleIncoming(new MessageReader(codec).push(encodeMessage(message, codec))[0]!);
  await servers.run(150);
  servers.withRole('leader').append({ at });
  await servers.run(5);
  servers.withRole('leader').reconfigure({ members: [1, 3], metadata: 'why' });
  await servers.run(50);
  return servers.all.map((server) => server.getConfiguration()?.configurationId);
}

it("reconfigure proposes nothing if the storage's codec alters the stop sign (Z15)", async () => {
  const servers = new Servers(await onDisk(dated, dated, dated));
  await expect(change(servers, wrapped)).rejects.toThrow('the codec alters');
  servers.withRole('leader').append({ at });
  await servers.run(5);
  for (const server of servers.all) expect(server.readDecided(0)).toEqual([{ at }, { at }]);
});

it("no follower stores a stop sign that the network's codec or its own would alter (Z15)", async () => {
  for (const [storages, codec] of [
    [inMemory(), dated],
    [await onDisk(wrapped, dated, dated), wrapped],
  ] as const) {
    const servers = new Servers<Dated>(storages);
    await expect(change(servers, codec)).rejects.toThrow('the codec alters');
    expect(servers.all.map((server) => server.getAcceptedIdx())).toEqual([2, 1, 1]);
  }
});

it("a codec may add fields if the program's own stopSigns still recognise the entry", async () => {
  const stopSigns = {
    of: (entry: Dated) => entry.stopSign,
    entryOf: (stopSign: StopSign) => ({ stopSign }) as Dated,
  };
  expect(await change(new Servers(inMemory(), { stopSigns }), dated)).toEqual([2, 2, 2]);
});

it('withStopSigns carries the change, and takeDecided tells it from an entry', async () => {
  const servers = new Servers(await onDisk(wrapped, wrapped, wrapped));
  expect(await change(servers, wrapped)).toEqual([2, 2, 2]);
  const server = servers.all[0]!;
  expect(server.readDecided(0).map(isStopSign)).toEqual([false, true]);
  for (const item of server.takeDecided()) {
    expect(item).toEqual({ kind: 'entry', idx: 0, nextIdx: 1, entry: { at } });
    expect(() => [...server.takeDecided()]).toThrow('another loop');
    break;
  }
  expect([...server.takeDecided()]).toMatchObject([
    { kind: 'stopSign', idx: 1, stopSign: { metadata: 'why' } },
  ]);
});

it('withStopSigns keeps its format and the bytes of entries, and no entry can pose as a stop sign', () => {
  const codec = withStopSigns(bytesCodec);
  const stored = Buffer.from(
    '\xffomnikv stop sign\x01{"stopSign":{"ends":1,"next":{"members":[1]}}}',
    'latin1',
  );
  expect(isStopSign(codec.decode(stored))).toBe(true);
  expect(codec.encode(codec.decode(stored))).toEqual(stored);
  expect(codec.decode(codec.encode(stored))).toEqual(stored);
  expect(wrapped.encode({ at })).toEqual(dated.encode({ at }));
});

it('a reader without withStopSigns rejects a wrapped stop sign, but not an entry that looks like one', () => {
  const next = {
    configurationId: 2,
    members: [1],
    readQuorumSize: 1,
    writeQuorumSize: 1,
    sinceIdx: 2,
    lastPid: 2,
  };
  const stopSign = { stopSign: { ends: 1, next } } as unknown as Uint8Array;
  const send = (entry: Uint8Array, codec: EntryCodec<Uint8Array>) => {
    const body = { kind: 'proposalForward', entries: [entry] } as const;
    return new MessageReader(bytesCodec).push(
      encodeMessage({ configurationId: 1, from: 1, to: 2, body }, codec),
    );
  };
  expect(() => send(stopSign, withStopSigns(bytesCodec))).toThrow('withStopSigns');
  expect(send(withStopSigns(bytesCodec).encode(stopSign), bytesCodec)).toHaveLength(1);
});
