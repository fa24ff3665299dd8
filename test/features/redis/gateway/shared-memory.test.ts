/** Transactions of all connections together stay within the gateway's memory. */

import { expect, it } from 'vitest';

import { DEFAULT_MEMORY_LIMITS } from '../../../../src/features/redis/gateway/model/memory-limits.ts';
import { GatewayHarness, type TestSocket } from './gateway-harness.ts';
import { encodeCommand } from './resp-streams.ts';

const KiB = 1024;
const VALUE = 'v'.repeat(200 * KiB);
const OPEN = encodeCommand('MULTI') + encodeCommand('SET', 'a', VALUE);
const KEYS = Array.from({ length: 400 }, (_, at) => String(at).padEnd(500, 'k'));
const ABANDONED = /-EXECABORT .*OMNIKV_OVERLOADED.*\r\n\+PONG\r\n$/;

function withLimits(limits: Partial<typeof DEFAULT_MEMORY_LIMITS>): GatewayHarness {
  return new GatewayHarness({ memoryLimits: { ...DEFAULT_MEMORY_LIMITS, ...limits } });
}

it('fails the oldest of too many open transactions, and keeps its connection', async () => {
  const harness = withLimits({ incompleteBytes: 200 * KiB });
  const [older, newer] = [harness.connect(), harness.connect()];
  for (const socket of [older, newer]) await harness.ask(socket, OPEN);
  expect(await harness.ask(older, 'SET b 1\nEXEC\nPING\n')).toMatch(ABANDONED);
  expect(await harness.ask(newer, 'EXEC\n')).toMatch(/^-NOREPLICAS/);
  expect(await harness.ask(older, 'MULTI\nEXEC\n')).toBe('+OK\r\n*0\r\n');
});

it('never runs a transaction whose watched keys were dropped', async () => {
  const harness = withLimits({ incompleteBytes: 200 * KiB });
  const [older, newer] = [harness.connect(), harness.connect()];
  await harness.ask(older, encodeCommand('WATCH', ...KEYS));
  await harness.ask(newer, OPEN);
  expect(await harness.ask(older, 'MULTI\nSET b 1\nEXEC\nPING\n')).toMatch(ABANDONED);
});

it('counts a transaction that waits for the cluster as unanswered', async () => {
  const harness = withLimits({ unansweredBudgetBytes: 100 * KiB });
  const socket = harness.connect();
  await harness.ask(socket, OPEN);
  harness.isClusterSilent = true;
  await harness.ask(socket, 'EXEC\n');
  expect(socket.stream.isPaused()).toBe(true);
  harness.isClusterSilent = false;
  await harness.settle();
  expect(socket.stream.isPaused()).toBe(false);
});

it('drops the queued write of a connection that is gone', async () => {
  const harness = withLimits({});
  harness.isClusterSilent = true;
  for (const key of ['a', 'b']) await harness.ask(harness.connect(), `INCR ${key}\n`);
  const gone = harness.connect();
  await harness.ask(gone, 'INCR c\n');
  gone.stream.destroy();
  await harness.settle();
  harness.isClusterSilent = false;
  await harness.settle();
  expect(harness.requests).toHaveLength(2);
});

const LARGE_ECHO = encodeCommand('ECHO', 'v'.repeat(1_024 * KiB));

/** Sends the same bytes on all sockets, in interleaved chunks as a network delivers them. */
async function sendTogether(harness: GatewayHarness, sockets: TestSocket[], bytes: string) {
  for (let at = 0; at < bytes.length; at += 32 * KiB) {
    for (const socket of sockets) socket.send(bytes.slice(at, at + 32 * KiB));
    await harness.settle();
  }
}

function isEchoed({ received }: TestSocket): boolean {
  return received.startsWith(`$${1_024 * KiB}\r\n`);
}

it('serves large commands in turn that would not fit its memory together', async () => {
  const harness = withLimits({ incompleteBytes: 3_000 * KiB });
  const sockets = Array.from({ length: 8 }, () => harness.connect());
  await sendTogether(harness, sockets, LARGE_ECHO);
  expect(sockets.map(isEchoed)).not.toContain(false);
});

it('lets a large command pass those whose clients have stopped sending', async () => {
  const harness = withLimits({ incompleteBytes: 4_800 * KiB });
  const [stalled, eager] = [[harness.connect(), harness.connect()], harness.connect()];
  await sendTogether(harness, stalled, LARGE_ECHO.slice(0, 850 * KiB));
  await sendTogether(harness, [eager], LARGE_ECHO);
  expect(eager.received).toBe('');
  harness.scheduler.advance(2_000);
  await harness.settle();
  expect(isEchoed(eager)).toBe(true);
  await sendTogether(harness, stalled, LARGE_ECHO.slice(850 * KiB));
  expect(stalled.map(isEchoed)).toEqual([true, true]);
});
