/** Real nodes report the facts behind a finding, and stop when its cause has gone. */

import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const cluster = new TempCluster();
let node: string[];

beforeAll(async () => {
  const [port] = await freePorts(1);
  node = ['--nodes', '1', '--listen', `127.0.0.1:${port}`];
  await cluster.ok('init', ...node);
  await cluster.ok('start');
}, 120_000);

afterAll(() => cluster.dispose());

/** A busy machine can add a slow disk or a starved CPU at any time, so this looks for one id. */
async function has(wanted: string): Promise<boolean> {
  const { findings } = await cluster.json('status');
  return (findings as { id: string }[]).some(({ id }) => id === wanted);
}

it('a used-up quota replaces "all well" until it is raised, and leaves the exit status', async () => {
  await cluster.ok('put', 'filler', 'x'.repeat(3_000));
  await cluster.ok('quota', '2KiB');
  expect(await cluster.json('status')).toMatchObject({
    status: 0,
    health: 'healthy',
    summary: expect.stringMatching(/^node 1 leads.*the quota is used up/),
  });
  expect(await cluster.ok('why')).toContain('omnikv quota SIZE');
  await cluster.ok('quota', 'none');
  expect(await has('quotaUsedUp')).toBe(false);
});

it('an authority that a restore has kept is a finding until a rotation retires it', async () => {
  expect(await has('formerHostHasKey')).toBe(false);
  await cluster.ok('backup', 'all.omnikv');
  await cluster.ok('stop');
  await cluster.ok('restore', 'all.omnikv', '--force', '--keep-authority', 'tls', ...node);
  await cluster.ok('start');
  expect(await has('formerHostHasKey')).toBe(true);
  await cluster.ok('authority', 'rotate');
  await cluster.ok('authority', 'switch', '--yes');
  expect([await has('formerHostHasKey'), await has('rotationOpen')]).toEqual([true, true]);
  await cluster.ok('authority', 'finish');
  expect([await has('formerHostHasKey'), await has('rotationOpen')]).toEqual([false, false]);
  await until(async () => !(await has('rotationStuck')), 'no node holds up the rotation');
}, 120_000);
