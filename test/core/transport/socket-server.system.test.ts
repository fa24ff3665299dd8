/**
 * The listening socket under garbage, silence, foreign clusters, too many clients and slow readers.
 */

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { EventEmitter } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';

import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import {
  CLIENT_READ_TIMEOUT_MS,
  MAX_REDIS_SEND_BUFFER_BYTES,
  MAX_CLIENT_INFLIGHT_REQUESTS,
  MAX_PENDING_HANDSHAKES,
} from '../../../src/core/base/limits.ts';
import { nodeScheduler } from '../../../src/core/base/platform/node/node-scheduler.ts';
import type { Scheduler, Timer } from '../../../src/core/base/platform/ports/index.ts';
import {
  decodeHelloReply,
  decodeServerReplies,
  encodeClientRequest,
  encodeHello,
  PROTOCOL_VERSIONS,
} from '../../../src/core/store/wire/index.ts';
import { FrameReader } from '../../../src/core/log/wire/frame-reader.ts';
import { FRAME_KIND } from '../../../src/core/log/wire/frame.ts';
import type { HelloReply } from '../../../src/core/store/wire/index.ts';
import { forge, join, readAll, valueOf } from '../store/wire/frames.ts';
import { mutate, noise, prng } from '../store/wire/mutation.ts';
import { until } from '../../support/until.ts';
import type { RawConnection, TestNode } from './fixtures.ts';
import { CLUSTER, hello, OTHER_CLUSTER, peerFrame, World } from './fixtures.ts';

const HANDSHAKE_MS = 400;

/**
 * The timers of one duration fire only when a test says so. A clock would also end the handshakes
 * that a busy machine delays, and a test would have to wait for a long timeout.
 */
class HeldTimers implements Scheduler {
  readonly heldMs: number;
  readonly others: Scheduler;
  readonly #waiting = new Set<() => void>();
  readonly defer = (task: () => void): void => {
    nodeScheduler.defer(task);
  };

  constructor(heldMs: number, others: Scheduler) {
    this.heldMs = heldMs;
    this.others = others;
  }

  after(delayMs: number, task: () => void): Timer {
    if (delayMs !== this.heldMs) return this.others.after(delayMs, task);
    this.#waiting.add(task);
    return { cancel: () => void this.#waiting.delete(task) };
  }

  get count(): number {
    return this.#waiting.size;
  }

  runOut(): void {
    for (const task of this.#waiting) task();
    this.#waiting.clear();
  }
}

let world: World;
let node: TestNode;
let handshakes: HeldTimers;
let readTimeouts: HeldTimers;
beforeEach(async () => {
  world = new World();
  readTimeouts = new HeldTimers(CLIENT_READ_TIMEOUT_MS, nodeScheduler);
  handshakes = new HeldTimers(HANDSHAKE_MS, readTimeouts);
  node = world.node(1, [2], {
    handshakeTimeoutMs: HANDSHAKE_MS,
    scheduler: handshakes,
    onClient: (connection) => {
      connection.setHandlers({
        onRequest: () => {
          connection.reply({ id: 1, body: { kind: 'pong' } });
        },
        onClose: () => undefined,
      });
    },
  });
  await node.server.listen();
});
afterEach(() => world.close());

const ping = encodeClientRequest({ id: 1, deadlineMs: 1_000, body: { kind: 'ping' } });

function replyTo(connection: RawConnection): HelloReply | undefined {
  const [first] = readAll(new FrameReader(1 << 16), [connection.receivedBytes]);
  return first?.kind === 'frame' ? valueOf(decodeHelloReply(first.body)) : undefined;
}

async function client(): Promise<RawConnection> {
  const connection = world.raw(1);
  connection.write(encodeHello(hello(0, 1)));
  await until(() => replyTo(connection)?.kind === 'accepted', 'the client is accepted');
  return connection;
}

async function expectServing(): Promise<void> {
  const connection = await client();
  const before = connection.receivedBytes.length;
  connection.write(ping);
  await until(() => connection.receivedBytes.length > before, 'an answer to ping');
  connection.socket.destroy();
}

describe('the handshake', () => {
  it("N6: gives a client the node's identity, the floor of idempotency keys and the leader", async () => {
    expect(replyTo(await client())).toEqual({
      kind: 'accepted',
      version: PROTOCOL_VERSIONS.highest,
      clusterId: CLUSTER,
      pid: 1,
      appliedIdx: 42,
      leader: 3,
    });
  });

  it('accepts requests that arrive in the same chunk as the hello', async () => {
    const connection = world.raw(1);
    connection.write(join([encodeHello(hello(0, 1)), ping, ping]));
    const pongs = (): number => {
      let count = 0;
      for (const frame of readAll(new FrameReader(1 << 16), [connection.receivedBytes]).slice(1)) {
        if (frame.kind === 'frame') decodeServerReplies(frame.body, () => count++);
      }
      return count;
    };
    await until(() => pongs() === 2, 'two pongs behind the reply to the hello');
  });

  it('N6: closes with a typed reason if the cluster id differs', async () => {
    const connection = world.raw(1);
    connection.write(encodeHello(hello(2, 1, { clusterId: OTHER_CLUSTER })));
    await until(() => connection.isClosed, 'the connection is closed');
    expect(replyTo(connection)).toMatchObject({ kind: 'rejected', reason: 'wrongCluster' });
    expect(node.server.counters().rejections).toBe(1);
    await expectServing();
  });

  it('S1: rejects new clients while the node is stopping, and keeps serving the others', async () => {
    const early = await client();
    node.server.stopAccepting();
    const late = world.raw(1);
    late.write(encodeHello(hello(0, 1)));
    await until(() => late.isClosed, 'the late one is closed');
    expect(replyTo(late)).toMatchObject({ kind: 'rejected', reason: 'shuttingDown' });
    const before = early.receivedBytes.length;
    early.write(ping);
    await until(() => early.receivedBytes.length > before, 'the early one is answered');
  });

  it('N6: closes a connection that stays silent for too long, also in the middle of a hello', async () => {
    const silent = world.raw(1);
    const halting = world.raw(1);
    halting.write(encodeHello(hello(2, 1)).subarray(0, 20));
    await until(() => handshakes.count === 2, 'both are connected');
    handshakes.runOut();
    await until(() => silent.isClosed && halting.isClosed, 'both are closed');
    expect(node.server.counters().handshakeFailures).toBe(2);
    await expectServing();
  });

  it('N6: accepts no more than 4 KiB before the handshake', async () => {
    const connection = world.raw(1);
    connection.write(forge(new Uint8Array(4_097), { kind: 1 }));
    await until(() => connection.isClosed, 'the connection is closed');
    expect(node.server.counters().protocolErrors).toBe(1);
  });

  it('R7: holds a bounded number of connections that have not identified themselves', async () => {
    const silent = Array.from({ length: MAX_PENDING_HANDSHAKES + 20 }, () => world.raw(1));
    await until(() => node.server.counters().turnedAway >= 20, 'the rest is turned away');
    handshakes.runOut();
    await until(() => silent.every((connection) => connection.isClosed), 'all time out');
    await expectServing();
  });
});

describe('with few file descriptors', () => {
  it('R9: a client above the limit is rejected with a reason, but a peer can still connect', async () => {
    const small = world.node(5, [2], { limits: { connections: 8, handshakes: 4, clients: 2 } });
    await small.server.listen();
    const greet = async (from: number): Promise<HelloReply | undefined> => {
      const connection = world.raw(5);
      connection.write(encodeHello(hello(from, 5)));
      await until(() => replyTo(connection) !== undefined, 'an answer to the hello');
      return replyTo(connection);
    };
    expect([await greet(0), await greet(0)]).toMatchObject([
      { kind: 'accepted' },
      { kind: 'accepted' },
    ]);
    expect(await greet(0)).toMatchObject({ kind: 'rejected', reason: 'tooManyConnections' });
    expect(await greet(2)).toMatchObject({ kind: 'accepted' });
  });

  it('R9: the newest idle client is evicted for a new one, but not one that awaits a response', async () => {
    const limits = { connections: 8, handshakes: 4, clients: 3 };
    const small = world.node(5, [], { limits, idleClientMs: 0 });
    await small.server.listen();
    const greet = async () => {
      const connection = world.raw(5);
      connection.write(encodeHello(hello(0, 5)));
      await until(() => replyTo(connection) !== undefined, 'an answer to the hello');
      return connection;
    };
    const early = await greet();
    const idle = await greet();
    const busy = await greet();
    let asked = 0;
    small.clients[2]?.setHandlers({ onRequest: () => asked++, onClose: () => undefined });
    busy.write(ping);
    await until(() => asked === 1, 'the request is there');
    const late = await greet();
    expect(replyTo(late)?.kind).toBe('accepted');
    await until(() => idle.isClosed, 'the idle one has to go');
    expect([early, busy, late].map(({ isClosed }) => isClosed)).toEqual([false, false, false]);
  });

  it('R9: every open connection counts towards the limit, even a silent one', async () => {
    const limits = { connections: 3, handshakes: 3, clients: 3 };
    const small = world.node(5, [2], { limits });
    await small.server.listen();
    const silent = Array.from({ length: 6 }, () => world.raw(5));
    await until(() => small.server.counters().turnedAway === 3, 'half of them are turned away');
    for (const connection of silent) connection.socket.destroy();
  });
});

describe('without file descriptors', () => {
  it('R7: accepting pauses briefly, and the node keeps running', async () => {
    let listening: EventEmitter | undefined;
    const seeServer = (connection: unknown): void => {
      listening = (connection as { socket: { server: EventEmitter } }).socket.server;
    };
    subscribe('net.server.socket', seeServer);
    const early = await client();
    unsubscribe('net.server.socket', seeServer);
    listening?.emit('error', Object.assign(new Error('accept EMFILE'), { code: 'EMFILE' }));
    const late = world.raw(1);
    late.write(encodeHello(hello(0, 1)));
    await until(() => late.isClosed, 'the late one is turned away');
    expect(late.received).toEqual([]);
    expect(node.server.counters()).toMatchObject({ acceptErrors: 1, turnedAway: 1 });
    const before = early.receivedBytes.length;
    early.write(ping);
    await until(() => early.receivedBytes.length > before, 'the early one is answered');
    const accepted = (): Promise<boolean> => {
      const connection = world.raw(1);
      connection.write(encodeHello(hello(0, 1)));
      return until(() => connection.received.length > 0 || connection.isClosed, 'an end').then(
        () => connection.received.length > 0,
      );
    };
    while (!(await accepted()));
  });
});

describe('garbage', () => {
  it('N5: closes the connection and is counted, and the node keeps serving', async () => {
    const random = prng(99);
    const valid = [encodeHello(hello(2, 1)), encodeHello(hello(0, 1)), ping, peerFrame(2, 1)];
    const connections = Array.from({ length: 200 }, (_, i) => {
      const connection = world.raw(1);
      const start = i % 3 === 0 ? encodeHello(hello(0, 1)) : new Uint8Array(0);
      connection.write(join([start, i % 2 === 0 ? noise(random, 400) : mutate(valid, random)]));
      connection.socket.end();
      return connection;
    });
    await until(() => connections.every((one) => one.isClosed), 'all are closed');
    expect(node.server.counters().protocolErrors).toBeGreaterThan(50);
    await expectServing();
  });

  it('N5: is logged once a minute, not once per connection', async () => {
    for (let i = 0; i < 20; i++) {
      const connection = world.raw(1);
      connection.write(new Uint8Array(64).fill(i));
      await until(() => connection.isClosed, 'the connection is closed');
    }
    expect(node.server.counters().protocolErrors).toBe(20);
    expect(node.log.filter((line) => line.event === 'connection-dropped')).toHaveLength(1);
  });

  it('N5: a peer frame from a client ends the connection', async () => {
    const connection = await client();
    connection.write(peerFrame(2, 1));
    await until(() => connection.isClosed, 'the connection is closed');
    expect(node.server.counters().protocolErrors).toBe(1);
    await until(() => node.server.clientCount === 0, 'the client is forgotten');
  });

  it('N5: a request that the server cannot decode ends the connection', async () => {
    const connection = await client();
    connection.write(forge(Uint8Array.from([255, 255, 255]), { kind: FRAME_KIND.clientRequest }));
    await until(() => connection.isClosed, 'the connection is closed');
    expect(node.server.counters().protocolErrors).toBe(1);
  });
});

describe('back-pressure on clients', () => {
  it.each([
    { cause: 'its buffer is full', unreadBytes: 1.5 * MAX_REDIS_SEND_BUFFER_BYTES, isLate: false },
    { cause: 'the timeout passes', unreadBytes: 0.5 * MAX_REDIS_SEND_BUFFER_BYTES, isLate: true },
  ])('R4: disconnects a client that reads nothing when $cause', async ({ unreadBytes, isLate }) => {
    const connection = await client();
    const ended: string[] = [];
    node.clients[0]?.setHandlers({
      onRequest: () => undefined,
      onClose: () => ended.push('closed'),
    });
    connection.socket.pause();
    const json = 'x'.repeat(100_000);
    const answer = { id: 1, body: { kind: 'status', json } } as const;
    for (let sent = 0; sent < unreadBytes; sent += json.length) node.clients[0]?.reply(answer);
    await until(() => {
      if (isLate) readTimeouts.runOut();
      return ended.length === 1;
    }, 'the client is disconnected');
    expect(node.server.counters().slowClients).toBe(1);
    expect(node.clients[0]?.isClosed).toBe(true);
    await expectServing();
  });

  it('R4: stops reading from a client until it reads its pending responses', async () => {
    const connection = await client();
    const accepted = node.clients[0];
    const json = 'x'.repeat(100_000);
    let requests = 0;
    accepted?.setHandlers({
      onRequest: () => {
        requests++;
        // The first responses are large enough to clog the connection, and the rest are tiny.
        const isLarge = requests <= 25;
        accepted.reply({ id: 1, body: isLarge ? { kind: 'status', json } : { kind: 'pong' } });
      },
      onClose: () => undefined,
    });
    connection.socket.pause();
    const total = 20_000;
    for (let i = 0; i < total; i += 100) connection.write(join(new Array(100).fill(ping)));
    await until(() => accepted?.isClogged === true, 'answers wait');
    let before = -1;
    await until(() => {
      const isStill = requests === before;
      before = requests;
      return isStill;
    }, 'nothing more is read');
    await expectServing();
    expect(requests).toBeLessThan(total / 2);
    expect(accepted?.isClosed).toBe(false);
    connection.socket.resume();
    await until(() => requests === total, 'the rest is read');
    expect(node.server.counters().slowClients).toBe(0);
  });

  it('R1: reads no further while too many requests wait for an answer', async () => {
    const connection = await client();
    const accepted = node.clients[0];
    let requests = 0;
    accepted?.setHandlers({ onRequest: () => requests++, onClose: () => undefined });
    const total = MAX_CLIENT_INFLIGHT_REQUESTS + 1_000;
    connection.write(join(new Array<Uint8Array>(total).fill(ping)));
    await until(() => requests === MAX_CLIENT_INFLIGHT_REQUESTS, 'the limit is reached');
    // If the server kept reading, the rest would have arrived by the time another client is served.
    await expectServing();
    expect(requests).toBe(MAX_CLIENT_INFLIGHT_REQUESTS);
    const pong = { id: 1, body: { kind: 'pong' } } as const;
    for (let i = 0; i < MAX_CLIENT_INFLIGHT_REQUESTS; i++) accepted?.reply(pong);
    await until(() => requests === total, 'the rest is read');
  });
});

describe('a socket file that vanishes (S12)', () => {
  it('is recreated at the same or another path, and existing connections stay open', async () => {
    const before = await client();
    const first = world.path(1);
    const second = world.path(9);
    rmSync(first);
    expect(node.server.isAt(first)).toBe(false);
    await node.server.moveTo(first);
    expect(node.server.isAt(first)).toBe(true);
    await expectServing();
    await node.server.moveTo(second);
    expect([first, second].map((path) => existsSync(path))).toEqual([false, true]);
    expect([first, second].map((path) => node.server.isAt(path))).toEqual([false, true]);
    const { length } = before.receivedBytes;
    before.write(ping);
    await until(() => before.receivedBytes.length > length, 'the first client is answered');
    await node.server.close();
    expect(existsSync(second)).toBe(false);
  });

  it('is not recreated while another socket or file occupies the path, and is once the path is free', async () => {
    const path = world.path(1);
    rmSync(path);
    const other = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => other.listen(path, resolve));
    expect(node.server.isAt(path)).toBe(false);
    await expect(node.server.moveTo(path)).rejects.toMatchObject({ code: 'OMNIKV_DATA_IN_USE' });
    // The conflict is reported once, because nothing can be done until the path changes.
    expect([existsSync(path), node.server.isAt(path)]).toEqual([true, true]);
    await new Promise((resolve) => other.close(resolve));
    expect(node.server.isAt(path)).toBe(false);
    writeFileSync(path, 'mine');
    await expect(node.server.moveTo(path)).rejects.toMatchObject({ code: 'OMNIKV_IO' });
    expect(readFileSync(path, 'utf8')).toBe('mine');
    rmSync(path);
    await node.server.moveTo(path);
    await expectServing();
  });

  it('is not recreated by a server that closes meanwhile (N3)', async () => {
    const path = world.path(1);
    rmSync(path);
    const moving = node.server.moveTo(path);
    await node.server.close();
    await moving;
    expect(existsSync(path)).toBe(false);
  });
});

describe('closing the server', () => {
  it('N3: close ends all connections and removes the socket file', async () => {
    const connections = [await client(), world.raw(1), await client()];
    await node.server.close();
    expect(existsSync(world.path(1))).toBe(false);
    await until(() => connections.every((one) => one.isClosed), 'all are closed');
  });

  it('S1: close flushes the last responses, but does not wait for a client that does not read', async () => {
    const reading = await client();
    const deaf = await client();
    deaf.socket.pause();
    const json = 'x'.repeat(1_000_000);
    for (const accepted of node.clients) accepted.reply({ id: 1, body: { kind: 'status', json } });
    await node.server.close();
    await until(() => reading.isClosed, 'the reader has seen the end');
    expect(reading.receivedBytes.length).toBeGreaterThan(1_000_000);
  });

  it('a node can listen again at once at the path of one that has closed', async () => {
    await node.server.close();
    node = world.node(1, [2]);
    await node.server.listen();
    expect(existsSync(world.path(1))).toBe(true);
  });
});
