import { expect, it } from 'vitest';

import {
  changeMembers,
  type NodeProvisioner,
} from '../../../src/core/admin/members/change-members.ts';
import type { ManagedCluster } from '../../../src/core/admin/nodes/managed-cluster.ts';
import { NodeContact } from '../../../src/core/admin/nodes/node-contact.ts';
import type { SendOptions } from '../../../src/core/client/index.ts';
import { OmnikvError, type ErrorId } from '../../../src/core/base/errors.ts';

const configuration = { configurationId: 1, members: [1, 2, 3], sinceIdx: 0, lastPid: 3 };

/** Three running nodes, of which the first leads. `onSend` sees each request, and may throw. */
function clusterOf(onSend: (kind: string, options: SendOptions) => void): ManagedCluster {
  const send = async ({ kind }: { kind: string }, options: SendOptions) => {
    await Promise.resolve();
    onSend(kind, options);
    const status = { pid: options.node, leader: 1, isServing: options.node === 1, configuration };
    return { kind: 'status', json: JSON.stringify(status) };
  };
  return {
    pids: configuration.members,
    network: { isEnabled: false, remotePids: [] },
    connect: () => Promise.resolve({ send, close: () => undefined }),
    stateOf: () => Promise.resolve('running'),
    isListening: () => true,
  } as unknown as ManagedCluster;
}

it.each<[ErrorId, ErrorId]>([
  ['OMNIKV_UNKNOWN_OUTCOME', 'OMNIKV_UNKNOWN_OUTCOME'],
  ['OMNIKV_NO_QUORUM', 'OMNIKV_INTERRUPTED'],
  ['OMNIKV_MEMBERS_BEHIND', 'OMNIKV_INTERRUPTED'],
])('a change that is interrupted after %s ends with %s', async (rejection, code) => {
  const interruption = new AbortController();
  const cluster = clusterOf((kind) => {
    if (kind !== 'reconfigure') return;
    interruption.abort();
    throw new OmnikvError(rejection, 'rejected');
  });
  const provisioner = {
    lock: () => Promise.resolve({ release: () => undefined }),
    joiningPids: () => [],
    create: () => Promise.resolve(),
  } as unknown as NodeProvisioner;
  const change = { addedCount: 0, removed: [3], timeoutMs: 60_000, signal: interruption.signal };
  await expect(changeMembers(cluster, provisioner, change)).rejects.toMatchObject({ code });
});

it('the last poll before a deadline leaves the nodes time to respond', async () => {
  const deadlines: (number | undefined)[] = [];
  await new NodeContact(clusterOf((_, { deadlineMs }) => deadlines.push(deadlineMs))).poll(1);
  expect(deadlines).toEqual([500, 500, 500]);
});
