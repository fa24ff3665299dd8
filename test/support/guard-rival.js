/**
 * Takes the guard of a directory again and again, and now and then dies while it holds it.
 *
 * `node guard-rival.js DIRECTORY ADAPTER keep|fight`. While it holds the guard it is the one that
 * answers at an abstract socket, which the kernel gives to one process alone: whoever gets an answer
 * there has met a second holder, and ends with status 3. Each taking is a dot on standard output.
 */

import { statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { linuxDirectoryGuard } from '../../build/src/core/platform/linux/directory-guard.js';
import { NamedDirectoryGuard } from '../../build/src/core/platform/portable/directory-guard.js';

const [, , directory = '', adapter = '', mode = ''] = process.argv;
const guard = adapter === 'named' ? new NamedDirectoryGuard() : linuxDirectoryGuard;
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
    // Of a process that was just killed the name is still there for a moment, but no answer.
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
