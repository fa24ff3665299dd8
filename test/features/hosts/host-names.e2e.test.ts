/** Commands take the names of hosts, on three directories with their own loopback addresses. */

import { readFileSync } from 'node:fs';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { DEADLINE_MS } from '../../support/until.ts';

/** No other test uses these loopback addresses, so none can take a port between two steps. */
const NAMES = ['127.0.0.71', '127.0.0.72', '127.0.0.73'] as const;
const [ONE, TWO, THREE] = NAMES;
const [db1, db2, db3] = [new TempCluster(), new TempCluster(), new TempCluster()];
const [port] = await freePorts(1);

beforeAll(async () => {
  await db1.ok('init', '--nodes', '1', '--listen', `${ONE}:${port}`);
  await db1.ok('start', ONE);
  for (const [host, name] of [[db2, TWO] as const, [db3, THREE] as const]) {
    const { invitation } = await db1.json('invite', 'node');
    await host.ok('join', String(invitation), '--listen', `${name}:${port}`);
    await host.ok('start');
  }
});

afterAll(async () => {
  await Promise.all([db1, db2, db3].map((host) => host.dispose()));
});

it('status shows names that arguments and flags accept', async () => {
  await db1.ok('wait', '--for', `node=${THREE}:up`);
  const { stdout } = await db1.run(['status']);
  expect([...stdout.matchAll(/^. \d +(\S+)/gm)].map(([, name]) => name)).toEqual(NAMES);
  expect(await db1.json('metrics', TWO)).toMatchObject({ node: 2 });
  const moved = await db1.ok('leader', 'move', TWO, '--json');
  expect(JSON.parse(moved)).toMatchObject({ leader: 2 });
  await db1.ok('put', 'key', '5', '--node', THREE);
  expect(await db1.ok('get', 'key', '--node', THREE)).toBe('5');
  const invited = await db1.run(['invite', 'node', '--replace', THREE]);
  expect(invited.stderr).toContain(`node 3 (${THREE}) leaves when the new node enters`);
  expect((await db3.run(['destroy'])).stderr).toContain(`would stop node 3 (${THREE})`);
});

it.each([
  'member remove db9',
  'member abandon db9',
  'invite node --replace db9',
  'get key --node db9',
  'wait --for node=db9:up',
  'crash db9',
  'run db9',
])('%s is rejected with the list of nodes', async (line) => {
  const { status, stderr } = await db1.run(line.split(' '));
  expect(status).toBe(64);
  expect(stderr).toContain('OMNIKV_UNKNOWN_NODE');
  expect(stderr.replaceAll(/\s+/g, ' ')).toContain(`2 at ${TWO}:${port}`);
});

it('a removal names its host, and says which dead node it waits for', async () => {
  await db3.ok('crash', THREE);
  const needed = await db1.run(['member', 'remove', TWO, '--timeout', '15s']);
  expect(needed.stderr).toContain(`removing node 2 (${TWO})`);
  expect(needed.stderr).toContain(
    `waiting, because the change would leave no quorum: node 3 (${THREE}) is unreachable`,
  );
  expect(needed.status).toBe(124);
  const removal = await db1.run(['member', 'remove', THREE], { environment: { SUDO_USER: 'ada' } });
  expect(removal.stdout).toContain(`node 3 (${THREE}) is out`);
});

it('the audit log says who has removed which host, and that the other removal did not happen', async () => {
  const lines = () =>
    [db1.path('logs', 'node1.log'), db2.path('logs', 'node2.log')]
      .flatMap((path) => readFileSync(path, 'utf8').split('\n').slice(0, -1))
      .map((line) => JSON.parse(line) as { action?: string; outcome?: string; details?: object });
  const changes = (outcome: string) =>
    lines().filter((line) => line.action === 'reconfigure' && line.outcome === outcome);
  const details = { removed: [3], removedAddresses: [`${THREE}:${port}`] };
  // A node writes its log in the background.
  await expect
    .poll(() => [changes('done'), lines().findLast(({ action }) => action === 'membersChanged')], {
      timeout: DEADLINE_MS,
    })
    .toMatchObject([[{ claimedLogin: 'ada', details }], { details }]);
  expect(changes('rejected')[0]).toMatchObject({ details: { removed: [2] } });
});
