/**
 * The client over real Unix sockets: the codec, the handshake, one write per turn, and connection
 * errors.
 */

import { afterEach, beforeEach, expect, it } from 'vitest';

import { hasEqualBytes } from '../../../src/core/base/bytes.ts';
import { KvStateMachine } from '../../../src/core/store/kv/index.ts';
import type { AcceptedClient } from '../../../src/core/transport/accepted-client.ts';
import type { ClientRequestBody, ServerReplyBody } from '../../../src/core/store/wire/index.ts';
import { RequestMeter } from '../../../src/core/node/server/request-meter.ts';
import { ClientService } from '../../../src/core/node/server/client-service.ts';
import { SnapshotDownload } from '../../../src/core/node/server/snapshot-download.ts';
import { realPorts } from '../../../src/core/client/real-ports.ts';
import { VirtualTime } from './virtual-time.ts';
import { World } from '../transport/fixtures.ts';
import { endpointsOf } from '../../support/endpoints.ts';
import { openHandle, type Client } from '../../support/handle.ts';

const CLUSTER_ID = '07'.repeat(16);
const STATUS = { pid: 1, osPid: 4_711 };
/** The applied index that the fixture's nodes name at the handshake. */
const NAMED_IDX = 42;
const BEYOND_ANY_TEST_MS = 3_600_000;

let world: World;
let machine: KvStateMachine;
let client: Client;

beforeEach(() => {
  world = new World();
  machine = new KvStateMachine();
  for (let index = 0; index < NAMED_IDX; index++) {
    machine.apply(index, { kind: 'configure', sessionLimit: 512, oneShotLimit: 512 });
  }
});

afterEach(async () => {
  client.close();
  await world.close();
});

function serve(body: ClientRequestBody): ServerReplyBody {
  const { appliedIdx } = machine;
  switch (body.kind) {
    case 'execute':
      return { kind: 'executed', reply: machine.apply(appliedIdx, body.command) };
    case 'get':
      return { kind: 'value', found: machine.store.get(body.key), appliedIdx };
    case 'scan':
      return { kind: 'items', ...machine.store.scan(body.range), appliedIdx };
    case 'status':
      return { kind: 'status', json: JSON.stringify(STATUS) };
    case 'ping':
    case 'digest':
      return { kind: 'pong' };
    case 'reloadFaults':
      return { kind: 'faultsReloaded' };
    case 'reconfigure':
      return { kind: 'reconfiguring' };
    case 'handOver':
      return { kind: 'handedOver', leader: body.to };
    case 'snapshot':
      return { kind: 'snapshotMade', node: 1, snapshotIdx: appliedIdx };
    default:
      throw new Error(`the fake node does not serve ${body.kind}`);
  }
}

function onClient(connection: AcceptedClient): void {
  connection.setHandlers({
    onRequest: ({ id, body }) => {
      connection.reply({ id, body: serve(body) });
    },
    onClose: () => undefined,
  });
}

async function started(): Promise<void> {
  await world.node(1, [], { onClient }).server.listen();
  const nodes = endpointsOf({ 1: world.path(1) });
  client = openHandle({ clusterId: CLUSTER_ID, nodes, deadlineMs: BEYOND_ANY_TEST_MS });
}

it('carries every kind of call and value', async () => {
  await started();
  const bytes = new Uint8Array(1024 * 1024).fill(3);
  await client.put('n', 2n ** 64n - 2n);
  expect(await client.increment('n')).toBe(2n ** 64n - 1n);
  await client.put('t', { kind: 'text', value: 'grüße 😀' });
  await client.put('b', { kind: 'bytes', value: bytes });
  expect((await client.get('t'))?.value).toEqual({ kind: 'text', value: 'grüße 😀' });
  const large = (await client.get('b'))?.value;
  expect(large?.kind === 'bytes' && hasEqualBytes(large.value, bytes)).toBe(true);
  const { items } = await client.scan({ isReverse: true });
  expect(items.map((item) => item.key)).toEqual(['t', 'n', 'b']);
  expect((await client.scan({ isKeysOnly: true })).items).toHaveLength(3);
  expect(await client.execute({ kind: 'delete', keys: ['n', 't', 'none'] })).toEqual({
    kind: 'deleted',
    count: 2,
  });
  expect(await client.status(1)).toEqual(STATUS);
  await expect(client.ping(1)).resolves.toBeUndefined();
});

it('runs 256 calls side by side over one connection', async () => {
  await started();
  const calls = Array.from({ length: 2_000 }, () => client.increment('n'));
  const sums = await Promise.all(calls);
  expect(new Set(sums).size).toBe(2_000);
  expect(machine.sessionCount).toBe(256);
});

it("completes all calls when the socket's buffer is full", async () => {
  await started();
  const large = { kind: 'bytes', value: new Uint8Array(1024 * 1024) } as const;
  const calls = Array.from({ length: 40 }, (_, at) => client.put(`k${at}`, large));
  await Promise.all(calls);
  expect(machine.store.keyCount).toBe(40);
});

it('reads a reply that arrived while the program was blocked past the deadline (C4)', async () => {
  await world.node(1, [], { onClient }).server.listen();
  let nowMs = 0;
  const ports = { ...realPorts, clock: { nowMs: () => nowMs } };
  const nodes = endpointsOf({ 1: world.path(1) });
  client = openHandle({ clusterId: CLUSTER_ID, nodes, deadlineMs: 5_000, ports });
  await client.put('order', 1n);
  const apply = machine.apply.bind(machine);
  machine.apply = (index, command) => {
    // The node shares this thread. Its reply leaves next, and then the client's timer is due.
    nowMs += 7_000;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
    return apply(index, command);
  };
  await expect(client.put('order', 2n)).resolves.toBeDefined();
});

it('is refused by a node of another cluster', async () => {
  await world.node(1, [], { onClient }).server.listen();
  // Even a call that would wait through any outage ends, although node 2 is only down.
  const nodes = endpointsOf({ 1: world.path(1), 2: world.path(2) });
  const limits = { deadlineMs: BEYOND_ANY_TEST_MS, isPersistent: true };
  client = openHandle({ clusterId: 'ff'.repeat(16), nodes, ...limits });
  await expect(client.get('k')).rejects.toMatchObject({ code: 'OMNIKV_WRONG_CLUSTER' });
});

it('reports that no node listens, without waiting for the deadline', async () => {
  const nodes = endpointsOf({ 1: world.path(1) });
  client = openHandle({ clusterId: CLUSTER_ID, nodes, deadlineMs: BEYOND_ANY_TEST_MS });
  await expect(client.put('k', 1n)).rejects.toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
  await expect(client.status(1)).rejects.toMatchObject({ code: 'OMNIKV_NODE_DOWN' });
});

it('takes cluster ids as 32 hex digits and nothing else', () => {
  const nodes = endpointsOf({ 1: world.path(1) });
  expect(() => openHandle({ clusterId: 'abc', nodes })).toThrow(/32 hex digits/);
  expect(() => openHandle({ clusterId: CLUSTER_ID, nodes: new Map() })).toThrow(
    /at least one node/,
  );
  client = openHandle({ clusterId: CLUSTER_ID, nodes });
});

it('R4: gets a hundred large values at once', async () => {
  const service = new ClientService({
    meter: new RequestMeter({ nowMs: () => 0 }),
    metrics: () => Promise.resolve(''),
    replica: {
      followedBallot: undefined,
      hasFailed: false,
      submit: (sink, { id, body }) => {
        sink.reply(id, serve(body));
        setImmediate(() => service.flush());
      },
      handOver: () => undefined,
      checkRights: () => undefined,
      grantOf: () => 'later',
    },
    members: () => ({ kind: 'members', idx: 0, leader: 0, members: [] }),
    describeStatus: () => JSON.stringify(STATUS),
    describeEvents: () => '[]',
    newDownload: () => new SnapshotDownload('/nowhere', new VirtualTime()),
    reloadFaults: () => undefined,
    requestDigest: () => undefined,
    reconfigure: () => undefined,
    abandon: () => undefined,
  });
  const node = world.node(1, [], {
    onClient: (connection) => {
      service.accept(connection);
    },
  });
  await node.server.listen();
  const nodes = endpointsOf({ 1: world.path(1) });
  client = openHandle({ clusterId: CLUSTER_ID, nodes, deadlineMs: BEYOND_ANY_TEST_MS });
  const value = { kind: 'bytes', value: new Uint8Array(1024 * 1024).fill(7) } as const;
  await client.put('large', value);
  const asked = Array.from({ length: 100 }, () => client.get('large'));
  for (const found of await Promise.all(asked)) {
    expect(found?.value.kind === 'bytes' && found.value.value.length).toBe(1024 * 1024);
  }
  expect(node.server.counters().slowClients).toBe(0);
});
