/** `--backup` keeps an archiver running. The tests of each group build on each other. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { processesOf } from '../../../scripts/support/processes.js';
import type { ArchiverRecord } from '../../../src/features/backup/cluster/archiver-record.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { backupIn, untilArchiver } from '../../support/kept-backup.ts';
import { MockBucket } from '../../support/mock-bucket.ts';
import { RunProcess } from '../../support/run-process.ts';
import { S3_KEYS, useS3Endpoint } from '../../support/s3-server.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { pace, until } from '../../support/until.ts';

/** Each frozen child takes two of the five seconds that a node has to stop, and a busy machine the rest. */
const LONG_GRACE = {
  NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, '../../support/long-grace.cjs'))}`,
};

function newCluster(): TempCluster {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  return cluster;
}

async function untilMetric(cluster: TempCluster, state: string): Promise<void> {
  const sample = `omnikv_archiver_state{state="${state}"} 1`;
  await until(async () => (await cluster.ok('metrics')).includes(sample), sample);
}

it.runIf(process.platform === 'linux')(
  'an archiver limits the growth of its heap, which a long listing would otherwise inflate',
  async () => {
    const flagsOf = (osPid: number) => readFileSync(`/proc/${osPid}/cmdline`, 'utf8').split('\0');
    const cluster = newCluster();
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start', '--backup', '../kept');
    const osPid = await untilArchiver(cluster, 'running');
    expect(flagsOf(osPid)).toContain('--max-semi-space-size=8');
    expect(flagsOf(osPid)).toContain('--heap-growing-percent=50');

    const byHand = new ArchiverProcess(cluster.path('../by-hand'), ['--dir', cluster.path()]);
    onTestFinished(async () => void (await byHand.stop()));
    await byHand.upToDate();
    expect(flagsOf(byHand.osPid)).toContain('--max-semi-space-size=8');
  },
);

describe('with start', () => {
  const cluster = new TempCluster('c');
  const [archive, key] = [cluster.path('../archive'), cluster.path('../key')];
  const exported = () => cluster.ok('export', archive, '--key-file', key, '--native-only');
  afterAll(() => cluster.dispose());

  it('says that there is no backup, and then where it is and that it shares the disk', async () => {
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start');
    expect(await cluster.ok('status')).toContain(
      'backup: none; to keep one: omnikv start --backup PLACE',
    );
    expect(await cluster.ok('metrics')).not.toContain('omnikv_archiver_state{');
    await cluster.ok('keygen', key);
    expect(await cluster.ok('start', '--backup', '../archive', '--backup-key-file', key)).toContain(
      'the archive is up to date',
    );
    await until(async () => (await backupIn(cluster)).archives[0]?.sharesDisk === true, 'a report');
    expect(await cluster.ok('status')).toContain(
      `backup: in ${archive}, on the same disk as the nodes`,
    );
  });

  it('lets undo read the archive with the configured key', async () => {
    await cluster.ok('put', 'kept', '1');
    const { version } = await cluster.json('put', 'mistake', '1');
    await cluster.ok('undo', archive, '--before', String(Number(version) - 1), '--yes');
    expect((await cluster.json('get', 'mistake')).ok).toBe(false);
  });

  it('stores the last write at a stop, and warns if it could not', async () => {
    await cluster.ok('put', 'last', '1');
    expect((await cluster.json('stop', '1')).backup).toEqual({
      outcome: 'stopped',
      isComplete: true,
      until: expect.stringMatching(/^\d{4}-.*Z$/),
    });
    expect(await exported()).toContain('"last"');
    await cluster.ok('start');
    await untilArchiver(cluster, 'running');
    await cluster.ok('crash', '1');
    expect((await cluster.run(['stop'])).stderr).toContain('may lack the last writes');
  });

  it('starts the node without the key, and the archive once the key is back', async () => {
    renameSync(key, `${key}.away`);
    const { error, nodes } = await cluster.json('start');
    expect([error?.code, nodes]).toMatchObject(['OMNIKV_PARTLY_DONE', [{ outcome: 'started' }]]);
    await untilArchiver(cluster, 'failing');
    await untilMetric(cluster, 'failing');
    const { status, stdout, stderr } = await cluster.run(['status']);
    expect(status).toBe(3);
    expect(stdout).not.toContain('all well');
    expect(stderr).toContain('cannot read the key file');
    for (const words of [['start', '--no-wait'], ['recover'], ['restart']]) {
      await cluster.ok('stop');
      const failure = (await cluster.json(...words)).error;
      expect(failure, words[0]).toMatchObject({
        code: 'OMNIKV_PARTLY_DONE',
        message: expect.stringContaining('key file'),
      });
      await cluster.ok('wait', '--for', 'synced');
    }
    renameSync(`${key}.away`, key);
    await untilArchiver(cluster, 'running');
  });

  it('reports a killed archiver, which recover starts, and restart replaces', async () => {
    process.kill(await untilArchiver(cluster, 'running'), 'SIGKILL');
    await untilArchiver(cluster, 'down');
    await untilMetric(cluster, 'down');
    expect(await cluster.run(['status'])).toMatchObject({
      status: 3,
      stderr: expect.stringContaining('omnikv start backup'),
    });
    await cluster.ok('recover');
    const recovered = await untilArchiver(cluster, 'running');
    await untilMetric(cluster, 'running');
    process.kill(recovered, 'SIGSTOP');
    await untilMetric(cluster, 'down').finally(() => process.kill(recovered, 'SIGCONT'));
    await cluster.ok('restart');
    await untilArchiver(cluster, 'running', recovered);
  });

  it('keeps the working settings if new ones fail', async () => {
    const before = readFileSync(cluster.path('config/backup.toml'), 'utf8');
    await cluster.ok('keygen', '../other');
    for (const words of [['data/archive'], [key], [archive, '--backup-key-file', '../other']])
      expect((await cluster.json('start', '--backup', ...words)).ok).toBe(false);
    expect(readFileSync(cluster.path('config/backup.toml'), 'utf8')).toBe(before);
    await untilArchiver(cluster, 'running');
  });

  it('stands by beside another writer, and takes over from it', async () => {
    await cluster.ok('stop', 'backup');
    const other = new ArchiverProcess(archive, ['--dir', cluster.directory, '--key-file', key]);
    onTestFinished(async () => void (await other.stop()));
    await other.upToDate();
    expect(await cluster.ok('start', 'backup')).toContain('stands by');
    await other.stop('SIGTERM');
    await untilArchiver(cluster, 'running');
  });

  it('leaves the archive with every write at destroy, and names it', async () => {
    await cluster.ok('put', 'final', '1');
    expect(await cluster.ok('destroy', '--yes')).toContain(`kept its archive: ${archive}`);
    expect(await exported()).toContain('"final"');
    expect(['config', 'run', 'logs'].filter((name) => existsSync(cluster.path(name)))).toEqual([]);
  });
});

it('run restarts its archiver, stops beside a frozen one, and keeps it until the backup is turned off', async () => {
  const cluster = newCluster();
  const first = new RunProcess(['--init', '--backup', '../archive'], {
    cwd: cluster.directory,
    environment: LONG_GRACE,
  });
  await first.logged('started');
  const killed = await untilArchiver(cluster, 'running');
  process.kill(killed, 'SIGKILL');
  process.kill(await untilArchiver(cluster, 'running', killed), 'SIGSTOP');
  first.child.kill('SIGTERM');
  expect(await first.ended).toBe(0);

  await new RunProcess([], { cwd: cluster.directory }).logged('started');
  await untilArchiver(cluster, 'running');
  await cluster.ok('backup', '--no-archive');
  expect(await backupIn(cluster)).toMatchObject({ kind: 'none', archiver: null });
});

describe('start --backup beside run', () => {
  async function runWithoutBackup(environment: Record<string, string> = {}) {
    const cluster = newCluster();
    const node = new RunProcess(['--init'], { cwd: cluster.directory, environment });
    onTestFinished(async () => void (await node.stop('SIGTERM')));
    await node.logged('started');
    return { cluster, node };
  }

  it('has its archiver taken over without a gap, restarted, and stopped with the node', async () => {
    const { cluster, node } = await runWithoutBackup();
    await cluster.ok('start', '--backup', '../archive');
    const record = () =>
      JSON.parse(readFileSync(cluster.path('run/backup.state'), 'utf8')) as ArchiverRecord;
    await until(() => record().isSupervised, 'a supervised archiver');
    const killed = await untilArchiver(cluster, 'running');
    process.kill(killed, 'SIGKILL');
    const last = await untilArchiver(cluster, 'running', killed);
    expect((await cluster.json('entries', '../archive', '--check')).ranges).toHaveLength(1);
    expect(await node.stop('SIGTERM')).toBe(0);
    expect(() => process.kill(last, 0)).toThrow('ESRCH');
  });

  it('stops its archiver with the node, even before a take-over', async () => {
    const { cluster, node } = await runWithoutBackup();
    await cluster.ok('start', '--backup', '../archive');
    await untilArchiver(cluster, 'running');
    expect(await node.stop('SIGTERM')).toBe(0);
    await until(() => processesOf(cluster.root).length === 0, 'the end of the archiver');
  });

  it('keeps its archiver, with a warning, if run has other credentials (Y67)', async () => {
    useS3Endpoint(await new MockBucket({ validKeyId: S3_KEYS.accessKey }).start());
    onTestFinished(() => void vi.unstubAllEnvs());
    const { cluster, node } = await runWithoutBackup({
      AWS_ACCESS_KEY_ID: 'wrong',
      AWS_SECRET_ACCESS_KEY: 'wrong',
    });
    await cluster.ok('start', '--backup', 's3://acme-backups/shop');
    const osPid = await untilArchiver(cluster, 'running');
    await node.logged('not-supervised');
    await until(
      async () => {
        await pace();
        return (await cluster.run(['status'])).stderr.includes('has not taken the archiver over');
      },
      'the warning of status',
      120_000,
    );
    expect((await backupIn(cluster)).archiver).toMatchObject({ state: 'running', osPid });
  });
});

it('run advises omnikv stop for a node that its supervisor has not started', async () => {
  const cluster = newCluster();
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  const environment = { NOTIFY_SOCKET: cluster.path('../notify') };
  const unit = new RunProcess([], { cwd: cluster.directory, environment });
  expect(await unit.ended).toBe(73);
  expect(unit.stderr).toMatch(/omnikv( --dir \S+)? stop\n.*systemctl start omnikv/);
});

it('run stops in order beside a frozen gateway and a frozen archiver, and leaves neither behind', async () => {
  const cluster = newCluster();
  const [port] = await freePorts(1);
  const words = ['--init', '--backup', '../archive', '--redis', String(port), '--no-password'];
  const node = new RunProcess(words, { cwd: cluster.directory, environment: LONG_GRACE });
  await node.logged('started');
  const gateway = JSON.parse(readFileSync(cluster.path('run/redis.json'), 'utf8')) as {
    osPid: number;
  };
  for (const osPid of [gateway.osPid, await untilArchiver(cluster, 'running')])
    process.kill(osPid, 'SIGSTOP');
  // Both children share the node's standard error, so this also waits for their exits.
  expect(await node.stop('SIGTERM')).toBe(0);
  expect(node.lines.at(-1)).toMatchObject({ event: 'stopped' });
});

it('reaches the same bucket from another terminal, stores no secret, and adopts new credentials', async () => {
  const [bucket, other] = [new MockBucket({ validKeyId: 'first' }), new MockBucket({})];
  useS3Endpoint(await bucket.start());
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = newCluster();
  const issue = (id: string): void => {
    bucket.behaviour.validKeyId = id;
    writeFileSync(
      cluster.path('../aws'),
      `AWS_ACCESS_KEY_ID=${id}\nAWS_SECRET_ACCESS_KEY=${S3_KEYS.secretKey}\n`,
    );
  };
  issue('first');
  await cluster.ok(
    'init',
    '--nodes',
    '1',
    '--backup',
    's3://acme-backups/shop',
    '--backup-credentials-file',
    '../aws',
  );
  useS3Endpoint(await other.start());
  await cluster.ok('start');
  await untilArchiver(cluster, 'running');
  issue('second');
  await until(
    () => bucket.calls.some(({ headers }) => headers.authorization?.includes('=second/')),
    'the new key',
  );
  expect(other.calls).toEqual([]);
  for (const name of ['config/backup.toml', 'run/backup.state', 'logs/backup.log'])
    expect(readFileSync(cluster.path(name), 'utf8')).not.toContain(S3_KEYS.secretKey);
});

it('keeps an inherited secret through wrong settings, and takes a pasted one from a rescue', async () => {
  useS3Endpoint(await new MockBucket({ validKeyId: S3_KEYS.accessKey }).start());
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = newCluster();
  const turnOn = ['start', 'backup', '--backup', 's3://acme-backups/shop'];
  const linesOf = (id: string) =>
    `AWS_ACCESS_KEY_ID=${id}\nAWS_SECRET_ACCESS_KEY=${S3_KEYS.secretKey}\n`;
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  await cluster.ok(...turnOn);
  const osPid = await untilArchiver(cluster, 'running');

  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, undefined);
  writeFileSync(cluster.path('../aws'), linesOf('wrong'));
  expect((await cluster.json(...turnOn, '--backup-credentials-file', '../aws')).ok).toBe(false);
  expect((await backupIn(cluster)).archiver).toMatchObject({ state: 'running', osPid });

  await cluster.ok('stop');
  const input = linesOf(S3_KEYS.accessKey);
  expect(await cluster.run(['rescue', '--yes', '--stdin'], { input })).toMatchObject({ status: 0 });
  await untilArchiver(cluster, 'running');
});

it('hides from git an archive whose parent was missing', async () => {
  const cluster = newCluster();
  const git = (...words: string[]) => execFileSync('git', words, { cwd: cluster.root }).toString();
  git('init', '--quiet');
  writeFileSync(cluster.path('../.gitignore'), 'dist\r\n\r\nbuild\r\n');
  await cluster.ok('init', '--nodes', '1', '--backup', '../backups/shop');
  await cluster.ok('start');
  await untilArchiver(cluster, 'running');
  expect(git('ls-files', '--others')).toContain('.snapshot');
  expect(git('ls-files', '--others', '--exclude-standard')).not.toContain('backups/shop');
});

it.each([
  [''],
  ['https://example.invalid/hunter2'],
  ['s3://key:hunter2@bucket/path'],
  ['a', '--backup-key-file', 'AGE-SECRET-KEY-1hunter2'],
  ['a', '--backup-key-file', '/dev/stdin'],
  ['a', '--backup-keep', '7'],
])(
  'rejects --backup %j (%#) before it creates a cluster, and quotes no secret',
  async (...words) => {
    const cluster = newCluster();
    const { status, stderr } = await cluster.run(['start', '--backup', ...words]);
    expect(status).toBe(64);
    expect(stderr).not.toContain('hunter2');
    expect(existsSync(cluster.path('config'))).toBe(false);
  },
);
