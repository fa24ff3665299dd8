/** The options with which `omnikv import` connects to a Redis. */

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';

import { expect, it, onTestFinished } from 'vitest';

import { openServerSource } from '../../../../src/features/transfer/cli/redis-server-source.ts';

it("an empty CA file is rejected instead of falling back to the system's authorities", async () => {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const opening = openServerSource(`rediss://127.0.0.1:${(server.address() as AddressInfo).port}`, {
    passwordFile: undefined,
    authorityFile: '/dev/null',
    signal: new AbortController().signal,
  });
  await expect(opening).rejects.toThrow('the file of --redis-ca holds no certificate');
});
