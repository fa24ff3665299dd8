/** The membership comes from the nodes, or from the files if no node responds. */

import { expect, it } from 'vitest';
import { createNode, retireNode } from '../../../src/core/cluster/local-members.ts';
import type { Configuration } from '../../../src/core/base/membership.ts';
import type { NodeStatus } from '../../../src/core/store/wire/node-status.ts';
import { fakeCluster } from '../../support/fake-cluster.ts';
import { newestConfiguration, standingOf } from '../../../src/core/admin/nodes/current-members.ts';
import { membersByFiles } from '../../../src/core/cluster/directory/stored-membership.ts';

function said(
  configurationId: number,
  members: readonly number[],
): { readonly status: NodeStatus } {
  const configuration: Configuration = {
    ...{ configurationId, members, sinceIdx: 5, lastPid: Math.max(...members) },
    ...{ readQuorumSize: 2, writeQuorumSize: 2 },
  };
  return { status: { configuration } as unknown as NodeStatus };
}

it('trusts the node that knows the latest membership change', () => {
  const answers = [said(1, [1, 2, 3]), said(2, [1, 3, 4]), { status: undefined }];
  const configuration = newestConfiguration(answers)!;
  expect(configuration.members).toEqual([1, 3, 4]);
  expect([1, 2, 4, 5].map((pid) => standingOf(pid, configuration))).toEqual([
    ...['member', 'removed', 'member', 'joining'],
  ]);
});

it('counts the files if no node responds, and never more nodes than exist (M12)', async () => {
  const { cluster } = await fakeCluster({ nodeCount: 1 });
  expect(await membersByFiles(cluster)).toMatchObject({ members: [1], writeQuorumSize: 1 });
  for (const pid of [2, 3]) createNode(cluster, { pid, members: [1] });
  expect(await membersByFiles(cluster)).toMatchObject({ members: [1, 2, 3], writeQuorumSize: 2 });
  retireNode(cluster, 1);
  expect(await membersByFiles(cluster)).toMatchObject({ members: [2, 3], writeQuorumSize: 2 });
});
