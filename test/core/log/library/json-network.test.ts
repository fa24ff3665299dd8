import { expect, it } from 'vitest';

import { MemoryStorage } from '../../../../src/index.ts';
import { asJson, Network, THREE } from './network.ts';
import type { Sent } from './programs.ts';
import { Money } from './transports.ts';

class Parcel {
  readonly sentAt: Date;

  constructor(sentAt: Date) {
    this.sentAt = sentAt;
  }
}

const cycle: Record<string, unknown> = {};
cycle.self = cycle;

const ENTRIES = [
  { value: 2n ** 64n, at: new Date(0), items: new Map([['lamp', new Set([2])]]) },
  [Infinity, NaN, -0, undefined],
  { note: undefined, $: 'Date', kind: 'encoded' },
  Uint8Array.of(1, 2),
  { bytes: Buffer.from('ab'), floats: Float32Array.of(0.5), raw: Uint8Array.of(3).buffer },
  new Parcel(new Date(5)),
  cycle,
  undefined,
];

it('entries arrive equal through JSON, in every kind of message that has any (Z22)', () => {
  const network = Network.of(THREE);
  const kinds = new Set<string>();
  network.carry = (message) => {
    if (JSON.stringify(message).includes('"encoded"')) kinds.add(message.body.kind);
    return asJson(message);
  };
  const { leader, follower } = network;
  const third = 6 - leader - follower;
  for (const entry of ENTRIES) network.cut(third).write(follower, entry);
  network.cut(leader).at(third).tryBecomeLeader();
  network.run().write(third, ENTRIES[0]).cut().start(4, { isJoining: true });
  network.run();
  for (const pid of [1, 2, 3, 4]) expect(network.logOf(pid)).toEqual([...ENTRIES, ENTRIES[0]]);
  expect([...kinds]).toEqual(
    expect.arrayContaining(['proposalForward', 'acceptDecide', 'promise', 'decidedEntries']),
  );
});

it('a large batch arrives equal too, and plain entries stay readable', () => {
  const network = Network.of(THREE);
  const texts: string[] = [];
  network.carry = (message) => (texts.push(JSON.stringify({ ...message })), asJson(message));
  const batch = Array.from({ length: 100 }, (_, at) => BigInt(at));
  network.at(network.leader).appendAll(batch);
  network.run().write(1, { name: 'ada' });
  expect(network.logOf(network.follower)).toEqual([...batch, { name: 'ada' }]);
  expect(texts.join()).toContain('"entries":[{"name":"ada"}]');
});

it("a program's own replacer and reviver keep working, for bigints and for its classes", () => {
  const network = new Network();
  const copyEntry = (entry: unknown) => entry;
  for (const pid of THREE) network.start(pid, { storage: new MemoryStorage({ copyEntry }) });
  network.carry = (message) => {
    const text = JSON.stringify(message, (_, value) =>
      typeof value === 'bigint' ? String(value) : value instanceof Money ? value.cents : value,
    );
    const revivers: Record<string, (value: never) => unknown> = {
      value: BigInt,
      price: (cents) => new Money(cents),
    };
    return [JSON.parse(text, (key, value) => revivers[key]?.(value as never) ?? value)];
  };
  const entries = [{ value: 5n }, { value: 6n, price: new Money(7) }];
  for (const entry of entries) network.run().write(1, entry);
  for (const pid of THREE) expect(network.logOf(pid)).toStrictEqual(entries);
});

it.each([
  [{ body: { kind: 'encoded', text: '{' } }, 'body.text'],
  [{ body: { kind: 'encoded' } }, 'body.text'],
  [{ body: { kind: 'proposalForward', entries: [1], wireForms: ['{'] } }, 'body.wireForms'],
  [{ body: { kind: 'proposalForward', entries: [1], wireForms: [] } }, 'body.wireForms'],
  [{ body: { kind: 'decidedRequest', fromIdx: 0 }, header: { runId: -1 } }, 'header.runId'],
  [{ body: { kind: 'decidedRequest', fromIdx: 0 }, header: 'x' }, 'header'],
])('the malformed message %j changes nothing', (fields, path) => {
  const network = Network.of(THREE);
  const message = { configurationId: 1, from: 2, to: 1, ...fields } as unknown as Sent;
  expect(() => network.at(1).handleIncoming(message)).toThrow(`malformed message: ${path}`);
  expect(network.write(1, 'a').logOf(1)).toEqual(['a']);
});

it.each([
  new Money(1),
  { order: [new Map([[1, new Money(1)]])] },
  Object.freeze(Object.assign(new Money(1), { parts: [1] })),
  Object.freeze(new URL('file:///a')),
])('MemoryStorage rejects the changeable instance in %o, and nothing is proposed', (entry) => {
  const network = Network.of([1]);
  const rejection = {
    code: 'OMNIKV_INVALID_ENTRY',
    suggestions: [expect.stringContaining('copyEntry')],
  };
  expect(() => network.at(1).append(entry)).toThrow(expect.objectContaining(rejection));
  const frozen = Object.freeze(new Money(2));
  expect(network.write(1, frozen).logOf(1)).toEqual([frozen]);
});
