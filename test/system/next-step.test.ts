/** A command that fails, or that causes an outage, suggests what to type next. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.js';

const cluster = new TempCluster('next');
beforeAll(async () => {
  await cluster.ok('init');
  await cluster.ok('start');
});
afterAll(async () => await cluster.dispose());

it.each([
  [['start', '--nodes', '5'], 'omnikv init --nodes 5\n       then omnikv start'],
  [['get', '--prefix', 'n'], 'omnikv scan PREFIX'],
  [['crash'], 'omnikv crash 2'],
  [['cut'], 'omnikv cut 1-3'],
  [['scenario'], 'omnikv scenario quorum-loss'],
])('%j suggests the right command', async (args, next) => {
  const { status, stderr } = await cluster.run(args);
  expect(stderr).toContain(`  try: ${next}\n`);
  expect(status).toBe(64);
});

it('a command warns at once if it removes the quorum, and only then', async () => {
  const note = '1 of 3 nodes running, and a leader needs 2: no writes until omnikv';
  // On a slow machine, stderr also contains progress lines.
  expect((await cluster.run(['crash', 'leader'])).stderr).not.toContain('no writes');
  await cluster.ok('wait', '--for', 'leader');
  expect((await cluster.run(['pause', 'leader'])).stderr).toContain(`${note} recover\n`);
  await cluster.ok('resume');
  await cluster.ok('recover');
  await cluster.ok('pause', '1');
  expect((await cluster.run(['pause', '2'])).stderr).toContain(`${note} resume\n`);
  await cluster.ok('resume');
});

it('every command reports a stopped cluster as stopped', async () => {
  await cluster.ok('stop');
  for (const args of [['get', 'n'], ['put', 'n', '1'], ['scan']]) {
    const { stderr } = await cluster.run(args);
    // On a slow machine, stderr also contains progress lines.
    expect(stderr).toMatch(
      /OMNIKV_UNREACHABLE the cluster is stopped: none of its nodes is running\n {2}try: omnikv start\n$/,
    );
  }
});
