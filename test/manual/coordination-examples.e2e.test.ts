/** The programs in examples/ keep their promises while the leader is killed again and again. */

import { join } from 'node:path';
import { execaNode } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { startCluster, type TestCluster } from '../../src/lab/testing/index.ts';
import { ROOT } from '../style/sources.ts';
import { until } from '../support/until.ts';

const JOB_COUNT = 150;
const CHANGE_COUNT = 100;

let cluster: TestCluster;
let running: ReturnType<typeof runAll>;

function start(name: string, ...args: string[]) {
  const env = { OMNIKV_DIR: cluster.dir };
  const child = execaNode(join(ROOT, 'examples', name), args, { env, lines: true });
  let text = '';
  child.stdout.on('data', (chunk: Buffer) => (text += chunk.toString()));
  return { child, lineCount: () => text.split('\n').length - 1 };
}

/**
 * Runs all programs at once. The kills start once they are working, and continue until all have
 * exited.
 */
async function runAll() {
  const kv = await cluster.connect();
  const config = start('live-config.mjs');
  const workers = [1, 2].map(() => start('job-lock.mjs', String(JOB_COUNT)));
  const banks = [1, 2].map(() => start('bank.mjs', '150'));
  const sessions = start('session-store.mjs');
  await until(
    () => [config, banks[0]!].every(({ lineCount }) => lineCount() > 0),
    'the programs are at work',
  );
  const writing = (async () => {
    for (let n = 0; n < CHANGE_COUNT; n++)
      await kv.increment('config/n', 1n, { deadlineMs: 60_000 });
  })();
  let isDone = false;
  const ended = Promise.all([
    writing,
    ...[...workers, ...banks, sessions].map(({ child }) => child),
  ]);
  void ended.catch(() => undefined).then(() => (isDone = true));
  for (let kills = 0; kills < 3 || !isDone; kills++) {
    await cluster.waitFor('leader');
    await cluster.crash('leader');
    await cluster.recover();
  }
  await ended;
  await until(() => config.lineCount() > CHANGE_COUNT, 'the watcher has every change');
  config.child.kill('SIGINT');
  const linesOf = async (...programs: ReturnType<typeof start>[]) =>
    (await Promise.all(programs.map(({ child }) => child))).flatMap(({ stdout }) => stdout);
  return {
    jobs: await linesOf(...workers),
    totals: await linesOf(...banks),
    sessions: await linesOf(sessions),
    configs: await linesOf(config),
  };
}

beforeAll(async () => {
  cluster = await startCluster();
  running = runAll();
  await running;
}, 300_000);
afterAll(() => cluster.close());

it('job-lock does every job exactly once, with fences that only grow', async () => {
  const done = (await running).jobs.map(
    (line) => line.match(/\d+/g)!.map(Number) as [number, number],
  );
  done.sort(([a], [b]) => a - b);
  expect(done.map(([job]) => job)).toEqual(Array.from({ length: JOB_COUNT }, (_, job) => job));
  expect(done.filter(([job, fence]) => job > 0 && fence <= done[job - 1]![1])).toEqual([]);
});

it('bank sees the same total after every transfer', async () => {
  expect((await running).totals).toEqual(Array(300).fill('total 400'));
});

it('session-store keeps the long session and ends the short one', async () => {
  expect((await running).sessions).toEqual(['first session: ada', 'second session: expired']);
});

it('live-config sees every change once, in order', async () => {
  const changes = Array.from({ length: CHANGE_COUNT }, (_, n) => `{"n":"${n + 1}"}`);
  expect((await running).configs).toEqual(['{}', ...changes]);
});
