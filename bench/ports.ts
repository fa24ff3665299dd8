/** Reserves TCP ports for the servers of benchmarks and tests, which run side by side. */

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const HOST = '127.0.0.1';
/**
 * By default, no system picks a port of this range for an outgoing connection or for `listen(0)`.
 * A port therefore stays free while its server is down.
 */
const FIRST_PORT = 20_000;
const BLOCK_COUNT = 1_250;
/** Each further node of a directory listens on the next port. */
export const PORTS_PER_BLOCK = 8;
/** A long run gives its oldest blocks back. */
const MAX_HELD_BLOCKS = 100;

const held: Socket[] = [];
/** Processes begin far apart, so that a client of a finished test rarely meets a new server. */
let nextBlock = process.pid * 101;

/** Returns loopback ports that no other caller gets. The seven ports after each are reserved too. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let tried = 0; ports.length < count; tried++) {
    if (tried === BLOCK_COUNT) throw new Error(`too few TCP ports are free from ${FIRST_PORT} on`);
    const port = FIRST_PORT + (nextBlock++ % BLOCK_COUNT) * PORTS_PER_BLOCK;
    if (await reserveBlock(port)) ports.push(port);
  }
  return ports;
}

/** The lock is the UDP port of the same number, which the kernel releases when the process exits. */
export async function reserveBlock(first: number): Promise<boolean> {
  const lock = createSocket('udp4').unref();
  let isFree = await isBound(once(lock.bind(first, HOST), 'listening'));
  for (let port = first; isFree && port < first + PORTS_PER_BLOCK; port++) {
    const server = createServer((socket) => socket.destroy());
    isFree = await isBound(once(server.listen(port, HOST), 'listening'));
    if (isFree) await once(server.close(), 'close');
  }
  if (!isFree) lock.close();
  else if (held.push(lock) > MAX_HELD_BLOCKS) held.shift()!.close();
  return isFree;
}

async function isBound(listening: Promise<unknown>): Promise<boolean> {
  try {
    await listening;
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}
