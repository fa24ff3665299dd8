/** A disk's lost+found, which only root can read, stops no command. Unreadable data does. */

import { chmodSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { patiently } from '../../support/patient-timeout.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

/** Root can read any directory, unless it gives up these capabilities. */
const LIMITED =
  process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override,-dac_read_search'] : [];

let cluster: TempCluster;

beforeEach(() => {
  cluster = new TempCluster('cluster');
});

afterEach(async () => {
  await execa('chmod', ['-R', 'u+rwX', cluster.root], { reject: false });
  await cluster.dispose();
});

async function run(line: string) {
  const [program, ...words] = [...LIMITED, process.execPath, RUN_JS, ...patiently(line.split(' '))];
  const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
  return await execa(program!, words, { ...options, reject: false });
}

async function ok(line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await run(line);
  expect(exitCode, `omnikv ${line}\n${stderr}`).toBe(0);
  return stdout;
}

function addLostAndFound(...directories: readonly string[]): void {
  for (const directory of directories) {
    const path = cluster.path(directory, 'lost+found');
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    mkdirSync(path, { mode: 0 });
  }
}

it('a cluster is created, restored, rescued and replaced with a lost+found in and beside its data', async () => {
  addLostAndFound('..', '.', 'data', '../restored/data');
  await ok('init --nodes 3');
  addLostAndFound('data/node1', 'data/node2');
  for (const line of ['start', 'put key 5', 'wait --for synced', 'stop', 'verify --files'])
    await ok(line);
  renameSync(cluster.path('data/node2'), join(cluster.root, 'node2'));
  rmSync(cluster.path('data/node3'), { recursive: true });
  await ok('restore --from ../node2 --dir ../restored');
  await ok('rescue --from ../node2 --yes');
  expect(await ok('get key')).toBe('5');
  for (const line of ['stop', 'init --force', 'destroy --yes']) await ok(line);
  expect(existsSync(cluster.path('data/lost+found'))).toBe(true);
}, 300_000);

it('an unreadable data directory is an error, because its node may be running', async () => {
  await ok('init --nodes 1');
  chmodSync(cluster.path('data/node1'), 0);
  for (const line of ['restore --from data/node1 --dir ../restored', 'init --force']) {
    const { exitCode, stderr } = await run(line);
    expect(stderr).toMatch(/EACCES.*data\/node1/);
    expect(exitCode).toBe(74);
  }
});
