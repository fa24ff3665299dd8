/** The options with which `omnikv import` connects to a Redis. */

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';

import { expect, it, onTestFinished } from 'vitest';

import { RedisImport } from '../../src/cli/operations/import-redis.js';

it("an empty CA file is rejected instead of falling back to the system's authorities", async () => {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const opening = RedisImport.open(`rediss://127.0.0.1:${(server.address() as AddressInfo).port}`, {
    passwordFile: undefined,
    authorityFile: '/dev/null',
    prefix: '',
    signal: new AbortController().signal,
    note: () => undefined,
  });
  await expect(opening).rejects.toThrow('the file of --redis-ca holds no certificate');
});
