/** A node and its companions outlive the Node.js and the release directory that they were started from. */

import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { attempt } from '../../../src/core/base/errors.ts';
import { packagePath } from '../../../src/core/base/package-path.ts';
import { RunProcess } from '../../support/run-process.ts';
import { isNoBytecode } from '../../support/installed-omnikv.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

it('finds both again for its gateway and for a join, and keeps serving if it cannot', async () => {
  const cluster = new TempCluster();
  const link = (release: string) => {
    rmSync(cluster.path('current'), { force: true });
    symlinkSync(release, cluster.path('current'));
  };
  mkdirSync(cluster.path('old'));
  for (const name of ['bin', 'dist', 'templates', 'package.json', 'oclif.manifest.json'])
    cpSync(packagePath(name), cluster.path('old', name), { recursive: true, filter: isNoBytecode });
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

describe('releases that link to shared folders', () => {
  const ALL = ['config', 'data', 'logs', 'run', 'tls', 'archive'];

  /** Creates `releases/1` and `releases/2`, whose commands are `first` and `second`. */
  function deploy(folders: readonly string[], shared = 'shared') {
    const cluster = new TempCluster();
    for (const release of ['1', '2'])
      mkdirSync(cluster.path('releases', release), { recursive: true });
    for (const folder of folders) {
      mkdirSync(cluster.path(shared, folder), { recursive: true });
      symlinkSync(`../../${shared}/${folder}`, cluster.path('releases/1', folder));
      symlinkSync(cluster.path(shared, folder), cluster.path('releases/2', folder));
    }
    const inRelease = (release: string, words: readonly string[]) =>
      [...words, '--dir', `releases/${release}`] as const;
    onTestFinished(async () => {
      await cluster.run(inRelease('2', ['stop']));
      await cluster.dispose();
    });
    return {
      cluster,
      first: (...words: string[]) => cluster.ok(...inRelease('1', words)),
      second: (...words: string[]) => cluster.ok(...inRelease('2', words)),
      prune: () => rmSync(cluster.path('releases/1'), { recursive: true }),
      osPidIn: (name: string) => {
        const path = cluster.path(shared, 'run', name);
        return attempt(() => (JSON.parse(readFileSync(path, 'utf8')) as { osPid: number }).osPid);
      },
    };
  }

  async function expectInArchive(cluster: TempCluster, key: string): Promise<void> {
    const isArchived = async () =>
      (await cluster.run(['export', 'shared/archive'])).stdout.includes(`"${key}"`);
    await until(isArchived, `${key} in the archive`);
  }

  it('keep their node, gateway and archiver when the first is deleted', async () => {
    const { cluster, first, second, prune, osPidIn } = deploy(ALL);
    const [port] = await freePorts(1);
    const archive = cluster.path('releases/1/archive');
    await first('init', '--nodes', '1', '--backup', archive);
    await first('start', '--redis', String(port));
    await first('put', 'before', '1');
    await expectInArchive(cluster, 'before');
    const names = ['node1.json', 'redis.json', 'backup.state'];
    const osPids = names.map(osPidIn);

    prune();
    // Each process restores its record only after a check that would have ended it.
    for (let round = 0; round < 3; round++) {
      for (const name of names) rmSync(cluster.path('shared/run', name));
      await until(() => names.every(osPidIn), 'the restored records');
    }
    expect(names.map(osPidIn)).toEqual(osPids);
    await second('put', 'after', '2');
    await expectInArchive(cluster, 'after');
    expect(existsSync(cluster.path('releases/1'))).toBe(false);
    writeFileSync(cluster.path('shared/config/gateway.password'), 'another password\n');
    process.kill(osPids[1]!, 'SIGHUP');
    const log = () => readFileSync(cluster.path('shared/logs/redis.log'), 'utf8');
    await until(() => log().includes('"password-reloaded"'), 'the new password');
    await second('stop');
    expect(osPids.filter((osPid) => attempt(() => process.kill(osPid!, 0)))).toEqual([]);
  });

  it('let omnikv run start its companions again after the first is deleted', async () => {
    const { cluster, first, second, prune, osPidIn } = deploy(ALL);
    const [port] = await freePorts(1);
    await first('init', '--nodes', '1');
    const words = ['--redis', String(port), '--no-password', '--backup', 'archive'];
    const node = new RunProcess(words, { cwd: cluster.path('releases/1') });
    onTestFinished(async () => void (await node.stop('SIGTERM')));
    await node.logged('started');
    await second('put', 'before', '1');
    await expectInArchive(cluster, 'before');

    prune();
    for (const name of ['redis.json', 'backup.state']) {
      const old = osPidIn(name)!;
      process.kill(old, 'SIGKILL');
      await until(() => (osPidIn(name) ?? old) !== old, `a new ${name}`);
    }
    await second('put', 'after', '2');
    await expectInArchive(cluster, 'after');
    expect(existsSync(cluster.path('releases/1'))).toBe(false);
  });

  it('serve if the shared folders have too long a path for sockets', async () => {
    const { first, second, prune } = deploy(ALL, 's'.repeat(100));
    await first('init', '--nodes', '1');
    await first('start');
    prune();
    await second('put', 'key', '1');
  });

  it('stop a node whose link leads to other data, which would lack its writes', async () => {
    const { cluster, first } = deploy(ALL);
    await first('init', '--nodes', '1');
    await first('start');
    mkdirSync(cluster.path('other/node1'), { recursive: true });
    rmSync(cluster.path('releases/1/data'));
    symlinkSync(cluster.path('other'), cluster.path('releases/1/data'));
    const failure = cluster.path('shared/run/node1.failure.json');
    await until(() => existsSync(failure), 'the exit of the node');
    expect(readFileSync(failure, 'utf8')).toContain('was exchanged');
  });
});
