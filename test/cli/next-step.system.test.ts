/** A command that fails, or that causes an outage, suggests what to type next. */

import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster('next');
beforeAll(async () => {
  await cluster.ok('init');
  await cluster.ok('start');
});
afterAll(async () => await cluster.dispose());

it.each([
  [['start', '--nodes', '5'], 'omnikv init --nodes 5\n       then omnikv start'],
  [['get', '--prefix', 'n'], 'omnikv scan PREFIX'],
  [['init', '3'], 'omnikv init --nodes 3'],
  [['init', '3', '--dir', 'lab'], 'omnikv init --nodes 3 --dir lab'],
  [['init', '--dir', 'lab', '3'], 'omnikv init --dir lab --nodes 3'],
  [['get', 'a', 'b', '--node', '2'], 'omnikv mget a b --node 2'],
  [['get', '--', '-a', 'b'], 'omnikv mget -- -a b'],
  [['put', 'k', 'v', 'EX', '60'], 'omnikv put k v --ttl 60s'],
  [['put', 'k', 'v', 'nx', 'px', '500'], 'omnikv put k v --if-absent --ttl 500ms'],
  [['put', 'k'], 'to store standard input: omnikv put k -'],
  [['crash'], 'omnikv crash 2'],
  [['cut'], 'omnikv cut 1-3'],
  [['scenario'], 'omnikv scenario quorum-loss'],
])('%j suggests the right command', async (args, next) => {
  const { status, stderr } = await cluster.runAsTyped(args);
  expect(stderr).toContain(`  try: ${next}\n`);
  expect(status).toBe(64);
});

it.each([
  ['get a b --db 2', 'mget'],
  ['put k hello ex libris', '--ttl'],
  ['put k v EX', '--ttl'],
])('omnikv %s suggests no command that would do something else', async (line, wrong) => {
  const { status, stderr } = await cluster.run(line.split(' '));
  expect([status, stderr]).toEqual([64, expect.stringContaining('put quotes around')]);
  expect(stderr).not.toContain(wrong);
});

it('incr on a negative counter explains the native numbers, and advises no overwrite', async () => {
  await cluster.ok('put', 'stock', '--', '-1');
  const { error } = await cluster.json('incr', 'stock');
  expect(error?.suggestions).toEqual([
    expect.stringContaining('Native numbers are unsigned'),
    'omnikv get stock --meta',
  ]);
});

it.each([
  ['books.redis', 'HSET book:1 title "Rivers, Hills"\nSET count 1\n'],
  ['books.resp', '*3\r\n$3\r\nSET\r\n$5\r\ncount\r\n$1\r\n1\r\n'],
])('import of the Redis commands in %s names redis-cli', async (name, text) => {
  writeFileSync(cluster.path(name), text);
  const { status, error } = await cluster.json('import', name);
  expect(status).toBe(64);
  expect(error?.suggestions[0]).toMatch(
    new RegExp(`redis-cli -s run/redis.sock --pipe < /.*${name}`),
  );
});

it('a command warns at once if it removes the quorum, and only then', async () => {
  const note = '1 of 3 nodes running, and a leader needs 2: no writes until omnikv';
  // On a slow machine, stderr also contains progress lines.
  expect((await cluster.run(['crash', 'leader'])).stderr).not.toContain('no writes');
  await cluster.ok('wait', '--for', 'leader');
  expect((await cluster.run(['pause', 'leader'])).stderr).toContain(`${note} recover\n`);
  await cluster.ok('resume');
  await cluster.ok('recover');
  await cluster.ok('pause', '1');
  expect((await cluster.run(['pause', '2'])).stderr).toContain(`${note} resume\n`);
  await cluster.ok('resume');
});

it('every command reports a stopped cluster as stopped', async () => {
  await cluster.ok('stop');
  for (const args of [['get', 'n'], ['put', 'n', '1'], ['scan']]) {
    const { stderr } = await cluster.run(args);
    // On a slow machine, stderr also contains progress lines.
    expect(stderr).toMatch(
      /OMNIKV_UNREACHABLE the cluster is stopped: none of its nodes is running\n {2}try: omnikv start\n$/,
    );
  }
});
