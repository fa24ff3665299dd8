/** A package that publishes `data/` has its cluster in `.omnikv/`. Every other layout keeps its paths. */

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { placeNewCluster } from '../../../src/cli/base/publish-guard.ts';
import { connect } from '../../../src/client.ts';
import { findCluster, initCluster } from '../../../src/core/cluster/index.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

function packageWith(files: readonly string[], ...own: readonly string[]): TempCluster {
  const project = new TempCluster('shop');
  onTestFinished(() => project.dispose());
  writeFileSync(project.path('package.json'), JSON.stringify({ name: 'shop', files }));
  for (const name of own) {
    mkdirSync(dirname(project.path(name)), { recursive: true });
    writeFileSync(project.path(name), '');
  }
  return project;
}

function git(project: TempCluster, ...words: string[]): string {
  return execFileSync('git', words, { cwd: project.directory, encoding: 'utf8', stdio: 'pipe' });
}

it('serves commands and programs from the project, and leaves only two lines for Docker', async () => {
  const project = packageWith(['data'], 'data/cities.json', 'src/index.js', 'Dockerfile');
  git(project, 'init');
  git(project, 'add', '--all');
  expect(await project.ok('init', '--nodes', '1')).toContain(project.path('.omnikv'));
  expect((await project.json('init')).error?.code).toBe('OMNIKV_CLUSTER_EXISTS');
  await project.ok('init', '--redis');
  expect((await project.run(['start'])).stderr).not.toContain('this is the cluster of');
  await project.run(['put', 'key', '5'], { cwd: project.path('src') });
  {
    await using kv = await connect({ dir: project.directory });
    expect(String(await kv.get('key'))).toBe('5');
  }
  await project.ok('backup', '.omnikv/monday.omnikv');
  await project.ok('stop');
  expect(await project.ok('export', '--from', '.')).toContain('key');
  expect((await project.json('dev', '--dir', '.')).error?.code).toBe('OMNIKV_CLUSTER_EXISTS');
  const restored = await project.json('restore', '.omnikv/monday.omnikv', '--force', '--nodes=1');
  expect(restored).toMatchObject({ status: 0, directory: project.path('.omnikv') });
  expect(git(project, 'ls-files', '--others', '--exclude-standard')).toBe('.dockerignore\n');
  expect(readFileSync(project.path('.dockerignore'), 'utf8')).toMatch(/^#.*\n\/\.omnikv\n$/);
  expect(readdirSync(project.path('data'))).toEqual(['cities.json']);

  // Below the project, `destroy` only moves the data aside, which must stay hidden.
  expect((await project.run(['destroy', '--yes'], { cwd: project.path('src') })).status).toBe(0);
  expect(git(project, 'ls-files', '--others', '--exclude-standard')).toBe('.dockerignore\n');
});

it.each([false, true])('destroy removes the folder (interrupted: %s)', async (isInterrupted) => {
  const project = packageWith(['data']);
  await project.ok('init', '--nodes', '1');
  if (isInterrupted) {
    const marker = project.path('.omnikv/config/cluster.toml');
    renameSync(marker, `${marker}.destroyed`);
    for (const command of ['status', 'init'])
      expect((await project.json(command)).error?.message).toContain('interrupted omnikv destroy');
  }
  await project.ok('destroy', '--yes');
  expect(readdirSync(project.directory)).toEqual(['package.json']);
});

it('joins as a client of a package that publishes tls/', async () => {
  const [host, project] = [packageWith(['data']), packageWith(['tls'])];
  await host.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${(await freePorts(1))[0]}`);
  await host.ok('start');
  const { invitation } = await host.json('invite', 'writer', 'app');
  await project.ok('join', invitation as string);
  await project.ok('put', 'key', '5');
  expect(existsSync(project.path('.omnikv/tls/client.pem'))).toBe(true);
  expect(readdirSync(project.directory).sort()).toEqual(['.omnikv', 'package.json']);
});

it.each<[string, readonly string[], (project: TempCluster) => unknown]>([
  ['nothing would be published', ['dist'], () => undefined],
  ['.omnikv/ would be published too', ['*'], () => undefined],
  ['data/ is a link', ['tls'], (project) => symlinkSync(project.root, project.path('data'))],
  [
    'a node has another disk',
    ['data'],
    (project) => {
      mkdirSync(project.path('data'));
      symlinkSync(project.root, project.path('data/node2'));
    },
  ],
  [
    'a cluster is there',
    ['data'],
    ({ directory }) =>
      initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'new' }),
  ],
])('keeps the usual paths if %s', async (_, files, prepare) => {
  const project = packageWith(files, 'config/default.json');
  await prepare(project);
  expect(await placeNewCluster(project.directory, 'host')).toBe(project.directory);
});

it('leaves a cluster that the user has put into .omnikv/ to --dir', async () => {
  const project = packageWith(['data'], 'src/index.js');
  await project.ok('init', '--nodes', '1', '--dir', '.omnikv');
  for (const workingDirectory of [project.directory, join(project.directory, 'src')])
    expect(() => findCluster({ features: CLUSTER_FEATURES, workingDirectory })).toThrow(
      'nor any parent',
    );
  expect((await project.json('init', '--force')).error?.message).toContain('would publish');
});
