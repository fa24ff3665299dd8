/** The files of nodes that are added to a running cluster, or removed from it. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  findCluster,
  startNodes,
  validateCluster,
  type LocalCluster,
} from '../../../src/core/cluster/index.ts';
import { joiningPids, createNode, retireNode } from '../../../src/core/cluster/local-members.ts';
import { loadNodeConfig } from '../../../src/core/config/node-config.ts';
import type { Configuration } from '../../../src/core/base/membership.ts';
import { nodeFileSystem as fileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { readIdentity, readMembershipFile } from '../../../src/core/log/storage/index.ts';
import { fakeCluster } from '../../support/fake-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const IN_FORCE: Configuration = {
  ...{ configurationId: 1, members: [1, 2, 3], sinceIdx: 0, lastPid: 3 },
  ...{ readQuorumSize: 2, writeQuorumSize: 2 },
};

async function create() {
  const { cluster } = await fakeCluster();
  return { cluster, layout: cluster.layout };
}

async function problems(cluster: LocalCluster): Promise<readonly (string | undefined)[]> {
  return (await validateCluster(cluster)).map(({ error }) => error?.message);
}

describe('a node that is created for a running cluster', () => {
  it('is marked as joining from the start, and has its own identity (M7)', async () => {
    const { cluster, layout } = await create();
    createNode(cluster, { pid: 4, members: [1, 2, 3] });
    const path = layout.nodeDataDirectory(4);
    expect(readMembershipFile(fileSystem, path)).toMatchObject({ pid: 4, isJoining: true });
    expect(readIdentity({ fileSystem, path })).toMatchObject({
      clusterId: cluster.clusterId,
      pid: 4,
    });
    expect(cluster.pids).toEqual([1, 2, 3, 4]);
    expect(await problems(cluster)).toEqual([undefined, undefined, undefined, undefined]);
  });

  it('is refused for its missing data if that is lost, and not for its settings (P10)', async () => {
    const { cluster, layout } = await create();
    for (const pid of [4, 5]) createNode(cluster, { pid, members: [1, 2, 3] });
    rmSync(layout.nodeDataDirectory(4), { recursive: true });
    await expect(startNodes(cluster, { pids: [4] })).rejects.toMatchObject({
      code: 'OMNIKV_DATA_MISSING',
      suggestions: expect.arrayContaining([expect.stringContaining('member replace 4')]),
    });
  });

  it('inherits the timing and storage settings of the other nodes', async () => {
    const { cluster, layout } = await create();
    for (const pid of cluster.pids) {
      const file = layout.nodeConfigFile(pid);
      const text = readFileSync(file, 'utf8')
        .replace('# tick_ms = 10', 'tick_ms = 20')
        .replace('# sync = "always"', 'sync = "never"');
      writeFileSync(file, text);
    }
    createNode(cluster, { pid: 4, members: [1, 2, 3] });
    const made = loadNodeConfig({ fileSystem, layout, features: CLUSTER_FEATURES, pid: 4 });
    expect(made).toMatchObject({ tickMs: 20, sync: 'never' });
    expect(made.omniPaxos.peers).toEqual([1, 2, 3]);
  });

  it('is completed by the next command if the first one died partway', async () => {
    const { cluster, layout } = await create();
    createNode(cluster, { pid: 4, members: [1, 2, 3] });
    const { dirId } = readIdentity({ fileSystem, path: layout.nodeDataDirectory(4) });
    rmSync(layout.nodeConfigFile(4));
    expect(joiningPids(cluster, IN_FORCE)).toEqual([4]);
    // Node 3 has left meanwhile.
    createNode(cluster, { pid: 4, members: [1, 2] });
    expect(readIdentity({ fileSystem, path: layout.nodeDataDirectory(4) }).dirId).toBe(dirId);
    expect(cluster.pids).toEqual([1, 2, 3, 4]);
    expect(await problems(cluster)).toEqual([undefined, undefined, undefined, undefined]);
  });
});

describe('a node that was removed', () => {
  it("has its files moved aside, and the remaining nodes' files stay consistent", async () => {
    const { cluster, layout } = await create();
    createNode(cluster, { pid: 4, members: [1, 2, 3] });
    const movedTo = retireNode(cluster, 2);
    expect(existsSync(join(movedTo, 'node2', 'IDENTITY'))).toBe(true);
    expect(existsSync(join(movedTo, 'config', 'node2.toml'))).toBe(true);
    expect(cluster.pids).toEqual([1, 3, 4]);
    expect(existsSync(layout.nodeDataDirectory(2))).toBe(false);
    // The files of nodes 1 and 3 still name node 2, because they record the initial members.
    for (const pid of [1, 3]) {
      writeFileSync(
        join(layout.nodeDataDirectory(pid), 'members.json'),
        JSON.stringify({
          ...{ configurationId: 1, pid, peers: [1, 2, 3].filter((peer) => peer !== pid) },
          ...{ readQuorumSize: 2, writeQuorumSize: 2 },
        }),
      );
    }
    expect(await problems(cluster)).toEqual([undefined, undefined, undefined]);
    expect(
      findCluster({ features: CLUSTER_FEATURES, directory: cluster.layout.directory }).pids,
    ).toEqual([1, 3, 4]);
  });

  it('has its configuration moved aside even if its disk is lost', async () => {
    const { cluster, layout } = await create();
    rmSync(layout.nodeDataDirectory(2), { recursive: true });
    const movedTo = retireNode(cluster, 2);
    expect(existsSync(join(movedTo, 'config', 'node2.toml'))).toBe(true);
  });
});
