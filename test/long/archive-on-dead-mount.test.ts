/** The archive and its key are on a mount whose server is gone. Mounting needs root and /dev/fuse. */

import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';

import { printedIn } from '../support/printed-command.ts';
import { advised, paste } from '../support/rescue-hosts.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const canMount = process.getuid?.() === 0 && existsSync('/dev/fuse');

/** Covers the directory with a FUSE mount that no process serves, so every call below it blocks. */
function killMount(directory: string): void {
  const device = openSync('/dev/fuse', 'r+');
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
  const words = ['--internal-only', '--no-canonicalize', '-t', 'fuse', '-o', options];
  execFileSync('mount', [...words, 'dead', directory], {
    stdio: ['ignore', 'pipe', 'pipe', device],
  });
  onTestFinished(() => {
    closeSync(device);
    execFileSync('umount', ['--internal-only', '--no-canonicalize', '--lazy', directory]);
  });
}

it.skipIf(!canMount).each(['the archive', 'the archive and its key'])(
  'an undo and a rescue go on without %s',
  { timeout: 600_000 },
  async (lost) => {
    const cluster = new TempCluster('c');
    onTestFinished(() => cluster.dispose());
    const share = `${cluster.root}/share`;
    mkdirSync(share);
    const key = lost.endsWith('key') ? ['--backup-key-file', `${share}/key`] : [];
    await cluster.ok('keygen', `${share}/key`);
    await cluster.ok('init', '--nodes', '3', '--redis');
    await cluster.ok('start', '--backup', `${share}/archive`, ...key);
    await cluster.ok('put', 'kept', '1');
    await cluster.ok('restart', 'backup');
    killMount(share);

    await paste(cluster, 'redis-cli -s run/redis.sock flushall');
    // Without the key, the undo saves the replaced keys only as plain data, and only on request.
    const asked =
      key.length === 0 ? ['undo'] : printedIn(await cluster.run(['undo']), /--no-encrypt/);
    const words = printedIn(await cluster.run(asked), /--yes/);
    // With --json, the undo prefers the archive.
    expect(JSON.parse(await cluster.ok(...words, '--json'))).toMatchObject({ source: 'nodes' });

    await cluster.ok('leader', 'move', '1');
    await cluster.ok('put', 'last', '2');
    await cluster.ok('crash', '2,3');
    for (const pid of [2, 3]) rmSync(cluster.path(`data/node${pid}`), { recursive: true });
    const refusal = await paste(cluster, 'omnikv rescue --yes', 69);
    expect(refusal.stderr).toMatch(/no answer from\s+\S+archive/);
    await paste(cluster, advised(refusal, '--skip-unreadable'));
    expect([await cluster.ok('get', 'kept'), await cluster.ok('get', 'last')]).toEqual(['1', '2']);
  },
);
