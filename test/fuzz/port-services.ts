/** Valid messages of every service at a node's port. The compiler asks for those of a new row. */

import * as fc from 'fast-check';

import type {
  PORT_SERVICES,
  RequestTo,
  ResponseOf,
} from '../../src/features/hosts/port-services/index.ts';

const text = fc.string({ maxLength: 40 });
const number = fc.nat();
const pid = fc.integer({ min: 1, max: 1_000 });
const address = fc.constantFrom('db1:16664', '[::1]:1', '192.0.2.1:65535');
const clusterId = fc.constantFrom('a'.repeat(32), '0123456789abcdef'.repeat(2));
const name = fc.constantFrom('shop', 'archiver-0123456789abcdef');
const maybe = <Value>(values: fc.Arbitrary<Value>) => fc.option(values, { nil: undefined });

const renewalAnswer = fc.record({
  certificate: maybe(text),
  authorities: fc.array(text, { maxLength: 3 }),
  isRotating: fc.boolean(),
});

const introduction = fc.record({
  address,
  predecessorIds: fc.array(clusterId, { maxLength: 3 }),
  branch: fc.record({
    restoredAtMs: number,
    sourceIdx: maybe(number),
    entryCount: maybe(number),
    nodeCount: number,
    gatewayCount: number,
  }),
});

const welcome = fc.record({
  clusterId,
  offer: fc.oneof(
    fc.record({ role: fc.constant('node' as const), replaces: maybe(pid) }),
    fc.record({ role: fc.constant('writer' as const), name, prefix: fc.constantFrom('', 'shop/') }),
  ),
  certificate: text,
  authorityCertificate: text,
  roster: fc.record({
    idx: number,
    lastPid: pid,
    nodes: fc.array(
      fc.record({ pid, address: maybe(address), standing: fc.constant('member' as const) }),
      { maxLength: 3 },
    ),
  }),
  node: maybe(
    fc.record({
      pid,
      authorityKey: text,
      timing: fc.record({
        tickMs: number,
        electionTickTimeout: number,
        resendMessageTickTimeout: number,
        flushBatchTickTimeout: number,
      }),
    }),
  ),
});

export const PORT_MESSAGES: {
  readonly [Name in keyof typeof PORT_SERVICES]: {
    readonly request: fc.Arbitrary<RequestTo<Name>>;
    readonly response: fc.Arbitrary<ResponseOf<Name>>;
  };
} = {
  redemption: {
    request: fc.record({ publicKey: text, address: maybe(address) }),
    response: welcome,
  },
  founding: {
    request: fc.record({ address, members: fc.array(address, { maxLength: 3 }) }),
    response: fc.record({ kind: fc.constantFrom('empty', 'invited', 'wait'), text }),
  },
  damage: {
    request: fc.record({ clusterId, pid, address }),
    response: fc.record({ kind: fc.constantFrom('invited', 'wait', 'rejected'), text }),
  },
  enrolment: { request: fc.record({ name }), response: fc.record({ invitation: text }) },
  authorityKey: { request: fc.constant('f'.repeat(64)), response: maybe(text) },
  renewal: { request: fc.constant({}), response: renewalAnswer },
  successorRenewal: { request: fc.record({ clusterId }), response: renewalAnswer },
  abandonment: { request: fc.record({ address }), response: fc.record({ isMutual: fc.boolean() }) },
  siblings: { request: introduction, response: maybe(introduction) },
  succession: {
    request: maybe(fc.record({ clusterId, address, ageMs: number })),
    response: maybe(fc.record({ address, ageMs: maybe(number) })),
  },
};
