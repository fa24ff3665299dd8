/** `get --db`, `scan --db`, `usage`, `queues` and the dashboard show Redis keys of every type from a real node. */

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { findChromium, openBrowser, withoutBrowser } from '../../../bench/browser.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { MARKUP } from '../../support/made-up-keys.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const cluster = new TempCluster();
const BINARY = Buffer.from([0xff, 0, 1]);
const ODD_QUEUE = 'x/y %s#é&[1]';
let redis: Redis;

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
  redis = new Redis({ path: join(cluster.directory, 'run/redis.sock') });
  // The length of this list does not fit 16 bits.
  for (const from of [0, 50_000])
    await redis.rpush('backlog', ...Array.from({ length: 50_000 }, (_, at) => from + at));
  await redis.set('café', MARKUP);
  await redis.select(3);
  await redis.hset('app:hash', 'data', '{"id":12345678901234567890}', MARKUP, '\u001b[2J');
  await redis.expire('app:hash', 36_000);
  await redis.sadd('app:set', BINARY);
  await redis.zadd('app:zset', 2, 'a', 1.5, 'b');
  await redis.xadd('app:stream', '1-1', 'event', 'added');
  await redis.set('app:string', 'hello');
  await redis.set(BINARY, BINARY);
});
afterAll(async () => {
  redis.disconnect();
  await cluster.dispose();
});

const linesOf = async (...args: string[]) => (await cluster.ok(...args)).trimEnd().split('\n');

it('get --db prints a key of each type, with control characters escaped', async () => {
  const get = (type: string) => linesOf('get', `app:${type}`, '--db', '3');
  expect(await get('string')).toEqual(['hello']);
  expect(await get('set')).toEqual(['base64:/wAB']);
  expect(await get('zset')).toEqual(['"b"\t1.5', '"a"\t2']);
  expect(await get('stream')).toEqual(['1-1\t"event"\t"added"']);
  expect((await get('hash'))[1]).toBe(`${JSON.stringify(MARKUP)}\t"\\u001b[2J"`);
  expect(await cluster.json('get', 'app:zset', '--db', '3')).toMatchObject({
    type: 'zset',
    ttlMs: null,
    elements: [
      ['b', '1.5'],
      ['a', '2'],
    ],
  });
});

it('get --db reports a missing key as get does, and rejects what it cannot do', async () => {
  const statusOf = async (...args: string[]) =>
    (await cluster.run(['get', 'none', ...args])).status;
  expect(await statusOf('--db', '3')).toBe(await statusOf());
  expect(await statusOf('--db', '3', '--default', 'x')).toBe(0);
  expect(await linesOf('get', 'k'.repeat(2_000), '--db', '3', '--default', 'x')).toEqual(['x']);
  expect(await statusOf('--db', '16')).toBe(64);
  expect(await statusOf('--db', '3', '--consistency', 'local')).toBe(64);
});

it('get on a collection advises only the command that reads it', async () => {
  const { status, stderr } = await cluster.run(['get', 'backlog']);
  expect(status).toBe(64);
  expect(stderr).toMatch(/holds a Redis list\n +try: omnikv .*get backlog --db 0\n$/);
});

it('scan lists collections and other databases only with --db', async () => {
  expect(await linesOf('scan', '--keys', '--native-only')).toEqual(['café']);
  expect(await linesOf('scan', '--keys', '--db', '0')).toEqual(['backlog', 'café']);
  expect(await linesOf('scan', 'app:str', '--db', '3')).toEqual([
    'app:stream\tstream of 1 element',
    'app:string\t"hello"',
  ]);
  expect(await linesOf('scan', '--db', '3', '--limit', '2')).toHaveLength(2);
});

it('usage sums by database and prefix, and names the largest key', async () => {
  expect(await cluster.json('usage', '--top', '1')).toMatchObject({
    keyCount: 8,
    prefixes: [
      { db: 0, keyCount: 2 },
      { db: 3, keyCount: 6 },
      { db: 3, prefix: 'app:', keyCount: 5 },
    ],
    largest: [{ key: 'backlog', type: 'list', length: 100_000 }],
  });
  expect(await linesOf('usage', 'app:', '--db', '0')).toEqual(['0 keys, 0 B']);
});

it('queues lists the lists, but no other sorted set or stream', async () => {
  expect(await linesOf('queues')).toEqual([
    'QUEUE    DB  KIND          WAITING  OVERDUE  RUNNING  FAILED  OLDEST  TREND  PARTS',
    'backlog  0   unrecognised  100000   -        -        -       -       -      list 100000',
  ]);
  expect(await cluster.json('queues', '--db', '3')).toMatchObject({ queues: [], queueCount: 0 });
});

describe.skipIf(findChromium() === undefined)(`the data in a browser${withoutBrowser()}`, () => {
  let dashboard: ChildProcess;
  let browser: Browser;
  let page: Page;
  let address: string;
  const complaints: string[] = [];
  const press = (name: string | RegExp, within = 'body') =>
    page.locator(within).getByRole('button', { name, exact: true }).click();
  const follow = (name: string | RegExp) => page.getByRole('link', { name, exact: true }).click();
  const textOf = (selector: string) =>
    expect.poll(() => page.locator(selector).first().textContent(), { timeout: 30_000 });

  beforeAll(async () => {
    dashboard = spawn(process.execPath, [RUN_JS, 'dashboard', '--no-open'], {
      cwd: cluster.directory,
      env: cliEnvironment(),
    });
    [address] = (await once(createInterface(dashboard.stdout!), 'line')) as [string];
    browser = await openBrowser();
    page = await (await browser.newContext()).newPage();
    page.on('pageerror', ({ message }) => complaints.push(message));
    await page.goto(address);
  });
  afterAll(async () => {
    dashboard.kill('SIGKILL');
    await browser.close();
  });

  it('begins with the overview, which has the trends and the slow log, and no fault controls', async () => {
    await textOf('.queues li').toContain('100,000');
    await textOf('[aria-label="Memory"]').toMatch(/MiB of [\d.]+ [MG]iB \(\d+%\)/);
    await textOf('[aria-label="Commands per second"] b').toMatch(/^\d/);
    await redis.config('SET', 'slowlog-log-slower-than', '0');
    await redis.zadd('app:zset', 3, MARKUP);
    await textOf('.slow-log').toContain(MARKUP);
    await redis.eval('return 1', 2, 'first', 'second', 'argument');
    await expect
      .poll(() => page.locator('.slow-log summary').allTextContents(), { timeout: 30_000 })
      .toContain('script on first second ');
    expect(await page.locator('img, button.danger').count()).toBe(0);
  });

  it('shows a new queue with its trend, and links to its keys', async () => {
    const [wait, failed] = ['wait', 'failed'].map((state) => `${ODD_QUEUE}:${state}`);
    // A sample between two of these writes would make the trend begin at no jobs.
    await redis
      .multi()
      .hset(`${ODD_QUEUE}:meta`, 'opts.maxLenEvents', 10_000)
      .rpush(wait!, 'a', 'b')
      .zadd(failed!, 1, 'c')
      .exec();
    await textOf('.queues li').toContain(`${ODD_QUEUE} BullMQ, database 32 waiting`);
    await redis.rpush(wait!, 'd', 'e');
    await textOf('.queues li .parts').toBe('wait 4 ▲ 2failed 1');
    await redis
      .multi()
      .hset(`${ODD_QUEUE}:c`, 'failedReason', `[\n  ${MARKUP}\n]`)
      .zadd(failed!, 9e12, 'c')
      .exec();
    await textOf('.queues .failure-reason').toContain(`[ ${MARKUP} ]`);
    await redis.del(`${ODD_QUEUE}:c`);
    await follow('failed 1');
    await textOf('.pane h2').toContain(failed);
    await textOf('.keys tbody th').toBe(failed);
    await page.goBack();
    await textOf('.queues').toContain(ODD_QUEUE);
    await page.goForward();
    await textOf('.pane h2').toContain(failed);
  });

  it("a job's id opens the job, with its times and the lines of its stack trace", async () => {
    const stacktrace = JSON.stringify(['Error: broken\n    at run (a.js:1)']);
    const timestamp = new Date(2030, 0, 2, 3, 4, 5).getTime();
    await redis.hset(`${ODD_QUEUE}:c`, { name: 'a', opts: '{}', delay: 0, timestamp, stacktrace });
    await page.locator('.pane').getByRole('link', { name: 'c', exact: true }).click();
    await textOf('.pane ol').toContain('2030-01-02 03:04:05');
    await textOf('.pane ol').toContain('broken\n      at run');
    await page.goBack();
    await textOf('.pane h2').toContain(`${ODD_QUEUE}:failed`);
  });

  it('a link has no token, and opens in a new tab, or elsewhere after the printed address', async () => {
    const link = page.url();
    expect(link).not.toContain(new URL(address).hash.slice(1));
    const tab = await page.context().newPage();
    await tab.goto(link);
    await tab.locator('.pane h2', { hasText: ODD_QUEUE }).waitFor();
    expect(await tab.evaluate(() => JSON.stringify(localStorage))).not.toContain(
      new URL(address).hash.slice(1),
    );
    await tab.close();
    const stranger = await browser.newPage();
    await stranger.goto(link);
    await stranger.locator('.sentence', { hasText: 'no valid access token' }).waitFor();
    await stranger.goto(address);
    await stranger.locator('.pane h2', { hasText: ODD_QUEUE }).waitFor();
    expect(stranger.url()).toBe(link);
    await stranger.close();
  });

  it('a pattern selects native and Redis keys, and Back skips the typing', async () => {
    await follow('Overview');
    await follow('Keys');
    const filter = page.getByLabel('Filter by prefix or pattern');
    await filter.pressSequentially('*a[fi]*');
    await expect
      .poll(() => page.locator('.keys .opener').allTextContents(), { timeout: 30_000 })
      .toEqual(['café', `${ODD_QUEUE}:failed`, `${ODD_QUEUE}:wait`]);
    await page.goBack();
    await textOf('.queues').toContain('backlog');
  });

  it('opens a long list page by page', async () => {
    await follow('list 100,000');
    await textOf('.pane .facts').toContain('100,000 elements');
    await press('Next', '.pane');
    await textOf('.pane li pre').toBe('100');
    expect(await page.locator('.pane li').count()).toBe(100);
    await press('Last', '.pane');
    await textOf('.pane li pre').toBe('99900');
    await follow('Overview');
    await follow('Keys');
  });

  it.each([
    ['café', MARKUP],
    ['0xff0001 3 B', '0xff0001'],
    ['app:zset', '1.5b2a'],
    ['app:set', '0xff0001'],
    ['app:stream', '1-1eventadded'],
    ['app:hash', `data{\n  "id": 12345678901234567890\n}${MARKUP}\\u001b[2J`],
  ])('opens %s, and shows its content as text', async (key, content) => {
    await follow(key);
    await textOf('.pane h2').toContain(key);
    await textOf('.pane ol').toContain(content);
    await textOf('.pane .facts').toContain(key === 'app:hash' ? 'expires in' : 'no TTL');
    expect([await page.locator('img').count(), complaints]).toEqual([0, []]);
  });

  it('lists the keys of a prefix in the tree, and says that an opened key has gone', async () => {
    await press(/app: 5 /, '.tree');
    await textOf('.keys tbody th').toBe('app:hash');
    await redis.del('app:hash');
    await textOf('.pane').toContain('does not exist');
  });

  it('opens a key whose name is empty', async () => {
    await redis.set('', 'nameless');
    await follow('Overview');
    await follow('Keys');
    await follow('(empty name)');
    await textOf('.pane ol').toContain('nameless');
  });

  it('names the fault of a link to a database that does not exist', async () => {
    await page.evaluate("location.hash = '#/keys?db=99&key=a'");
    await textOf('.pane .problem').toMatch(/from 0 to 15; correct the address or the filter\.$/);
  });
});
