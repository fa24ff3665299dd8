/** No other test, and no outgoing connection, takes a port that a test has reserved. */

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts, PORTS_PER_BLOCK, reserveBlock } from '../../bench/ports.ts';

const FIRST_EPHEMERAL_PORT = 32_768;

async function listen(port: number): Promise<number> {
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

it('leaves room for further nodes after each port, below the ephemeral ports', async () => {
  const ports = await freePorts(3);
  expect(ports).toHaveLength(3);
  for (const first of ports)
    for (let offset = 0; offset < PORTS_PER_BLOCK; offset++)
      expect(await listen(first + offset)).toBeLessThan(FIRST_EPHEMERAL_PORT);
});

it('keeps a port reserved while nothing listens on it', async () => {
  const [port] = await freePorts(1);
  expect(await reserveBlock(port!)).toBe(false);
});

it('passes over a port if another program listens on the next one', async () => {
  expect(await reserveBlock((await listen(0)) - 1)).toBe(false);
});
