/** The flow of Socket.IO's Redis adapter: two servers, each with a gateway of its own. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { createAdapter } from '@socket.io/redis-adapter';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { expect } from 'vitest';

import { until, untilListening } from '../support/until.ts';
import { OMNIKV, startService } from './programs.js';

/** The default of 5 s would make the test depend on the machine's speed. */
const REQUESTS_TIMEOUT_MS = 60_000;

/** Starts a server with one connected browser, and records the news that the browser gets. */
async function startSite(clients, url) {
  const [publisher, subscriber] = [
    await clients.nodeRedis({ url }),
    await clients.nodeRedis({ url }),
  ];
  const adapter = createAdapter(publisher, subscriber, { requestsTimeout: REQUESTS_TIMEOUT_MS });
  const http = createServer().listen(0, '127.0.0.1');
  const server = new Server(http, { adapter });
  clients.onClose(() => server.close());
  await once(http, 'listening');
  // The adapter does not wait for its subscriptions, but this reply follows theirs.
  await subscriber.ping();

  const browser = io(`http://127.0.0.1:${http.address().port}`, { transports: ['websocket'] });
  clients.onClose(() => browser.close());
  const news = [];
  browser.on('news', (item) => news.push(item));
  await once(browser, 'connect');
  return { server, browser, news };
}

export async function socketIo(clients) {
  const socket = join(clients.dir, 'run/second.sock');
  startService(clients, [...OMNIKV, 'redis', '--dir', clients.dir, '--socket', socket]);
  await untilListening(socket);
  const sites = [
    await startSite(clients, clients.url),
    await startSite(clients, `unix://${socket}`),
  ];

  return async (key) => {
    for (const [near, far] of [sites, sites.toReversed()]) {
      const items = Array.from({ length: 10 }, (_, index) => `${key}:${index}`);
      for (const item of items) near.server.to(far.browser.id).emit('news', item);
      await until(() => far.news.includes(items.at(-1)), 'the news from the other server');
      expect(far.news.splice(0)).toEqual(items);
      // The adapter asks PUBSUB NUMSUB how many servers must answer.
      const ids = (await near.server.fetchSockets()).map(({ id }) => id);
      expect(ids.sort()).toEqual([near.browser.id, far.browser.id].sort());
    }
  };
}
