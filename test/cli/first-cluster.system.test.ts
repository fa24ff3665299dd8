/** `omnikv start` without a cluster creates one in an empty directory, and nowhere else. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { withoutProgress } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster('first');
afterAll(async () => await cluster.dispose());

function newDirectory(...names: readonly string[]): string {
  const directory = mkdtempSync(join(cluster.root, 'other-'));
  for (const name of names) mkdirSync(join(directory, name), { recursive: true });
  return directory;
}

it('start in an empty directory creates a cluster of three, says so, and suggests the next step', async () => {
  mkdirSync(cluster.path('.git'));
  const { status, stdout, stderr } = await cluster.run(['start']);
  expect(status, stderr).toBe(0);
  expect(stdout).toMatch(/^this directory was empty: made a cluster of 3 nodes in it\n/);
  expect(stdout).toMatch(/3 of 3 nodes running\n$/);
  expect(stderr).toContain('next: omnikv put name alice\n');
  expect(stderr).toContain(
    'the nodes keep running when this terminal closes; to stop them: omnikv stop\n',
  );
  await cluster.ok('put', 'name', 'alice');
  await cluster.ok('stop');
  expect(await cluster.ok('start')).not.toContain('made a cluster');
  expect(await cluster.ok('get', 'name')).toBe('alice');
  expect(withoutProgress((await cluster.run(['start'])).stderr)).toBe(
    'no node is down, so none was started\n',
  );
});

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

it('a directory below a cluster belongs to that cluster, however empty', async () => {
  const below = cluster.path('below');
  mkdirSync(below);
  writeFileSync(cluster.path('file'), '');
  const { status, stderr } = await cluster.run(['start'], { cwd: below });
  expect(status).toBe(0);
  expect(stderr).toContain(
    `this is the cluster of ${cluster.directory}; to create one here: omnikv init`,
  );
  expect(readdirSync(below)).toEqual([]);
});
