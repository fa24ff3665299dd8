/** A rescue must not take a live node for a silent one because one handshake was dropped. */

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';

import { tcpEndpoint } from '../../../src/core/base/endpoint.js';
import { nodeScheduler } from '../../../src/core/io/platform/node/node-scheduler.js';
import { probeAddress } from '../../../src/core/io/transport/port/probe.js';

it('repeats a dropped handshake a bounded number of times, and tells a refusal apart', async () => {
  let count = 0;
  const server = createServer((socket) => {
    count += 1;
    socket.once('data', () => socket.destroy());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = tcpEndpoint('127.0.0.1', (server.address() as AddressInfo).port);
  const result = await probeAddress(endpoint, nodeScheduler, 60_000);
  await once(server.close(), 'close');
  expect([result, count]).toEqual(['nothing', 3]);
  expect(await probeAddress(endpoint, nodeScheduler, 60_000)).toBe('refused');
});
