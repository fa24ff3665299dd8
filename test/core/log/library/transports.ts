/** Checks that servers decide the appended values, whichever transports carry their messages (Z22). */

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';

import { Network, THREE } from './network.ts';
import type { Sent } from './programs.ts';

export type Transport = (message: Sent) => Sent;

const { port1, port2 } = new MessageChannel();

export const BUILT_IN_TRANSPORTS: Record<string, Transport> = {
  JSON: (message) => JSON.parse(JSON.stringify(message)),
  structuredClone: (message) => structuredClone(message),
  "a worker's port": (message) => {
    port1.postMessage(message);
    return receiveMessageOnPort(port2)!.message;
  },
};

/** Returns each transport alone, and any two in a row. */
export function routesOf(transports: Record<string, Transport>): [string, Transport][] {
  const single = Object.entries(transports);
  const pairs = single.flatMap(([firstName, first]) =>
    single.map(([name, second]): [string, Transport] => [
      `${firstName}, then ${name}`,
      (message) => second(first(message)),
    ]),
  );
  return [...single, ...pairs];
}

export class Money {
  readonly cents: number;

  constructor(cents: number) {
    this.cents = cents;
  }
  add(cents: number) {
    return new Money(this.cents + cents);
  }
}
class Path extends Array<string> {
  get last() {
    return this.at(-1);
  }
}

const cycle: Record<string, unknown> = {};
cycle.self = cycle;

/** Every route must carry these. */
const VALUES = {
  plain: { name: 'ada', list: [1, 2 ** 53 - 1, 0.1, null, { isNew: true }] },
  Buffer: { status: Buffer.from('paid') },
  bytes: Uint8Array.of(1, 2),
  views: { floats: Float32Array.of(0.5), raw: Uint8Array.of(3).buffer },
  Date: { at: new Date(5) },
  collections: new Map([['lamp', new Set([2])]]),
  numbers: [Infinity, NaN, -0],
  nothing: undefined,
  fields: { note: undefined, $: 'Date', kind: 'encoded', wireForms: 1 },
  holes: Object.assign([], { 2: 'c' }),
  surrogates: { ['\ud800'.repeat(60)]: '\udc00'.repeat(300) },
  dictionary: Object.assign(Object.create(null), { a: 1 }),
};

/** Some transports throw at these. */
export const REFUSABLE = {
  bigint: { value: 2n ** 70n },
  cycle,
  __proto__key: JSON.parse('{"__proto__":{"isAdmin":true}}'),
};

/** A server must reject these after any transport. */
export const INSTANCES = {
  instance: { price: Object.freeze(new Money(7)) },
  'instance in a Map': new Map([['lamp', Object.freeze(new Money(7))]]),
  'subclass of Array': Path.from(['a', 'b']),
};

/** Appends each value at a follower, in a cluster of its own. */
export function outcomesOf(transport: Transport, values: object = VALUES) {
  const outcomeOf = (value: unknown) => {
    const network = Network.of([1, 2]);
    network.carry = (message) => [transport(message)];
    network.at(network.follower).append(value);
    try {
      network.run(3);
    } catch {
      return 'send throws';
    }
    for (const { code } of network.errors.values()) return code;
    return [1, 2].every((pid) => isDeepStrictEqual(network.logOf(pid), [value]))
      ? 'equal'
      : 'differs';
  };
  return Object.entries(values).map(([name, value]) => `${name}: ${outcomeOf(value)}`);
}

/** Sends the values in every kind of message that has entries, and in a snapshot. */
async function checkEveryKind(transport: Transport) {
  const entries = Object.values(VALUES);
  const kinds = new Set<string>();
  const restored: Buffer[] = [];
  const state = Buffer.from([0, 255, 128]);
  const snapshots = {
    save: () => state,
    restore: (bytes: Uint8Array) => void restored.push(Buffer.from(bytes)),
  };
  const named = { clusterName: 'shop', snapshots };
  const network = new Network();
  network.carry = (message) => {
    const { body } = message;
    const holder = body.kind === 'promise' ? body.suffix : body;
    if ('entries' in holder && holder.entries.length > 0) kinds.add(body.kind);
    return [transport(message)];
  };
  for (const pid of THREE) network.start(pid, named);
  const { leader, follower } = network.run();
  const third = 6 - leader - follower;
  network.cut(third).at(follower).appendAll(entries);
  network.run().cut(leader).at(third).tryBecomeLeader();
  const appending = network.run().at(follower).appendNotify(VALUES.Buffer);
  // This batch is large enough for its copy to be deferred.
  const batch = [...entries, ...entries, ...entries];
  network.run().at(third).appendAll(batch);
  network.run().at(follower).tryBecomeLeader();
  network.run().cut().run();
  assert.equal(await appending, entries.length);

  network.start(4, { ...named, isJoining: true });
  const metadata = 'half a pair: \ud800'.repeat(20);
  network
    .run()
    .at(network.leader)
    .reconfigure({ members: [...THREE, 4], metadata });
  const log = network.run().at(third).readDecided(0);
  assert.deepEqual(log.slice(0, -1), [...entries, VALUES.Buffer, ...batch]);
  assert.deepEqual((log.at(-1) as { stopSign: { metadata: unknown } }).stopSign.metadata, metadata);
  for (const server of network.running.values()) assert.deepEqual(server.readDecided(0), log);

  for (const server of network.running.values()) {
    for (let round = 0; round < 2; round++) {
      server.snapshot();
      Array.from(server.takeDecided());
    }
  }
  const joiner = network.start(5, { ...named, isJoining: true });
  for (let round = 0; round < 5; round++) {
    await new Promise(setImmediate);
    network.run();
    Array.from(joiner.takeDecided());
  }
  assert.deepEqual(restored, [state]);
  assert.deepEqual([...network.errors], []);
  assert.deepEqual(
    kinds,
    new Set(['proposalForward', 'acceptDecide', 'promise', 'acceptSync', 'decidedEntries']),
  );
}

export async function checkTransport(transport: Transport) {
  for (const outcome of outcomesOf(transport)) assert.match(outcome, /: equal$/);
  for (const outcome of outcomesOf(transport, REFUSABLE))
    assert.match(outcome, /: (equal|send throws)$/);
  for (const outcome of outcomesOf(transport, INSTANCES))
    assert.match(outcome, /: OMNIKV_INVALID_ENTRY$/);
  await checkEveryKind(transport);
}
