/** A port without a password, whose clients arrive before the cluster has a leader. */

import type { Socket } from 'node:net';
import { expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS, REDIS_USER_CHECK_MS } from '../../../../src/core/base/limits.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import type { Client } from '../../../../src/core/client/index.ts';
import { OpenAccess } from '../../../../src/features/redis/gateway/process/open-access.ts';
import { GatewayHarness, TestSocket } from './gateway-harness.ts';

function openPort() {
  const harness = new GatewayHarness({ maxConnections: 2 });
  let users: readonly object[] | undefined;
  const send = () =>
    users
      ? Promise.resolve({ users })
      : Promise.reject(new OmnikvError('OMNIKV_UNREACHABLE', 'no node runs'));
  const access = new OpenAccess(
    harness.gateway,
    { send } as unknown as Client,
    silentLogger,
    harness.scheduler,
  );
  const pass = async (ms: number) => {
    await harness.settle();
    harness.scheduler.advance(ms);
    await harness.settle();
  };
  const connect = (input: string) => {
    const socket = new TestSocket();
    access.accept(socket.stream as Socket);
    socket.send(input);
    return socket;
  };
  const elect = async (found: readonly object[]) => {
    users = found;
    await pass(REDIS_USER_CHECK_MS);
  };
  return { harness, access, pass, connect, elect };
}

it.each([
  ['serves an early client once a leader answers', [], /^\$2\r\nhi\r\n$/],
  ['makes an early client log in if the cluster has users (N32)', [{ name: 'shop' }], /^-NOAUTH/],
])('%s', async (_, users, reply) => {
  const { pass, connect, elect } = openPort();
  const socket = connect('ECHO hi\r\n');
  await pass(DEFAULT_START_TIMEOUT_MS / 2);
  expect(socket.received).toBe('');
  await elect(users);
  expect(socket.received).toMatch(reply);
  expect(socket.isEnded).toBe(false);
});

it.each(['its deadline', 'a stop'])(
  'tells a client why it is closed at %s, and never executes its write',
  async (cause) => {
    const { harness, access, pass, connect, elect } = openPort();
    const socket = connect('INCR n\r\n');
    if (cause === 'a stop') access.close();
    else await pass(DEFAULT_START_TIMEOUT_MS);
    await elect([]);
    expect(socket.received).toMatch(/^-LOADING [^\n]*\n$/);
    expect(socket.isEnded).toBe(true);
    expect(harness.gateway.totals.commands).toBe(0);
  },
);

it('holds no more clients than the gateway admits, and does not count probes that have left', async () => {
  const { pass, connect, elect } = openPort();
  const probe = connect('');
  probe.stream.push(null);
  probe.stream.read(0);
  await pass(0);
  expect(probe.stream.destroyed).toBe(true);
  const sockets = [1, 2, 3].map(() => connect('ECHO hi\r\n'));
  await elect([]);
  expect(sockets.map(({ received }) => received.split(/\s/)[0])).toEqual(['$2', '$2', '-LOADING']);
});
