/** Loads that use a new name or connection in each step, and leave the live data as it was. */

import { randomUUID as newName } from 'node:crypto';
import { Redis } from 'ioredis';

import { connect } from '../../../dist/esm/client.js';

const DEADLINE_MS = 60_000;
const PADDING = 'x'.repeat(50_000);

export class Clients {
  #directory;
  /** The connections that last, by purpose and lane. */
  #lasting = new Map();
  /** The loads share this signal, so a listener that stays on it is a leak. */
  signal = new AbortController().signal;

  static async open(directory) {
    const clients = new Clients();
    clients.#directory = directory;
    clients.kv = await clients.openHandle();
    clients.redis = clients.lane('shared', 0);
    return clients;
  }

  openHandle() {
    return connect({ dir: this.#directory, deadlineMs: DEADLINE_MS });
  }

  openRedis() {
    const path = `${this.#directory}/run/redis.sock`;
    return new Redis({ path, retryStrategy: null, enableReadyCheck: false });
  }

  lane(purpose, lane) {
    const key = `${purpose} ${lane}`;
    if (!this.#lasting.has(key)) this.#lasting.set(key, this.openRedis());
    return this.#lasting.get(key);
  }

  async close() {
    for (const redis of this.#lasting.values()) redis.disconnect();
    await this.kv.close();
  }
}

const choose = (step, choices) => choices[step % choices.length];
const ignore = () => undefined;

/** Each load takes the clients, the number of its step, and the lane that runs the step. */
export const LOADS = {
  async connections(clients) {
    const [redis, key] = [clients.openRedis(), newName()];
    await Promise.all([redis.client('SETNAME', key), redis.set(key, 1, 'EX', 900), redis.del(key)]);
    await redis.quit();
  },

  /** A client vanishes while the gateway holds something for it. */
  async dropped(clients, step) {
    const [redis, key] = [clients.openRedis(), newName()];
    await redis.ping();
    await choose(step, [
      () => void redis.blpop(key, 0).catch(ignore),
      () => void redis.xread('BLOCK', 0, 'STREAMS', key, '$').catch(ignore),
      () => redis.subscribe(key),
      () => redis.psubscribe(`${key}*`),
      () => redis.watch(key),
      () => redis.client('TRACKING', 'ON', 'BCAST', 'PREFIX', key),
    ])();
    await clients.redis.get(key);
    redis.disconnect();
  },

  async keys({ redis }, step) {
    const key = newName();
    const [command, ...args] = choose(step, [
      ['set', key],
      ['hset', key, 1],
      ['zadd', 1, key],
      ['xadd', '*', 'field', 1],
      ['rpush', key],
      ['sadd', key],
    ]);
    await redis.call(command, key, ...args);
    await (step % 5 === 0 ? redis.del(key) : redis.pexpire(key, 20));
  },

  async fields({ redis }) {
    const field = newName();
    await redis.hset('hash', 'stays', 1, field, 1);
    await redis.call('hpexpire', 'hash', 20, 'FIELDS', 1, field);
  },

  async channels(clients, _, lane) {
    const [subscriber, channel] = [clients.lane('subscriber', lane), newName()];
    await subscriber.subscribe(channel);
    await clients.redis.publish(channel, 1);
    await subscriber.unsubscribe(channel);
  },

  async pops(clients, step, lane) {
    const [worker, key] = [clients.lane('worker', lane), newName()];
    if (step % 2 === 0) await worker.brpop('idle', key, 0.01);
    else await Promise.all([worker.blpop(key, 'idle', 300), clients.redis.rpush(key, 1)]);
  },

  async transactions(clients, _, lane) {
    const [redis, key] = [clients.lane('worker', lane), newName()];
    await redis.watch(key);
    await redis.multi().set(key, 1).del(key).exec();
  },

  async scripts({ redis }) {
    await redis.eval(`return '${newName()}'`, 0);
  },

  async mistakes({ redis }, step) {
    const name = newName();
    const words = choose(step, [[name], ['client', name], ['evalsha', name.padEnd(40, '0'), 0]]);
    await redis.call(...words).catch(ignore);
  },

  /** A small value that lasts must not keep the large buffer in which it arrived. */
  async padded({ redis }, step) {
    if (step % 20 === 0)
      await redis.pipeline().set(`small${newName()}`, 'value').echo(PADDING).exec();
  },

  async native({ kv, signal }, step) {
    const key = newName();
    await kv.put(key, key, { ttlMs: step % 2 === 0 ? 20 : 900_000, signal });
    if (step % 2 === 1) await kv.delete(key);
  },

  async watches({ kv, signal }) {
    const key = newName();
    const watch = kv.watch({ key, signal });
    await watch.ready;
    await Promise.all([watch.next(), kv.put(key, 'value', { ttlMs: 20 })]);
    await watch.return();
  },

  async locks({ kv, signal }) {
    const lock = await kv.lock(newName(), { ttlMs: DEADLINE_MS, signal });
    await lock.release();
  },
};
