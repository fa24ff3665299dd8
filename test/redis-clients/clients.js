import { once } from 'node:events';
import Redis from 'ioredis';
import { createClient } from 'redis';
import { expect } from 'vitest';

/** The libraries' defaults of 5 or 10 s can pass on a busy machine while all flows start at once. */
const connectTimeout = 60_000;
export const PATIENT_NODE_REDIS = {
  socket: { connectTimeout },
  commandOptions: { timeout: 60_000 },
};

/** Opens the clients of a flow, closes them in the end, and collects their errors. */
export class Clients {
  errors = [];
  #closers = [];

  /** `dir` is the cluster directory. */
  constructor(url, dir) {
    // Without a URL, a client would connect to its default address.
    expect(url).toMatch(/^(?:redis|unix):\/\/./);
    this.url = url;
    this.dir = dir;
  }

  onClose(close) {
    this.#closers.unshift(close);
  }

  ioredis(Class = Redis, options = {}) {
    const client = new Class(this.url, { connectTimeout, ...options });
    client.on('error', (error) => this.errors.push(error));
    client.on('reconnecting', () => this.errors.push(new Error('ioredis lost its connection')));
    this.onClose(() => client.quit());
    return client;
  }

  async nodeRedis(options = {}) {
    const client = createClient({ url: this.url, ...PATIENT_NODE_REDIS, ...options });
    client.on('error', (error) => this.errors.push(error));
    this.onClose(() => client.close());
    return await client.connect();
  }

  /** Serves an Express application, and returns a function that sends it a request. */
  async serve(app) {
    const server = app.listen(0, '127.0.0.1');
    // On a busy machine, the server could close an idle connection just as `fetch` reuses it.
    server.keepAliveTimeout = 0;
    await once(server, 'listening');
    this.onClose(() => server.close().closeAllConnections());
    return async (path, headers) => {
      const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers });
      return { status: response.status, headers: response.headers, body: await response.text() };
    };
  }

  async close() {
    for (const close of this.#closers) {
      try {
        await close();
      } catch (error) {
        this.errors.push(error);
      }
    }
  }
}
