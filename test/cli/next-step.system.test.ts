/** A command that fails suggests what to type next. No node needs to run for these. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster('next');
beforeAll(async () => void (await cluster.ok('init')));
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

function newDirectory(...names: readonly string[]): string {
  const directory = mkdtempSync(join(cluster.root, 'other-'));
  for (const name of names) mkdirSync(join(directory, name), { recursive: true });
  return directory;
}

it('start creates no cluster if its arguments imply an existing one, whose disk may be unmounted', async () => {
  const empty = newDirectory();
  const refused = [
    [['start', '--dir', empty], {}],
    [['start', '--foreground'], {}],
    [['start', '2'], {}],
    [['start'], { OMNIKV_DIR: empty }],
    [['start'], { OMNIKV_DIR: '' }],
  ] as const;
  for (const [args, environment] of refused) {
    const { status, stderr } = await cluster.run(args, { cwd: empty, environment });
    expect(stderr).toContain('OMNIKV_NOT_A_CLUSTER');
    expect(status).toBe(64);
  }
  expect(readdirSync(empty)).toEqual([]);
});

it.each(['data', 'logs', 'run', 'lost+found'])(
  'a directory that holds %s is not empty, because that may remain from an earlier cluster',
  async (name) => {
    const directory = newDirectory(name);
    const { status, stderr } = await cluster.run(['start'], { cwd: directory });
    expect(stderr).toMatch(/OMNIKV_NOT_A_CLUSTER[^]*omnikv init/);
    expect(status).toBe(64);
    expect(existsSync(join(directory, 'config'))).toBe(false);
  },
);

it('the remains of an interrupted start are reported, with the command that creates a cluster', async () => {
  const directory = newDirectory('data/node1/log');
  const { stderr } = await cluster.run(['start'], { cwd: directory });
  expect(stderr).toMatch(/OMNIKV_CLUSTER_EXISTS[^]*data\/node1[^]*omnikv init --force/);
});
