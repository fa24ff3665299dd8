/** An archiver waits for a disk that is not mounted. Mounting needs root, and the tests build on each other. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';

import { untilArchiver } from '../../support/kept-backup.ts';
import { OMNIKV, RunProcess } from '../../support/run-process.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { pace, until } from '../../support/until.ts';

const cluster = new TempCluster('c');
const [disk, mountPoint] = [cluster.path('../disk'), cluster.path('../my mount')];
const archive = `${mountPoint}/archive`;
for (const path of [disk, mountPoint]) mkdirSync(path);
const canMount = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=20m', 'none', disk]).status === 0;
const mount = () => execFileSync('mount', ['--bind', disk, mountPoint]);
const unmount = () => execFileSync('umount', ['--lazy', mountPoint]);

function untilPrinted(words: readonly string[], text: string): Promise<string> {
  let output = '';
  const ask = async () => {
    await pace();
    const { stdout, stderr } = await cluster.run(words);
    output = stdout + stderr;
    return output.includes(text) && output;
  };
  return until(ask, () => `${text} in ${output}`);
}

async function expectWaiting(value: string): Promise<void> {
  await cluster.ok('put', 'key', value);
  expect(await untilPrinted(['status'], '--accept-disk')).not.toContain('all well');
}

afterAll(async () => {
  await cluster.run(['stop']);
  for (const path of [mountPoint, disk]) spawnSync('umount', ['--lazy', path]);
  await cluster.dispose();
});

describe.skipIf(!canMount)("the backup's disk", () => {
  it('is awaited at a start, even with --backup again, and nothing is written under its mount point', async () => {
    mount();
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start', '--backup', archive);
    await cluster.ok('stop');
    unmount();
    await cluster.ok('start', '--backup', archive);
    await expectWaiting('first');
    expect((await cluster.run(['stop'])).stderr).toContain('not mounted');
    expect(readdirSync(mountPoint)).toEqual([]);
  });

  it('gets the missed writes after the mount, in the same history', async () => {
    await cluster.ok('start');
    await expectWaiting('second');
    mount();
    await untilPrinted(['export', archive, '--history', '1'], 'second');
    await untilPrinted(['status'], 'all well');
  });

  it('is awaited if it vanishes under a running archiver', async () => {
    unmount();
    await expectWaiting('third');
    mount();
    await untilPrinted(['export', archive], 'third');
  });

  it('gets a new archive without a question if it is mounted and empty', async () => {
    await cluster.ok('stop', 'backup');
    rmSync(archive, { recursive: true });
    await cluster.ok('start', 'backup');
    await untilPrinted(['export', archive], 'third');
  });

  it('is given up with --accept-disk', async () => {
    await cluster.ok('stop', 'backup');
    unmount();
    await cluster.ok('start', 'backup');
    await expectWaiting('fourth');
    expect((await cluster.run(['backup', 'other', '--accept-disk'])).status).toBe(64);
    await cluster.ok('backup', `${archive}/`, '--accept-disk');
    await untilArchiver(cluster, 'running');
    expect(await cluster.ok('export', archive)).toContain('fourth');
  });
});

it.skipIf(!canMount)(
  'run leaves an archiver alone whose directory it cannot see, as with a private /tmp (Y67)',
  async () => {
    const own = new TempCluster('c');
    onTestFinished(() => own.dispose());
    const hidden = own.path('../hidden');
    mkdirSync(hidden);
    const script = 'mount -t tmpfs none "$0" && exec "$@"';
    const program = ['unshare', '--mount', 'sh', '-c', script, hidden, ...OMNIKV];
    const node = new RunProcess(['--init'], { cwd: own.directory, program });
    onTestFinished(async () => void (await node.stop('SIGTERM')));
    await node.logged('started');
    await own.ok('start', '--backup', `${hidden}/archive`);
    const osPid = await untilArchiver(own, 'running');
    expect((await node.logged('not-supervised')).reason).toContain('is empty for omnikv run');
    await own.ok('put', 'key', 'later');
    await until(async () => {
      await pace();
      return (await own.ok('export', `${hidden}/archive`)).includes('later');
    }, 'the write in the archive');
    expect(await untilArchiver(own, 'running')).toBe(osPid);
    await node.stop('SIGTERM');
    expect(process.kill(osPid, 0)).toBe(true);
  },
);
