/** `start`, `status` and `why` name the cause of a node's death; a moved directory causes none. */

import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

import { MAX_NODE_LOG_BYTES } from '../../../src/core/base/limits.ts';
import { connect } from '../../../src/client.ts';
import { IS_WHOLE_SWEEP } from '../../support/sweep.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const cluster = new TempCluster('lab');
afterAll(async () => await cluster.dispose());

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1');
  const config = cluster.path('config', 'node1.toml');
  const text = readFileSync(config, 'utf8');
  writeFileSync(config, text.replace(/^#? ?segment_bytes = .*$/m, 'segment_bytes = 262144'));
  await cluster.ok('start');
});

async function expectExplained(cause: string, remedy: string): Promise<void> {
  for (const command of [['status'], ['why'], ['get', 'key']]) {
    const { stdout, stderr } = await cluster.run(command);
    const text = `${stdout}${stderr}`.replaceAll(/\s+/g, ' ');
    expect(text).toContain(cause);
    expect(text).toContain(remedy);
  }
}

it('keeps writing, also to new segments, after the directory was renamed', async () => {
  const moved = `${cluster.directory}-moved`;
  const segments = () => readdirSync(`${moved}/data/node1/log`).sort().join();
  renameSync(cluster.directory, moved);
  try {
    const before = segments();
    for (let count = 0; count < 6; count++) {
      const put = ['put', 'key', 'x'.repeat(100_000), '--dir', moved];
      expect(await cluster.run(put, { cwd: '/' })).toMatchObject({ status: 0 });
    }
    expect(segments()).not.toBe(before);
    expect(existsSync(cluster.directory)).toBe(false);
  } finally {
    renameSync(moved, cluster.directory);
  }
});

it('distinguishes a kill from a stop', async () => {
  for (const osPid of cluster.livingProcesses()) process.kill(osPid, 'SIGKILL');
  await vi.waitFor(() => expect(cluster.livingProcesses()).toEqual([]), 60_000);
  await expectExplained('node 1 died: it was killed by a signal', 'omnikv ');
  expect((await cluster.run(['start'])).stderr).toContain('earlier, node 1 died');
  await cluster.ok('stop');
  expect((await cluster.run(['status'])).stderr).not.toContain('died');
});

it('names the heap limit, and shows it in the log, after two rotations and logrotate', async () => {
  const [leak, trigger] = [cluster.path('../leak.cjs'), cluster.path('../trigger')];
  writeFileSync(
    leak,
    `setInterval(() => {
      const all = [];
      while (require('fs').existsSync(${JSON.stringify(trigger)})) all.push(Array(1e5).fill(0.5));
    }, 200).unref();`,
  );
  const environment = { OMNIKV_NODE_OPTIONS: `--max-old-space-size=128 --require ${leak}` };
  expect(await cluster.run(['start'], { environment })).toMatchObject({ status: 0 });
  const log = cluster.path('logs/node1.log');
  for (let count = 0; count < 2; count++) {
    const { ino } = statSync(log);
    appendFileSync(log, `{"padding":"${'x'.repeat(1_024)}"}\n`.repeat(MAX_NODE_LOG_BYTES / 1_024));
    // The node logs the signal, and then finds the file full.
    for (const osPid of cluster.livingProcesses()) process.kill(osPid, 'SIGUSR1');
    await until(() => (statSync(log, { throwIfNoEntry: false })?.ino ?? ino) !== ino, 'a new log');
  }
  // logrotate compresses these files, and deletes the originals.
  for (const path of [log, `${log}.1`]) rmSync(path, { force: true });
  writeFileSync(trigger, '');
  await until(() => cluster.livingProcesses().length === 0, 'the death of the node');
  await expectExplained('heap limit', '--max-old-space-size');
  expect(await cluster.ok('logs', '-n', '200')).toContain('heap out of memory');
  expect(statSync(`${log}.stderr`).size).toBeLessThan(100_000);
});

it('names an invalid OMNIKV_NODE_OPTIONS', async () => {
  const start = await cluster.run(['start'], {
    environment: { OMNIKV_NODE_OPTIONS: '--no-such-option' },
  });
  expect(start.status).toBe(1);
  expect(start.stderr).toContain('rejected OMNIKV_NODE_OPTIONS');
  await expectExplained('--no-such-option', 'unset OMNIKV_NODE_OPTIONS');
  // The cause of the earlier death has moved into the log.
  expect(readFileSync(cluster.path('logs/node1.log'), 'utf8')).toContain('heap out of memory');
});

it.runIf(IS_WHOLE_SWEEP)(
  'fails to start a node whose data does not fit its heap, and starts it with a larger one',
  async () => {
    await cluster.ok('start');
    const kv = await connect({ dir: cluster.directory, deadlineMs: 60_000 });
    for (let at = 0; at < 100; at++) await kv.put(`big${at}`, 'x'.repeat(900_000));
    await kv.close();
    await cluster.ok('stop');
    const start = await cluster.run(['start'], {
      environment: { OMNIKV_NODE_OPTIONS: '--max-old-space-size=48' },
    });
    expect(start.status).toBe(1);
    expect(start.stderr).toContain('heap limit');
    await expectExplained('heap limit', '--max-old-space-size');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'big99')).toHaveLength(900_000);
  },
);
