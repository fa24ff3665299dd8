/** Backing up a running cluster and restoring from the backup, with real nodes and real crashes. */

import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RUN_JS, cliEnvironment } from '../../support/cli.ts';
import { endpointsOf } from '../../support/endpoints.ts';
import { sweep } from '../../support/sweep.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { pace, until } from '../../support/until.ts';
import { openHandle, type Client } from '../../support/handle.ts';

const FIRST_RESTORED = 2 ** 40;
const WRITERS = sweep({ part: 4, whole: 16 });

const cluster = new TempCluster();
let client: Client;

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  const toml = readFileSync(cluster.path('config', 'cluster.toml'), 'utf8');
  const clusterId = /cluster_id\s*=\s*"([^"]+)"/.exec(toml)?.[1] ?? '';
  const [first, second, third] = [1, 2, 3].map((pid) => cluster.path(`run/node${pid}.sock`));
  client = openHandle({ clusterId, nodes: endpointsOf({ 1: first!, 2: second!, 3: third! }) });
});
afterAll(async () => {
  client.close();
  for (const name of ['copy', 'second', 'rescued', 'other']) {
    await cluster.run(['destroy', '--yes', '--dir', name]);
  }
  await cluster.dispose();
});

async function exported(...args: readonly string[]): Promise<Map<string, unknown>> {
  const lines = (await cluster.ok('export', ...args)).split('\n').filter((line) => line !== '');
  const items = lines.map((line) => JSON.parse(line) as { key: string; value: unknown });
  return new Map(items.map(({ key, value }) => [key, value]));
}

/** Unfinished files of omnikv backup. */
function leftovers(): readonly string[] {
  return readdirSync(cluster.directory).filter((name) => name.endsWith('.tmp'));
}

describe('omnikv backup', () => {
  it('contains every write acknowledged before it began, under load and after leader changes', async () => {
    let isOver = false;
    const acknowledged = Array.from({ length: WRITERS }, () => 0);
    const writers = acknowledged.map(async (_, writer) => {
      while (!isOver) {
        await client.put(`writer${writer}`, BigInt(acknowledged[writer]! + 1));
        acknowledged[writer]! += 1;
        await pace();
      }
    });
    await until(() => !acknowledged.includes(0), 'a write of every writer');
    const changes = [[], [], ['leader', 'move'], ['crash', 'leader'], ['recover']];
    for (const [i, change] of changes.entries()) {
      if (change.length > 0) await cluster.ok(...change);
      await cluster.ok('wait', '--for', 'leader');
      const before = [...acknowledged];
      const { keyCount } = await cluster.json('backup', `load${i}`);
      expect(keyCount).toBe(WRITERS);
      const found = await exported(`load${i}`);
      for (const [writer, least] of before.entries()) {
        const { value } = found.get(`writer${writer}`) as { value: string };
        expect(Number(value)).toBeGreaterThanOrEqual(least);
      }
    }
    isOver = true;
    await Promise.all(writers);
    expect(statSync(cluster.path('load0')).mode & 0o777).toBe(0o600);
    expect(leftovers()).toEqual([]);
  });

  it('never overwrites a file, and says what is wrong with the target path', async () => {
    writeFileSync(cluster.path('taken'), 'mine');
    mkdirSync(cluster.path('folder'));
    const cases = [
      ['taken', 74, 'taken already exists'],
      ['folder', 74, 'folder is a directory'],
      ['nowhere/file', 74, 'one of its directories does not exist'],
      ['taken/file', 74, 'one of its parts is not a directory'],
      ['', 64, 'FILE is empty'],
    ] as const;
    for (const [file, status, text] of cases) {
      const result = await cluster.run(['backup', file]);
      expect([result.status, result.stdout]).toEqual([status, '']);
      expect(result.stderr.replaceAll(/\s+/g, ' ')).toContain(text);
      expect(result.stderr).toContain('try: ');
    }
    expect(readFileSync(cluster.path('taken'), 'utf8')).toBe('mine');
    expect(leftovers()).toEqual([]);
  });

  it('leaves no partial file on a full disk', async ({ skip }) => {
    const place = cluster.path('small');
    mkdirSync(place);
    const mount = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'none', place]);
    if (mount.status !== 0) skip('no file system can be mounted here');
    try {
      await client.put('large', { kind: 'text', value: 'x'.repeat(200_000) });
      const { status, stderr } = await cluster.run(['backup', 'small/state']);
      expect([status, stderr]).toEqual([74, expect.stringContaining('Free some space')]);
      const restored = await cluster.run(['restore', 'load0', '--dir', 'small/lab']);
      expect([restored.status, restored.stderr]).toEqual([
        74,
        expect.stringContaining('Free space'),
      ]);
      expect(readdirSync(place)).toEqual(['lab']);
      expect(readdirSync(cluster.path('small', 'lab', 'data'))).toEqual([]);
    } finally {
      spawnSync('umount', [place]);
    }
  });

  it('leaves nothing behind without a quorum, on Ctrl-C, or without a cluster', async () => {
    await cluster.ok('pause', 'all');
    const child = spawn(process.execPath, [RUN_JS, 'backup', 'cut'], {
      cwd: cluster.directory,
      env: cliEnvironment(),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let stderr = '';
    child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    const ended = new Promise((resolve) => child.on('close', resolve));
    await until(() => leftovers().length === 1, 'the file is begun');
    child.kill('SIGINT');
    expect([await ended, stderr]).toEqual([130, expect.stringContaining('has created nothing')]);
    expect(leftovers()).toEqual([]);
    await cluster.ok('resume');
    await cluster.ok('crash', '1,2');
    expect(await cluster.json('backup', 'cut')).toMatchObject({ ok: false, status: 69 });
    await cluster.ok('recover');
    await cluster.ok('backup', 'cut');
    expect(leftovers()).toEqual([]);
  });
});

describe('omnikv restore', () => {
  it('creates a cluster that serves, crashes, recovers, and can itself be backed up and restored', async () => {
    const { version } = await cluster.json('put', 'first', '1');
    expect(version).toBeLessThan(FIRST_RESTORED);
    await cluster.ok('backup', 'state');
    const before = await exported();
    const { clusterId } = await cluster.json('restore', 'state', '--dir', 'copy');
    await cluster.ok('start', '--dir', 'copy');
    expect(await exported('--dir', 'copy')).toEqual(before);
    expect(await cluster.ok('incr', 'first', '--dir', 'copy')).toBe('2');
    expect(await cluster.ok('get', 'first')).toBe('1');
    const put = await cluster.json('put', 'new', 'x', '--dir', 'copy');
    expect(put.version).toBeGreaterThan(FIRST_RESTORED);
    await cluster.ok('backup', 'again', '--dir', 'copy');
    await cluster.ok('put', 'later', 'y', '--dir', 'copy');
    await cluster.ok('crash', 'all', '--dir', 'copy');
    await cluster.ok('recover', '--dir', 'copy');
    expect(await cluster.ok('get', 'later', '--dir', 'copy')).toBe('y');
    await cluster.ok('verify', '--dir', 'copy');

    const second = await cluster.json('restore', 'again', '--dir', 'second', '--nodes', '1');
    expect(second.clusterId).not.toBe(clusterId);
    await cluster.ok('start', '--dir', 'second');
    expect(await cluster.ok('get', 'first', '--dir', 'second')).toBe('2');
    const last = await cluster.json('put', 'new', 'z', '--dir', 'second');
    expect(last.version).toBeGreaterThan(Number(put.version));
  });

  it('leaves an existing cluster untouched, and says what to do', async () => {
    const exists = await cluster.json('restore', 'state');
    expect(exists).toMatchObject({ ok: false, error: { code: 'OMNIKV_CLUSTER_EXISTS' } });
    const runs = await cluster.json('restore', 'state', '--force');
    expect(runs.error).toMatchObject({ suggestions: ['omnikv stop'] });
    const none = await cluster.json('restore', 'state', '--nodes', '0', '--dir', 'none');
    expect(none.error).toMatchObject({
      suggestions: ['omnikv restore state --dir none --json --nodes 3'],
    });
    writeFileSync(cluster.path('half'), readFileSync(cluster.path('state')).subarray(0, 200));
    for (const file of ['half', 'taken', 'folder', 'missing']) {
      expect((await cluster.run(['restore', file, '--dir', 'none'])).status).not.toBe(0);
    }
    expect(readdirSync(cluster.directory)).not.toContain('none');
  });

  it("--from restores one node's data when the other directories are gone", async () => {
    // From now on its log names a snapshot.
    await cluster.ok('backup', 'named');
    await cluster.ok('put', 'newest', '7');
    const { leader } = await cluster.json('leader');
    const before = await exported();
    await cluster.ok('crash', 'all');
    for (const pid of [1, 2, 3].filter((one) => one !== leader)) {
      rmSync(cluster.path('data', `node${pid}`), { recursive: true });
    }
    const from = `data/node${String(leader)}`;
    const result = await cluster.run(['restore', '--from', from, '--dir', 'rescued']);
    expect([result.status, result.stderr]).toEqual([0, expect.stringContaining('are lost')]);
    await cluster.ok('start', '--dir', 'rescued');
    expect(await exported('--dir', 'rescued')).toEqual(before);
  });
});

describe('omnikv export', () => {
  it('writes lines that import loads into another cluster, for every kind of value and any key', async () => {
    const keys = [
      'a b',
      "it's",
      '"',
      '#',
      '--json',
      'é😀',
      '\n',
      '\t\\',
      '{"op":1}',
      'x'.repeat(999),
    ];
    const values = [
      { kind: 'u64', value: '18446744073709551615' },
      { kind: 'text', value: '' },
      { kind: 'text', value: '5\n"\u2028' },
      { kind: 'bytes', value: 'AP8=' },
    ];
    const puts = keys.flatMap((key) =>
      values.map((value, i) => JSON.stringify({ op: 'put', key: `${key}${i}`, value })),
    );
    const dir = ['--dir', 'rescued'];
    const stored = await cluster.run(['import', ...dir], { input: puts.join('\n') });
    expect(stored.status, stored.stderr).toBe(0);
    const text = await cluster.ok('export', ...dir);
    await cluster.ok('init', '--nodes', '1', '--dir', 'other');
    await cluster.ok('start', '--dir', 'other');
    const copied = await cluster.run(['import', '--dir', 'other'], { input: text });
    expect(copied.status, copied.stderr).toBe(0);
    expect(await cluster.ok('export', '--dir', 'other')).toBe(text);
    expect(text.split('\n').length).toBeGreaterThanOrEqual(puts.length);
  });
});
