import { deserialize, serialize } from 'node:v8';
import { expect, it } from 'vitest';

import { encodeMessage, MemoryStorage, MessageReader } from '../../../../src/index.ts';
import { Network, THREE } from './network.ts';
import type { Sent } from './programs.ts';
import {
  BUILT_IN_TRANSPORTS,
  checkTransport,
  INSTANCES,
  Money,
  outcomesOf,
  REFUSABLE,
  routesOf,
} from './transports.ts';

const asJson = BUILT_IN_TRANSPORTS.JSON!;

it.each(routesOf(BUILT_IN_TRANSPORTS))(
  'every server decides the appended value over %s, or a call throws (Z22)',
  (_, transport) => checkTransport(transport),
);

it.each(Object.entries(BUILT_IN_TRANSPORTS))('%s carries bigints and cycles', (_, transport) => {
  for (const outcome of outcomesOf(transport, REFUSABLE)) expect(outcome).toMatch(/: equal$/);
});

it('values differ without the field wireForms, which is the control', () => {
  const transport = (message: Sent) => {
    const { body, ...rest } = structuredClone(message);
    return { ...rest, body: { ...body, wireForms: undefined } } as unknown as Sent;
  };
  expect(outcomesOf(transport)).toContain('Buffer: differs');
  expect(outcomesOf(transport, INSTANCES)).toContain('instance: differs');
});

it('a transport may come before encodeMessage, or after MessageReader', () => {
  const codec = { encode: serialize, decode: deserialize };
  const asBytes = (message: Sent) =>
    new MessageReader<unknown>(codec).push(encodeMessage(message, codec))[0]!;
  const values = { Buffer: Buffer.from('paid'), Date: new Date(5) };
  for (const other of [asJson, BUILT_IN_TRANSPORTS.structuredClone!]) {
    const transport = (message: Sent) => other(asBytes(other(message)));
    expect(outcomesOf(transport, values)).toEqual(['Buffer: equal', 'Date: equal']);
  }
});

it("a storage's copy may rebuild an instance, and the entries beside it arrive equal", () => {
  const copyEntry = (entry: unknown) => {
    const { cents } = entry as Partial<Money>;
    return cents === undefined ? entry : new Money(cents);
  };
  const network = new Network();
  network.carry = (message) => [asJson(message)];
  for (const pid of THREE) network.start(pid, { storage: new MemoryStorage({ copyEntry }) });
  const entries = [new Money(7), new Date(5)];
  network.run().at(network.follower).appendAll(entries);
  for (const pid of THREE) expect(network.run().logOf(pid)).toStrictEqual(entries);
});
