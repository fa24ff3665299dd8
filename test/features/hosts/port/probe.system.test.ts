/** A rescue must not take a live node for a silent one or wait long for a dead one. */

import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../../bench/ports.ts';
import { tcpEndpoint } from '../../../../src/core/base/endpoint.ts';
import { nodeScheduler } from '../../../../src/core/base/platform/node/node-scheduler.ts';
import { probeAddress } from '../../../../src/features/hosts/port/probe.ts';
import { HostResolver, type Lookup } from '../../../../src/features/hosts/tls/host-resolver.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { testKeys, TlsWorld } from '../tls/tls-fixtures.ts';

/** Probes a live node by its name. No packet arrives while `pass` moves the virtual time. */
async function probeWhile(lookupMs: number, pass: (scheduler: ManualScheduler) => void) {
  const world = new TlsWorld();
  onTestFinished(() => world.close());
  const { endpoint } = await world.node(1, (await testKeys()).node1);
  const scheduler = new ManualScheduler();
  const lookup: Lookup = (_, done) => void scheduler.after(lookupMs, () => done([endpoint.host]));
  const resolver = new HostResolver({ lookup, clock: scheduler, scheduler });
  const result = probeAddress({ ...endpoint, host: 'db1.invalid' }, scheduler, 2_000, resolver);
  pass(scheduler);
  return await result;
}

function run(scheduler: ManualScheduler, durationMs: number): void {
  for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
    scheduler.advance(50);
    scheduler.runDeferred();
  }
}

it.each([
  [
    'finds a node although its lookup takes longer than a connection may',
    9_000,
    10_500,
    'certificate',
  ],
  ['gives up on a name server that does not answer', 11_000, 11_000, 'nothing'],
  ['gives up in time on a host that drops every attempt to connect', 0, 2_100, 'nothing'],
])('%s', async (_, lookupMs, durationMs, result) => {
  expect(await probeWhile(lookupMs, (scheduler) => run(scheduler, durationMs))).toBe(result);
});

it('finds a node although the probing process was suspended beyond its timeout', async () => {
  const result = await probeWhile(0, (scheduler) => {
    run(scheduler, 100);
    scheduler.sleep(60_000);
    run(scheduler, 100);
  });
  expect(result).toBe('certificate');
});

it('repeats a dropped handshake a bounded number of times, and tells a refusal apart', async () => {
  let count = 0;
  const [port = 0] = await freePorts(1);
  const server = createServer((socket) => {
    count += 1;
    socket.once('data', () => socket.destroy());
  }).listen(port, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = tcpEndpoint('127.0.0.1', port);
  const result = await probeAddress(endpoint, nodeScheduler, 60_000);
  await once(server.close(), 'close');
  expect([result, count]).toEqual(['accepted', 3]);
  expect(await probeAddress(endpoint, nodeScheduler, 60_000)).toBe('refused');
});
