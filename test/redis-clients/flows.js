/** What a program usually does with each library. run-flows.js says what a flow is. */

import KeyvRedis from '@keyv/redis';
import { RedisStore as SessionStore } from 'connect-redis';
import { Redlock as SesameRedlock } from '@sesamecare-oss/redlock';
import { execa } from 'execa';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import session from 'express-session';
import Redis from 'ioredis';
import Redis5 from 'ioredis5';
import Keyv from 'keyv';
import { RedisStore as RateLimitStore } from 'rate-limit-redis';
import { RedisStore as RateLimitStore4 } from 'rate-limit-redis4';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { WatchError } from 'redis';
import { Mutex } from 'redis-semaphore';
import Redlock4 from 'redlock';
import Redlock5 from 'redlock5';
import { expect } from 'vitest';

import { PATIENT_NODE_REDIS } from './clients.js';
import { HAS_REDIS_CLI, LACKS_VENV, PYTHON, startRounds, VENV_PYTHON } from './programs.js';
import { socketIo } from './socket-io.js';

/** No TTL may end during a round, however slow the machine is. */
const TTL_S = 600;
const TTL_MS = TTL_S * 1_000;
const BINARY = Buffer.from([0, 255, 13, 10, 128]);

const ioredis = (Class) => (clients) => {
  const redis = clients.ioredis(Class);
  return async (key) => {
    expect(await redis.set(key, BINARY, 'EX', TTL_S, 'NX')).toBe('OK');
    expect(await redis.getBuffer(key)).toEqual(BINARY);
    expect(await redis.ttl(key)).toBeGreaterThan(0);
    const counts = await Promise.all(Array.from({ length: 20 }, () => redis.incr(`${key}:n`)));
    expect(counts).toEqual(counts.map((_, index) => index + 1));
    await redis.watch(key);
    expect(await redis.multi().set(key, 'é').decrby(`${key}:n`, 25).exec()).toEqual([
      [null, 'OK'],
      [null, -5],
    ]);
    const results = await redis.pipeline().incr(key).mget(key, `${key}:none`).exec();
    expect(results).toMatchObject([
      [{ message: 'ERR value is not an integer or out of range' }],
      [null, ['é', null]],
    ]);
    const pages = await redis.scanStream({ match: `${key}:*` }).toArray();
    expect(pages.flat()).toEqual([`${key}:n`]);
    expect(await redis.del(key, `${key}:n`)).toBe(2);
  };
};

const nodeRedis = (options) => async (clients) => {
  const [redis, other] = [await clients.nodeRedis(options), await clients.nodeRedis(options)];
  return async (key) => {
    const expiration = { type: 'EX', value: TTL_S };
    expect(await redis.set(key, 'a', { expiration, condition: 'NX' })).toBe('OK');
    expect(await redis.set(key, 'b', { condition: 'NX' })).toBeNull();
    expect(await redis.multi().incrBy(`${key}:n`, 5).get(key).exec()).toEqual([5, 'a']);
    await redis.watch(key);
    await other.set(key, 'c');
    await expect(redis.multi().set(key, 'd').exec()).rejects.toThrow(WatchError);
    expect(await redis.mGet([key, `${key}:n`])).toEqual(['c', '5']);
    const found = [];
    for await (const keys of redis.scanIterator({ MATCH: `${key}:*` })) found.push(...keys);
    expect(found).toEqual([`${key}:n`]);
    expect(await redis.unlink([key, `${key}:n`])).toBe(2);
  };
};

function redisCli({ url }) {
  const cli = async (args, input = '') => {
    return (await execa('redis-cli', ['-u', url, '--no-auth-warning', ...args], { input })).stdout;
  };
  return async (key) => {
    expect(await cli(['-x', 'set', key], 'two words')).toBe('OK');
    expect(await cli(['-3', 'get', key])).toBe('two words');
    expect(await cli([], `multi\nincr ${key}:n\nexec\n`)).toBe('OK\nQUEUED\n1');
    expect(await cli(['--pipe'], `incr ${key}:n\r\n`.repeat(99))).toContain(
      'errors: 0, replies: 99',
    );
    expect(await cli(['--scan', '--pattern', `${key}:*`])).toBe(`${key}:n`);
    expect(await cli(['getdel', `${key}:n`])).toBe('100');
  };
}

const python = (program, file) => (clients) => startRounds(clients, [program, `python/${file}`]);

async function connectRedis(clients) {
  const store = new SessionStore({ client: await clients.nodeRedis() });
  const app = express();
  app.use(session({ store, secret: 'test', resave: false, saveUninitialized: false }));
  app.get('/visit', (request, response) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    response.json(request.session.visits);
  });
  app.get('/look', (request, response) => response.json(request.session.visits ?? 0));
  app.get('/logout', (request, response) => request.session.destroy(() => response.end()));
  const get = await clients.serve(app);
  return async () => {
    const cookie = (await get('/visit')).headers.get('set-cookie').split(';')[0];
    expect((await get('/visit', { cookie })).body).toBe('2');
    expect((await get('/look', { cookie })).body).toBe('2');
    expect(await store.all()).toMatchObject([{ visits: 2 }]);
    await get('/logout', { cookie });
    expect((await get('/look', { cookie })).body).toBe('0');
    expect(await store.length()).toBe(0);
  };
}

function keyv(clients) {
  const cache = new Keyv({
    store: new KeyvRedis({ url: clients.url, ...PATIENT_NODE_REDIS }),
    namespace: 'cache',
  });
  cache.on('error', (error) => clients.errors.push(error));
  clients.onClose(() => cache.disconnect());
  return async (key) => {
    await cache.set(key, { a: [1] }, TTL_MS);
    await cache.setMany([{ key: 'other', value: 2, ttl: TTL_MS }]);
    expect(await cache.getMany([key, 'other', 'none'])).toEqual([{ a: [1] }, 2, undefined]);
    expect(await cache.has(key)).toBe(true);
    expect(await cache.delete(key)).toBe(true);
    const entries = [];
    for await (const entry of cache.iterator()) entries.push(entry);
    expect(entries).toEqual([['other', 2]]);
    await cache.clear();
    expect(await cache.get('other')).toBeUndefined();
  };
}

const redlock = (Class, Client) => (clients) => {
  const [first, second] = [0, 1].map(() => new Class([clients.ioredis(Client)], { retryCount: 0 }));
  const release = (lock) => (lock.release ?? lock.unlock).call(lock);
  return async (key) => {
    const lock = await first.acquire([`${key}:a`, `${key}:b`], TTL_MS);
    await expect(second.acquire([`${key}:b`], TTL_MS)).rejects.toThrow(/attempts|quorum/);
    await release(await lock.extend(2 * TTL_MS));
    await release(await second.acquire([`${key}:b`], TTL_MS));
  };
};

function mutex(clients) {
  const redis = clients.ioredis();
  return async (key) => {
    const [first, second] = [0, 1].map(() => {
      return new Mutex(redis, key, { lockTimeout: TTL_MS, acquireAttemptsLimit: 1 });
    });
    await first.acquire();
    expect(await second.tryAcquire()).toBe(false);
    await first.release();
    await second.acquire();
    await second.release();
  };
}

async function rateLimitRedis(clients, Store = RateLimitStore) {
  const redis = await clients.nodeRedis();
  const limiter = rateLimit({
    windowMs: TTL_MS,
    limit: 3,
    keyGenerator: (request) => request.get('user'),
    store: new Store({ sendCommand: (...args) => redis.sendCommand(args) }),
  });
  const get = await clients.serve(express().use(limiter, (_request, response) => response.end()));
  return async (user) => {
    const responses = await Promise.all(Array.from({ length: 5 }, () => get('/', { user })));
    expect(responses.map(({ status }) => status).sort()).toEqual([200, 200, 200, 429, 429]);
    expect(await limiter.getKey(user)).toMatchObject({ totalHits: 5 });
    await limiter.resetKey(user);
    expect((await get('/', { user })).status).toBe(200);
  };
}

function rateLimiterFlexible(clients) {
  const limiter = new RateLimiterRedis({
    storeClient: clients.ioredis(),
    points: 3,
    duration: TTL_S,
  });
  return async (key) => {
    const results = await Promise.allSettled(Array.from({ length: 5 }, () => limiter.consume(key)));
    expect(results.map(({ value, reason }) => (value ?? reason).consumedPoints)).toEqual([
      1, 2, 3, 4, 5,
    ]);
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(3);
    await limiter.reward(key, 4);
    expect(await limiter.get(key)).toMatchObject({ consumedPoints: 1, remainingPoints: 2 });
    await limiter.block(key, TTL_S);
    await expect(limiter.consume(key)).rejects.toMatchObject({ remainingPoints: 0 });
    expect(await limiter.delete(key)).toBe(true);
  };
}

/** `knowsUnixUrls` says whether the client accepts `unix://`. */
export const FLOWS = [
  { name: 'ioredis 6', open: ioredis(Redis), knowsUnixUrls: true },
  { name: 'ioredis 5', open: ioredis(Redis5), knowsUnixUrls: true },
  { name: 'node-redis', open: nodeRedis({}), knowsUnixUrls: true },
  { name: 'node-redis with RESP2', open: nodeRedis({ RESP: 2 }), knowsUnixUrls: true },
  { name: 'redis-cli', open: redisCli, lacks: !HAS_REDIS_CLI && 'redis-tools' },
  {
    name: "the system's redis-py",
    open: python(PYTHON, 'redis_py.py'),
    knowsUnixUrls: true,
    lacks: !PYTHON && 'python3-redis',
  },
  {
    name: 'redis-py 7',
    open: python(VENV_PYTHON, 'redis_py.py'),
    knowsUnixUrls: true,
    lacks: LACKS_VENV,
  },
  { name: "redis-py's cache", open: python(VENV_PYTHON, 'redis_py_cache.py'), lacks: LACKS_VENV },
  { name: 'django-redis', open: python(VENV_PYTHON, 'django_cache.py'), lacks: LACKS_VENV },
  { name: 'Flask-Limiter', open: python(VENV_PYTHON, 'flask_limits.py'), lacks: LACKS_VENV },
  { name: 'the Socket.IO adapter', open: socketIo },
  { name: 'connect-redis', open: connectRedis },
  { name: '@keyv/redis', open: keyv },
  { name: 'redlock 4', open: redlock(Redlock4, Redis5) },
  { name: 'redlock 5', open: redlock(Redlock5, Redis) },
  { name: '@sesamecare-oss/redlock', open: redlock(SesameRedlock, Redis) },
  { name: 'redis-semaphore', open: mutex },
  { name: 'rate-limit-redis 4', open: (clients) => rateLimitRedis(clients, RateLimitStore4) },
  { name: 'rate-limit-redis 6', open: rateLimitRedis },
  { name: 'rate-limiter-flexible', open: rateLimiterFlexible },
];
