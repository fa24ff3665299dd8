/** Applications that depend on key-space notifications or client tracking, and bursts of events. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa, execaSync } from 'execa';
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { startCluster, type TestCluster } from '../../src/lab/testing/index.ts';
import { until } from '../support/until.ts';

const SETTING = 'notify-keyspace-events';

let cluster: TestCluster;
let url: string;
let redis: Redis;

beforeAll(async () => {
  const started = await startCluster({ redis: true });
  [cluster, url] = [started, started.redisUrl];
  redis = new Redis(url);
});
afterEach(async () => {
  await cluster.recover();
  await redis.config('SET', SETTING, '');
  await redis.flushall();
});
afterAll(async () => {
  redis.disconnect();
  await cluster.close();
});

const lacks = (program: string, argument: string): boolean =>
  execaSync(program, [argument], { reject: false }).failed;

const inFolder = (name: string) => execa({ cwd: join(import.meta.dirname, name) });

/** A program that runs until the test ends. */
class Program {
  readonly lines: string[] = [];
  readonly #input: NodeJS.WritableStream;
  #errors = '';

  constructor(file: string, args: readonly string[] = []) {
    const child = execa(file, args, { env: { REDIS_URL: url }, reject: false, buffer: false });
    this.#input = child.stdin;
    createInterface(child.stdout).on('line', (line) => this.lines.push(line));
    child.stderr.on('data', (chunk: Buffer) => (this.#errors += chunk.toString()));
    onTestFinished(async () => {
      child.kill();
      await child;
    });
  }

  readonly describe = (): string => `the program: ${this.lines.join('\n')}\n${this.#errors}`;

  /** Sends a line, and returns the next line of the output. */
  ask(line: string): Promise<string> {
    const count = this.lines.length;
    this.#input.write(`${line}\n`);
    return until(() => this.lines[count], this.describe);
  }
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('after the death of the leader', () => {
  it('Traefik picks up a new route', async ({ skip }) => {
    skip(lacks('traefik', 'version'), 'Traefik is not installed');
    const [shop, placeholder] = [
      createServer((_, response) => response.end('shop')),
      createServer(),
    ];
    onTestFinished(() => shop.close().closeAllConnections());
    const [backend, entry] = [await listen(shop), await listen(placeholder)];
    await once(placeholder.close(), 'close');
    const addRoute = (name: string) =>
      redis.mset({
        [`traefik/http/routers/${name}/rule`]: `Path(\`/${name}\`)`,
        [`traefik/http/routers/${name}/service`]: 'shop',
      });
    await redis.set('traefik/http/services/shop/loadbalancer/servers/0/url', `http://${backend}`);
    await addRoute('old');
    const { host, password } = new URL(url);
    const traefik = new Program('traefik', [
      '--global.checknewversion=false',
      '--global.sendanonymoususage=false',
      `--entrypoints.web.address=${entry}`,
      `--providers.redis.endpoints=${host}`,
      `--providers.redis.password=${password}`,
    ]);
    const bodyOf = (name: string) =>
      fetch(`http://${entry}/${name}`).then((response) => response.text(), String);
    await until(async () => (await bodyOf('old')) === 'shop', traefik.describe);
    await until(async () => ((await redis.pubsub('NUMPAT')) as unknown) === 1, traefik.describe);
    expect(await bodyOf('new')).toContain('404');

    await cluster.crash('leader');
    await addRoute('new');
    await until(async () => (await bodyOf('new')) === 'shop', traefik.describe);
  });

  it("Spring Session's indexed repository gets its expiry events", async ({ skip }) => {
    skip(lacks('mvn', '--version'), 'Maven is not installed');
    const file = join(cluster.dir, 'class-path');
    await inFolder(
      'spring-session',
    )`mvn -q -B validate dependency:build-classpath -Dmdep.outputFile=${file}`;
    const source = join(import.meta.dirname, 'spring-session/SessionExpiry.java');
    const spring = new Program('java', ['-cp', readFileSync(file, 'utf8'), source]);
    expect(await spring.ask('ada 4')).toBe('created ada');

    await cluster.crash('leader');
    await spring.ask('bob 1');
    const expiries = () => spring.lines.filter((line) => line.startsWith('expired')).sort();
    await until(() => expiries().length >= 2, spring.describe);
    expect(expiries()).toEqual(['expired ada', 'expired bob']);
  });

  it('rueidis caches with its defaults, and sees a new value', async ({ skip }) => {
    skip(lacks('go', 'version'), 'Go is not installed');
    const file = join(cluster.dir, 'rueidis');
    await inFolder('rueidis')`go build -buildvcs=false -o ${file} .`;
    const rueidis = new Program(file);
    for (const value of ['first', 'second', 'third']) {
      if (value === 'third') await cluster.crash('leader');
      await redis.set('price', value);
      await until(async () => (await rueidis.ask('price')) === `${value} true`, rueidis.describe);
    }
  });
});

describe('a subscriber gets every event once', () => {
  /** Returns the keys of the events so far, which are numbers. */
  async function follow(flags: string, event: string): Promise<number[]> {
    const subscriber = new Redis(url, { retryStrategy: () => null });
    onTestFinished(() => subscriber.disconnect());
    const keys: number[] = [];
    subscriber.on('message', (_channel: string, key: string) => keys.push(Number(key)));
    await redis.config('SET', SETTING, flags);
    await subscriber.subscribe(`__keyevent@0__:${event}`);
    return keys;
  }

  /** Only a stall fails, so the rate of the events does not matter. */
  async function untilCount(keys: readonly number[], count: number): Promise<void> {
    while (keys.length < count) {
      const seenCount = keys.length;
      await until(() => keys.length > seenCount, `${count} events, not ${seenCount}`);
    }
  }

  it('when a script makes 500,000 changes', async () => {
    const keys = await follow('KEA', 'set');
    await redis.eval("for n = 0, 499999 do redis.call('set', n, 'v') end", 0);
    await untilCount(keys, 500_000);
    expect(keys.findIndex((key, at) => key !== at)).toBe(-1);
  });

  it('when a million keys expire at once', async () => {
    const keys = await follow('KEx', 'expired');
    const fill = "for n = ARGV[1], ARGV[1] + 49999 do redis.call('set', n, 'v') end";
    for (let first = 0; first < 1_000_000; first += 50_000) await redis.eval(fill, 0, first);
    await redis.eval("for n = 0, 999999 do redis.call('pexpire', n, 1000) end", 0);
    await untilCount(keys, 1_000_000);
    expect([keys.length, new Set(keys).size]).toEqual([1_000_000, 1_000_000]);
  });
});
