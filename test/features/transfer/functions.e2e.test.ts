/** Function libraries travel with the data, and no export or import drops one silently. */

import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { SocketExchange } from '../redis/engine/differential/exchange.ts';
import { libraryOf, NOT_FOUND } from '../redis/engine/function-scenarios.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { SourceRedis } from '../redis/key-readers/source-redis.ts';

const REPLACE = ['--replace', '--yes'];
const MISSING = NOT_FOUND.trim();
/** This library needs several log entries, and is not valid UTF-8. */
const LARGE = libraryOf('large', 'return 2', `--${'\xff'.repeat(1_200_000)}`);

const [cluster, restored] = [new TempCluster(), new TempCluster()];
const [redis, target] = [new SourceRedis(), new SourceRedis()];
const port = String((await freePorts(1))[0]);
let auth: string[];

async function ask(commands: string[][], to = cluster): Promise<unknown[]> {
  const socket = await SocketExchange.open(to.path('run/redis.sock'), 2);
  return await socket.exchange(commands).finally(() => socket.close());
}

const load = (name: string, result: number) => [
  'FUNCTION',
  'LOAD',
  'REPLACE',
  libraryOf(name, `return ${result}`),
];
const results = async (names: string, to = cluster) =>
  (await ask([auth, ...names.split(' ').map((name) => ['FCALL', name, '0'])], to)).slice(1);

beforeAll(async () => {
  await Promise.all([redis.start(), cluster.ok('init', '--nodes', '1', '--redis')]);
  await cluster.ok('start', '--redis', port);
  auth = [
    'AUTH',
    'app',
    await cluster.ok('access', 'password', 'app', '--role', 'writer', '--no-flush'),
  ];
  await redis.run([['SET', 'k', 'v'], load('shop', 1), ['FUNCTION', 'LOAD', LARGE]]);
  await ask([auth, load('own', 3)]);
});
afterAll(() => Promise.all([cluster, restored, redis, target].map((each) => each.dispose())));

it('imports the libraries of a Redis, and replaces one only where it replaces keys', async () => {
  await ask([load('shop', 0)]);
  for (const flags of [
    [],
    ['--dry-run'],
    ['--keep-existing'],
    ['--prefix', 'p'],
    ['--db', '0', ...REPLACE],
  ]) {
    expect((await cluster.run(['import', redis.url, ...flags])).stderr).toContain('shop');
    expect(await results('shop')).toEqual([':0']);
  }
  const { file } = await cluster.json('import', redis.url, '--merge');
  expect(readFileSync(file as string, 'utf8')).toContain('"key":"shop","type":"library"');
  expect(await results('shop large')).toEqual([':1', ':2']);
});

it('replaces libraries together with the keys, and the saved file brings them back', async () => {
  writeFileSync(cluster.path('dump.rdb'), await redis.save());
  await ask([load('shop', 5), load('extra', 6)]);
  await cluster.ok('quota', '1KiB');
  const { stderr } = await cluster.run(['import', 'dump.rdb', ...REPLACE, '--save', 'old.omnikv']);
  expect(stderr).toContain('to remove: the function library extra');
  expect(await results('shop extra own'), stderr).toEqual([':1', MISSING, ':3']);
  await cluster.ok('import', 'old.omnikv', ...REPLACE);
  expect(await results('shop extra large own')).toEqual([':5', ':6', ':2', ':3']);
  await cluster.ok('quota', '1GiB');
});

it('gives Redis the shared libraries, in a file or a payload, and names the private ones', async () => {
  const words = ['export', '--output', 'out.rdb'];
  expect((await cluster.run(words)).status).toBe(64);
  const { stderr } = await cluster.run([...words, '--skip-unsupported']);
  expect(stderr).toContain('left out the function library own (private to app)');
  await target.start('redis-server', readFileSync(cluster.path('out.rdb')));
  expect(await target.ask('FCALL', 'large', '0')).toBe(':2');
  expect(await target.ask('FCALL', 'own', '0')).toBe(MISSING);
  const restore = (payload: unknown) => ['FUNCTION', 'RESTORE', String(payload).slice(1), 'FLUSH'];
  await target.run([restore(await ask([['FUNCTION', 'DUMP']]))]);
  expect(await ask([restore(await target.ask('FUNCTION', 'DUMP'))])).toEqual(['+OK']);
});

it('keeps every library with its owner in JSON Lines and in a backup', async () => {
  await cluster.ok('export', '--output', 'all.jsonl');
  await cluster.ok('backup', 'all.omnikv');
  for (const file of ['all.jsonl', 'all.omnikv']) {
    await ask([['FUNCTION', 'FLUSH'], auth, ['FUNCTION', 'FLUSH']]);
    await cluster.ok('import', file);
    expect(await results('large own')).toEqual([':2', ':3']);
    expect(await ask([['FCALL', 'own', '0']])).toEqual([MISSING]);
  }
  await restored.ok(
    'restore',
    cluster.path('all.omnikv'),
    '--nodes',
    '1',
    '--keep-users',
    '--redis',
  );
  await restored.ok('start');
  expect(await results('large own', restored)).toEqual([':2', ':3']);
  expect((await ask([auth, ['FLUSHALL']], restored))[1]).toMatch(/^-NOPERM/);
});

it('does not share the private libraries of the user that reads a running omnikv (G62)', async () => {
  await ask([load('fresh', 7)]);
  const { stderr } = await restored.run(['import', `redis://app:${auth[2]}@127.0.0.1:${port}`]);
  const calls = ['fresh', 'own'].map((name) => ['FCALL', name, '0']);
  expect(await ask(calls, restored), stderr).toEqual([':7', MISSING]);
  expect(stderr).toContain('private function libraries');
});

it('keeps the libraries if the URL of a replacement names one database', async () => {
  await cluster.ok('import', `${redis.url}/0`, ...REPLACE);
  expect(await results('shop extra')).toEqual([':5', ':6']);
});

it('keeps the libraries if the source of a replacement has none', async () => {
  await redis.run([['FUNCTION', 'FLUSH']]);
  await cluster.ok('import', redis.url, ...REPLACE);
  expect(await results('large own')).toEqual([':2', ':3']);
});
