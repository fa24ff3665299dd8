/** A command on a host presents a node's certificate, and the host may not know that the node was removed. */

import { expect, it, onTestFinished } from 'vitest';

import { isRemoved } from '../../../src/core/store/kv/model/access.ts';
import { findCluster, manage } from '../../../src/core/cluster/index.ts';
import { TwoHosts } from '../../support/two-hosts.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

it.each([2, 3])(
  'reaches the cluster from a stopped host whose node %i was removed',
  async (removed) => {
    const hosts = new TwoHosts();
    const { db1, db2 } = hosts;
    onTestFinished(async () => void (await Promise.all([db1.dispose(), db2.dispose()])));
    await hosts.form('127.0.0.197');
    await db2.ok('member', 'add');
    await db1.ok('member', 'add', '--count', '2');
    await db1.ok('put', 'kept', 'yes');
    await db2.ok('stop');
    // The nodes reject a certificate once they have applied the entry that follows the change.
    const remove = async (pid: number) => {
      await db1.ok('member', 'remove', String(pid));
      const client = await manage(
        findCluster({ features: CLUSTER_FEATURES, directory: db1.directory }),
      ).connect();
      onTestFinished(() => client.close());
      await until(async () => {
        const { state } = await client.send({ kind: 'accessState' });
        return isRemoved(state, pid);
      }, `the removal of node ${pid}`);
    };

    await remove(removed);
    expect(await db2.ok('get', 'kept')).toBe('yes');

    await remove(5 - removed);
    const { stderr } = await until(async () => {
      const result = await db2.run(['get', 'kept']);
      return result.status !== 0 && result;
    }, 'the rejection of both certificates');
    expect(stderr).toContain('it was removed from the cluster');
  },
);
