/** `--backup` keeps an archiver running. The tests build on each other. */

import { existsSync, readFileSync, renameSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';

import { followInTest } from '../../support/archiver-process.ts';
import { backupIn, newCluster, untilArchiver, untilPrinted } from '../../support/kept-backup.ts';
import { RunProcess } from '../../support/run-process.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const untilMetric = (cluster: TempCluster, state: string) =>
  untilPrinted(cluster, ['metrics'], `omnikv_archiver_state{state="${state}"} 1`);

/** A long listing would inflate the heap of an archiver without these flags. */
function expectHeapFlags(osPid: number, ...flags: string[]): void {
  if (process.platform !== 'linux') return;
  const words = readFileSync(`/proc/${osPid}/cmdline`, 'utf8').split('\0');
  expect(words).toEqual(expect.arrayContaining(flags));
}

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

  it('makes run advise omnikv stop, because its supervisor has not started the node', async () => {
    const environment = { NOTIFY_SOCKET: cluster.path('../notify') };
    const unit = new RunProcess([], { cwd: cluster.directory, environment });
    expect(await unit.ended).toBe(73);
    expect(unit.stderr).toMatch(/omnikv( --dir \S+)? stop\n.*systemctl start omnikv/);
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

  it('stands by beside another writer, and takes over from it; both limit their heaps', async () => {
    await cluster.ok('stop', 'backup');
    const other = await followInTest(archive, cluster, '--key-file', key);
    expectHeapFlags(other.osPid, '--max-semi-space-size=8');
    expect(await cluster.ok('start', 'backup')).toContain('stands by');
    await other.stop('SIGTERM');
    const osPid = await untilArchiver(cluster, 'running');
    expectHeapFlags(osPid, '--max-semi-space-size=8', '--heap-growing-percent=50');
  });

  it('leaves the archive with every write at destroy, and names it', async () => {
    await cluster.ok('put', 'final', '1');
    expect(await cluster.ok('destroy', '--yes')).toContain(`kept its archive: ${archive}`);
    expect(await exported()).toContain('"final"');
    expect(['config', 'run', 'logs'].filter((name) => existsSync(cluster.path(name)))).toEqual([]);
  });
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
