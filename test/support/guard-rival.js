/**
 * Acquires the guard of a directory repeatedly, and occasionally dies while holding it.
 *
 * Usage: `node guard-rival.js DIRECTORY ADAPTER keep|fight`. The holder responds on an abstract
 * socket, which the kernel gives to only one process. A new holder that gets a response there has
 * found a second holder, and exits with status 3. Each acquisition prints a dot.
 */

import { statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { importSource } from './import-source.js';

const [, , directory = '', adapter = '', mode = ''] = process.argv;
const guard =
  adapter === 'named'
    ? new (
        await importSource('core/base/platform/portable/directory-guard.ts')
      ).NamedDirectoryGuard()
    : (await importSource('core/base/platform/linux/directory-guard.ts')).linuxDirectoryGuard;
const { dev, ino } = statSync(directory, { bigint: true });
const identity = `${dev}:${ino}`;
const referee = `\0omnikv-referee-${identity}`;
const DEATHS = 1 / 20;

async function fight() {
  for (;;) {
    const held = await guard.acquire(identity, directory).catch((error) => {
      if (error.code !== 'OMNIKV_DATA_IN_USE') throw error;
    });
    if (held === undefined) continue;
    const server = await beTheOne();
    await sleep(Math.random() * 4);
    process.stdout.write('.');
    if (Math.random() < DEATHS) process.kill(process.pid, 'SIGKILL');
    await new Promise((resolve) => server.close(resolve));
    await held.release();
  }
}

async function beTheOne() {
  for (;;) {
    const server = createServer((socket) => socket.on('error', () => undefined).end('here'));
    const isFree = await new Promise((resolve) => {
      server.once('error', () => resolve(false));
      server.listen({ path: referee, exclusive: true }, () => resolve(true));
    });
    if (isFree) return server;
    // The socket name of a process that was just killed lingers for a moment, but nothing responds.
    if (await answers()) process.exit(3);
  }
}

async function answers() {
  return await new Promise((resolve) => {
    const socket = connect(referee);
    socket.once('data', () => resolve(true));
    socket.once('close', () => resolve(false));
    socket.once('error', () => resolve(false));
  });
}

if (mode === 'fight') {
  await fight();
} else {
  await guard.acquire(identity, directory);
  process.stdout.write('held');
  setInterval(() => undefined, 1_000);
}
