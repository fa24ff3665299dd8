/** The gateway's limits at full size, and its clients during long commands, with real processes. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { connectToCluster } from '../../src/core/cluster/directory/connect-to-cluster.ts';
import { locateCluster } from '../../src/core/cluster/directory/find-cluster.ts';
import { startCluster, type TestCluster } from '../../src/lab/testing/index.ts';
import { encodeCommand } from '../features/redis/gateway/resp-streams.ts';
import { until } from '../support/until.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

const MiB = 1024 * 1024;

let cluster: TestCluster;
beforeAll(async () => void (cluster = await startCluster({ nodes: 1, redis: true })));
afterAll(() => cluster.close());

function open(): Socket {
  const record = readFileSync(join(cluster.dir, 'run/redis.json'), 'utf8');
  const socket = connect((JSON.parse(record) as { socket: string }).socket);
  onTestFinished(() => void socket.destroy());
  return socket;
}

/** Reads until `sizeBytes` have arrived, and returns their number and the last of them. */
async function read(socket: Socket, sizeBytes: number): Promise<{ count: number; end: string }> {
  let [count, end] = [0, ''];
  for await (const chunk of socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    assert.ok(count > 0 || chunk[0] !== 0x2d, chunk.toString('latin1', 0, 300));
    end = (end + chunk.toString('latin1', Math.max(0, chunk.length - 20))).slice(-20);
    if ((count += chunk.length) >= sizeBytes) break;
  }
  return { count, end };
}

async function ask(socket: Socket, ...args: string[]): Promise<string> {
  socket.write(encodeCommand(...args), 'latin1');
  return (await read(socket, 1)).end;
}

it('answers a pipeline with 256 MiB of replies that is written whole before it is read', async () => {
  const socket = open();
  const key = 'k'.repeat(40);
  await ask(socket, 'SET', key, 'v'.repeat(1_015));
  const count = (256 * MiB) / 1_024;
  if (!socket.write(encodeCommand('GET', key).repeat(count))) await once(socket, 'drain');
  expect((await read(socket, 256 * MiB)).count).toBe(256 * MiB);
});

it('accepts a command with millions of arguments', async () => {
  const socket = open();
  const count = 2_000_000;
  socket.write(`*${count + 2}\r\n$6\r\nRPUSHX\r\n$4\r\nnone\r\n${'$1\r\na\r\n'.repeat(count)}`);
  expect((await read(socket, 1)).end).toBe(':0\r\n');
});

it('delivers four messages of 64 MiB from one transaction to each of three subscribers', async () => {
  const [publisher, subscribers] = [open(), [open(), open(), open()]];
  for (const subscriber of subscribers) await ask(subscriber, 'SUBSCRIBE', 'large');
  const message = 'm'.repeat(64 * MiB);
  const sizeBytes = 4 * encodeCommand('message', 'large', message).length;
  const received = Promise.all(subscribers.map((subscriber) => read(subscriber, sizeBytes)));
  publisher.write('MULTI\r\n');
  for (let at = 0; at < 4; at++)
    publisher.write(encodeCommand('PUBLISH', 'large', message), 'latin1');
  publisher.write('EXEC\r\n');
  const replies = `+OK\r\n${'+QUEUED\r\n'.repeat(4)}*4\r\n${':3\r\n'.repeat(4)}`;
  expect((await read(publisher, replies.length)).end).toBe(replies.slice(-20));
  expect((await received).map(({ count }) => count)).toEqual([sizeBytes, sizeBytes, sizeBytes]);
});

it('tells clients of endless scripts, and answers their reads and writes meanwhile', async () => {
  const client = await connectToCluster(
    locateCluster({ features: CLUSTER_FEATURES, directory: cluster.dir }),
  );
  onTestFinished(() => client.close());
  await client.send({ kind: 'ping' });
  const scripts = Array.from({ length: 8 }, () => {
    const socket = open();
    socket.write(encodeCommand('EVAL', 'while true do end', '0'));
    return once(socket, 'data');
  });
  await until(() => client.sender.leaderBusyUntilMs! > -Infinity, 'a busy notice');
  const native = client.send({ kind: 'increment', key: 'native', by: 1n });
  expect(await Promise.all([ask(open(), 'INCR', 'n'), ask(open(), 'GET', 'none')])).toEqual([
    ':1\r\n',
    '$-1\r\n',
  ]);
  await native;
  for (const [reply] of await Promise.all(scripts)) expect(String(reply)).toMatch(/^-ERR/);
});
