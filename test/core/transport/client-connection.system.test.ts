/**
 * The client's end of a connection: what it learns on opening, what each error means, and whether
 * anything can have been sent (C4).
 */

import { createServer } from 'node:net';

import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import type { OmnikvError } from '../../../src/core/base/errors.ts';
import { nodeScheduler } from '../../../src/core/base/platform/node/node-scheduler.ts';
import { ClientConnection } from '../../../src/core/transport/client-connection.ts';
import type { NodeHello } from '../../../src/core/store/wire/connection-handlers.ts';
import type { ServerReply } from '../../../src/core/store/wire/index.ts';
import { encodeHelloReply, PROTOCOL_VERSIONS } from '../../../src/core/store/wire/index.ts';
import { FRAME_KIND } from '../../../src/core/log/wire/frame.ts';
import { forge } from '../store/wire/frames.ts';
import { until } from '../../support/until.ts';
import { CLUSTER, OTHER_CLUSTER, World } from './fixtures.ts';
import { unixEndpoint } from '../../../src/core/base/endpoint.ts';

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(() => world.close());

interface Observed {
  readonly connection: ClientConnection;
  server: NodeHello | undefined;
  readonly replies: ServerReply[];
  readonly ends: { readonly error: OmnikvError; readonly wasOpen: boolean }[];
  drains: number;
}

/** The timeout is long, so that a busy machine is not mistaken for a silent server. */
function connect(
  pid: number,
  clusterId = CLUSTER,
  handshakeTimeoutMs = 60_000,
  scheduler = nodeScheduler,
): Observed {
  const replies: ServerReply[] = [];
  const ends: { error: OmnikvError; wasOpen: boolean }[] = [];
  const connection = new ClientConnection({
    endpoint: unixEndpoint(world.path(pid)),
    clusterId,
    pid,
    scheduler,
    handshakeTimeoutMs,
    handlers: {
      opened: (server) => {
        observed.server = server;
      },
      replied: (reply) => replies.push(reply),
      closed: (error) => ends.push({ error, wasOpen: observed.server !== undefined }),
      drained: () => {
        observed.drains++;
      },
    },
  });
  const observed: Observed = { connection, server: undefined, replies, ends, drains: 0 };
  return observed;
}

async function endOf(observed: Observed): Promise<string> {
  await until(() => observed.ends.length === 1, 'the end is told');
  const end = observed.ends[0];
  return `${end?.error.code ?? ''} ${end?.wasOpen === true ? 'open' : 'never open'}`;
}

describe('opening', () => {
  it("reports the node's id, the floor of idempotency keys and the leader", async () => {
    await world.node(1, [2]).server.listen();
    const client = connect(1);
    await until(() => client.server !== undefined, 'it opens');
    expect(client.server).toMatchObject({ pid: 1, appliedIdx: 42, leader: 3 });
    client.connection.close();
  });

  it('C4: reports that nothing was sent if no server listens', async () => {
    const client = connect(1);
    expect(client.ends).toEqual([]);
    expect(await endOf(client)).toBe('OMNIKV_UNREACHABLE never open');
  });

  it('N6: reports a node of another cluster as such', async () => {
    await world.node(1, [2]).server.listen();
    expect(await endOf(connect(1, OTHER_CLUSTER))).toBe('OMNIKV_WRONG_CLUSTER never open');
  });

  it('S1: reports a node that is stopping', async () => {
    const node = world.node(1, [2]);
    await node.server.listen();
    node.server.stopAccepting();
    expect(await endOf(connect(1))).toBe('OMNIKV_SHUTTING_DOWN never open');
  });

  const strangers: readonly [string, Uint8Array | undefined, string][] = [
    ['a server that says nothing', undefined, 'OMNIKV_UNREACHABLE'],
    [
      'a server of something else',
      Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'),
      'OMNIKV_PROTOCOL',
    ],
    [
      'a server of another cluster that does not check',
      encodeHelloReply({
        kind: 'accepted',
        version: PROTOCOL_VERSIONS.highest,
        clusterId: OTHER_CLUSTER,
        pid: 1,
        appliedIdx: 0,
        leader: 0,
      }),
      'OMNIKV_WRONG_CLUSTER',
    ],
    [
      'another node',
      encodeHelloReply({
        kind: 'accepted',
        version: PROTOCOL_VERSIONS.highest,
        clusterId: CLUSTER,
        pid: 2,
        appliedIdx: 0,
        leader: 0,
      }),
      'OMNIKV_WRONG_CLUSTER',
    ],
    [
      'a version that was not offered',
      encodeHelloReply({
        kind: 'accepted',
        version: PROTOCOL_VERSIONS.highest + 1,
        clusterId: CLUSTER,
        pid: 1,
        appliedIdx: 0,
        leader: 0,
      }),
      'OMNIKV_PROTOCOL',
    ],
    [
      'a full server',
      encodeHelloReply({ kind: 'rejected', reason: 'tooManyConnections', message: 'full' }),
      'OMNIKV_TOO_MANY_CLIENTS',
    ],
  ];
  it.each(strangers)('N6: does not open to %s', async (_, answer, code) => {
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      if (answer !== undefined) socket.write(answer);
    }).listen(world.path(1));
    await until(() => server.listening, 'it listens');
    const client = connect(1, CLUSTER, answer === undefined ? 300 : undefined);
    expect(await endOf(client)).toBe(`${code} never open`);
    server.close();
  });

  it('N2: rejects a path that is too long at once', () => {
    const path = `/${'x'.repeat(107)}`;
    const handlers = {
      opened: () => undefined,
      replied: () => undefined,
      closed: () => undefined,
      drained: () => undefined,
    };
    const options = {
      endpoint: unixEndpoint(path),
      clusterId: CLUSTER,
      pid: 1,
      scheduler: nodeScheduler,
      handlers,
    };
    expect(() => new ClientConnection(options)).toThrow(
      expect.objectContaining({ code: 'OMNIKV_PATH_TOO_LONG' }) as Error,
    );
  });
});

describe('an open connection', () => {
  async function opened(): Promise<readonly [Observed, ReturnType<World['node']>]> {
    const node = world.node(1, [2]);
    await node.server.listen();
    const client = connect(1);
    await until(() => client.server !== undefined && node.clients.length === 1, 'it opens');
    return [client, node];
  }

  it('carries requests and their responses', async () => {
    const [client, node] = await opened();
    const accepted = node.clients[0];
    accepted?.setHandlers({
      onRequest: () => {
        accepted.reply({ id: 5, body: { kind: 'pong' } });
        accepted.flush();
      },
      onClose: () => undefined,
    });
    const ping = { id: 5, deadlineMs: 100, body: { kind: 'ping' } } as const;
    expect(client.connection.send(ping)).toBe(true);
    await until(() => client.replies.length === 1, 'an answer');
    expect(client.replies).toEqual([{ id: 5, body: { kind: 'pong' } }]);
    client.connection.close();
    await until(() => node.server.clientCount === 0, 'the server forgets it');
    expect(client.ends).toEqual([]);
  });

  it('keeps small requests together, and writes large ones before the turn ends', async () => {
    const node = world.node(1, [2]);
    await node.server.listen();
    const held: (() => void)[] = [];
    let isHolding = false;
    const defer = (task: () => void) =>
      isHolding ? void held.push(task) : nodeScheduler.defer(task);
    const client = connect(1, CLUSTER, 60_000, { ...nodeScheduler, defer });
    await until(() => client.server !== undefined && node.clients.length === 1, 'it opens');
    const received: number[] = [];
    node.clients[0]?.setHandlers({
      onRequest: ({ id }) => received.push(id),
      onClose: () => undefined,
    });
    const ids = Array.from({ length: 1_000 }, (_, at) => at + 1);
    const large = { kind: 'redisRead', batch: new Uint8Array(48 * 1_024) } as const;

    isHolding = true;
    for (const id of ids)
      client.connection.send({ id, deadlineMs: 100, body: id === 700 ? large : { kind: 'ping' } });
    await until(() => received.length >= 700, 'the large request arrives');
    expect(received).toHaveLength(700);
    for (const task of held) task();

    await until(() => received.length === ids.length, 'the rest arrives');
    expect(received).toEqual(ids);
    client.connection.close();
  });

  it('C4: reports that it had been open when it breaks', async () => {
    const [client, node] = await opened();
    await node.server.close();
    expect(await endOf(client)).toBe('OMNIKV_UNREACHABLE open');
  });

  it('N5: closes with a protocol error if a response cannot be decoded', async () => {
    const accepted = encodeHelloReply({
      kind: 'accepted',
      version: PROTOCOL_VERSIONS.highest,
      clusterId: CLUSTER,
      pid: 1,
      appliedIdx: 0,
      leader: 0,
    });
    const noReply = forge(Uint8Array.from([255, 255, 255]), { kind: FRAME_KIND.serverReply });
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.write(accepted);
      socket.once('data', () => socket.write(noReply));
    }).listen(world.path(1));
    await until(() => server.listening, 'it listens');
    expect(await endOf(connect(1))).toBe('OMNIKV_PROTOCOL open');
    server.close();
  });

  it('R1: signals back-pressure while much is queued, and reports when it has drained', async () => {
    const [client, node] = await opened();
    let received = 0;
    node.clients[0]?.setHandlers({ onRequest: () => received++, onClose: () => undefined });
    const value = { kind: 'bytes', value: new Uint8Array(500_000) } as const;
    const operation = { kind: 'put', key: 'k', value, condition: undefined } as const;
    const command = { kind: 'request', sessionId: 1, sequence: 1, operation } as const;
    const request = { id: 1, deadlineMs: 1, body: { kind: 'execute', command } } as const;
    let sent = 1;
    while (sent < 100 && client.connection.send(request)) sent++;
    // Three requests fill the queue. The kernel takes some more, depending on its socket buffer.
    expect(sent).toBeGreaterThanOrEqual(3);
    expect(sent).toBeLessThan(100);
    await until(() => client.drains === 1, 'there is room again');
    await until(() => received === sent, 'all arrive');
    client.connection.close();
  });
});
