import { expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { errorIdOf } from '../../../src/core/base/errors.ts';
import { changeMembers } from '../../../src/core/admin/index.ts';
import { findCluster, localProvisioner, manage } from '../../../src/core/cluster/index.ts';
import { nodeStatus } from '../../../src/core/client/index.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

it('only a leader rejects an unreserved id for good, because another node may lag (M15)', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  const [first, second] = await freePorts(2);
  await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.196:${first}`, '--dir', 'db1');
  await cluster.ok('start', '--dir', 'db1');
  const { invitation } = await cluster.json('invite', 'node', '--dir', 'db1');
  await cluster.ok('join', String(invitation), '--listen', `127.0.0.196:${second}`, '--dir', 'db2');
  await cluster.ok('start', '--dir', 'db2');
  const client = await manage(
    findCluster({ features: CLUSTER_FEATURES, directory: cluster.path('db1') }),
  ).connect();
  onTestFinished(() => client.close());
  const change = { ends: 2, members: [1, 2, 9], flexibleQuorum: undefined };
  const request = () =>
    client.send({ kind: 'reconfigure', ...change }, { node: 1, deadlineMs: 2000 }).catch(errorIdOf);

  await until(async () => (await request()) === 'OMNIKV_MEMBER_ID_USED', 'the final rejection');

  await cluster.ok('crash', '2', '--dir', 'db2');
  await until(async () => {
    const { isServing } = await nodeStatus(client, 1);
    return !isServing;
  }, 'the loss of the quorum');
  expect(await request()).not.toBe('OMNIKV_MEMBER_ID_USED');
});

it.each([
  ['an empty log', []],
  ['data', [['put', 'kept', 'yes']]],
])(
  'member add reserves its id before the leader has recorded the members, with %s',
  async (_, lines) => {
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start');
    for (const line of lines) await cluster.ok(...line);
    // Without a port, the leader never records them. The command sees the moment before it would.
    const managed = manage(
      findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory }),
    );
    vi.spyOn(managed.network, 'addressOf').mockReturnValue('127.0.0.1:1');
    const change = { addedCount: 1, removed: [], timeoutMs: 90_000 };

    await changeMembers(managed, localProvisioner(managed), change);

    const client = await managed.connect();
    onTestFinished(() => client.close());
    const { state } = await client.send({ kind: 'accessState' });
    expect(state).toMatchObject({ lastPid: 2, nodes: [{ pid: 1 }, { pid: 2 }] });
  },
);
