/** A node outlives the Node.js and the release directory that it was started from. */

import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.js';
import { packagePath } from '../../src/core/base/package-path.js';
import { RunProcess } from '../support/run-process.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

it('finds both again for its gateway and for a join, and keeps serving if it cannot', async () => {
  const cluster = new TempCluster();
  const link = (release: string) => {
    rmSync(cluster.path('current'), { force: true });
    symlinkSync(release, cluster.path('current'));
  };
  mkdirSync(cluster.path('old'));
  for (const name of ['bin', 'dist', 'templates', 'package.json', 'oclif.manifest.json'])
    cpSync(packagePath(name), cluster.path('old', name), { recursive: true });
  copyFileSync(process.execPath, cluster.path('old', 'node'));
  // A Node.js from conda-forge loads its libraries from ../lib.
  symlinkSync(join(process.execPath, '../../lib'), cluster.path('lib'));
  link('old');
  const [port, redisPort] = await freePorts(2);
  await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${port}`);
  const node = new RunProcess(['--redis', String(redisPort), '--no-password'], {
    cwd: cluster.directory,
    program: [cluster.path('current', 'node'), cluster.path('current', 'bin', 'run.js')],
  });
  onTestFinished(() => node.stop('SIGTERM').then(() => cluster.dispose()));
  await node.logged('started');
  const gatewayPid = () => {
    return (
      JSON.parse(readFileSync(cluster.path('run', 'redis.json'), 'utf8')) as { osPid: number }
    ).osPid;
  };

  renameSync(cluster.path('old'), cluster.path('new'));
  const first = gatewayPid();
  process.kill(first, 'SIGKILL');
  expect((await node.logged('gateway-not-started')).reason).toContain('no longer installed');
  await node.logged('installation-gone');
  await cluster.ok('put', 'key', '5');
  expect((await cluster.run(['status'])).stdout).toContain('an installation that was removed');

  link('new');
  await until(() => gatewayPid() !== first, 'a new gateway');
  const { invitation } = await cluster.json('invite', 'reader', 'guest');
  await cluster.ok('join', String(invitation), '--dir', 'guest');
  expect(await cluster.ok('get', 'key', '--dir', 'guest')).toContain('5');
});
