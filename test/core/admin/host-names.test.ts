/** Nodes are named by their ids or their hosts, and a name never selects a node by guessing. */

import { describe, expect, it } from 'vitest';

import { hostNames } from '../../../src/core/admin/nodes/host-names.ts';
import type { ManagedCluster } from '../../../src/core/admin/nodes/managed-cluster.ts';
import { requireNode, resolveNode } from '../../../src/core/admin/nodes/named-nodes.ts';
import { resolveSelectors } from '../../../src/core/admin/nodes/selectors.ts';
import { describeSilence, waitNotice } from '../../../src/core/admin/nodes/wait-notice.ts';

type Addresses = Readonly<Record<number, string | undefined>>;

const nodesAt = (addresses: Addresses) =>
  Object.entries(addresses).map(([pid, address]) => ({ pid: Number(pid), address }));

const AWKWARD = nodesAt({
  1: 'db1.fra.example:16664',
  2: 'db1.ams.example:16664',
  3: 'db10.example.:16664',
  4: '10.0.0.4:16664',
  5: '[2001:db8::5]:16664',
  6: 'shared:1',
  7: 'shared:2',
  8: 'node1:16664',
  9: 'leader:16664',
  10: 'node10:16664',
  11: '7.example:16664',
  12: undefined,
});

describe('a name', () => {
  it.each([
    ['db1.fra', 1],
    ['DB1.Ams.Example.', 2],
    ['db10', 3],
    ['db10.example:16664', 3],
    ['10.0.0.4', 4],
    ['2001:0db8:0::5', 5],
    ['[2001:db8::5]:16664', 5],
    ['shared:2', 7],
    ['7', 7],
    ['node1:16664', 8],
    ['node10', 10],
    ['node12', 12],
  ])('%s selects node %i', (word, pid) => {
    expect(requireNode(word, AWKWARD)).toBe(pid);
  });

  it.each([
    ['db1', 'could mean node 1 or 2'],
    ['shared', 'could mean node 6 or 7'],
    ['node1', 'could mean node 1 or 8'],
    ['db', 'there is no node "db"'],
    ['db10.other', 'there is no node'],
    ['db10:1', 'there is no node'],
    ['10.0', 'there is no node'],
    ['', 'there is no node ""'],
  ])('%j is rejected with the list of nodes', (word, reason) => {
    expect(() => requireNode(word, AWKWARD)).toThrow(reason);
    expect(() => requireNode(word, AWKWARD)).toThrow('(nodes 1 at db1.fra.example:16664, 2 at');
  });

  it('that status shows is short, and selects the node beside which it is shown', () => {
    const names = hostNames(AWKWARD);
    expect([...names.values()].join(' ')).toBe(
      'db1.fra db1.ams db10 10.0.0.4 2001:db8::5 shared:1 shared:2 node1:16664 leader:16664 node10 7.example',
    );
    for (const [pid, name] of names) expect(requireNode(name, AWKWARD)).toBe(pid);
  });
});

/** Node 1 is on this host. The list of members is `stored` until a node is asked, and then `current`. */
function clusterOf(stored: Addresses, current: Addresses) {
  let addresses = stored;
  const send = () => Promise.resolve((addresses = current));
  return {
    pids: [1],
    network: {
      isEnabled: true,
      get remotePids() {
        return nodesAt(addresses).flatMap(({ pid }) => (pid === 1 ? [] : pid));
      },
      addressOf: (pid: number) => addresses[pid],
    },
    configuredAddressOf: () => Promise.resolve('db1:16664'),
    connect: () => Promise.resolve({ send, close: () => undefined }),
  } as unknown as ManagedCluster;
}

describe('a command', () => {
  const swapped = () => clusterOf({ 2: 'db2:1', 3: 'db3:1' }, { 2: 'db3:1', 4: 'db2:1' });
  const select = (cluster: ManagedCluster, word: string, scope: 'host' | 'cluster') =>
    resolveSelectors(cluster, { selectors: [word], fallback: 'all', scope });

  it('on members uses the current addresses, and not the stored ones', async () => {
    expect(await select(swapped(), 'db3', 'cluster')).toEqual([2]);
    expect(await select(swapped(), 'db2,1', 'cluster')).toEqual([1, 4]);
    expect(await resolveNode(swapped(), 'db2', { isFresh: true })).toBe(4);
  });

  it("on processes finds this host's node in its file, while no node answers", async () => {
    const down = { ...swapped(), connect: () => Promise.reject(new Error('must not connect')) };
    expect(await select(down, 'db1', 'host')).toEqual([1]);
  });

  it('on processes says where the node of another host runs', async () => {
    await expect(select(swapped(), 'db2', 'host')).rejects.toThrow('node 4 runs at db2:1');
  });

  it('says why it waits after two seconds, and repeats no reason', () => {
    const told: string[] = [];
    let nowMs = 0;
    const notice = waitNotice(
      (step) => told.push(`${nowMs} ${step}`),
      () => nowMs,
    );
    for (; nowMs < 10_000; nowMs += 500) notice(nowMs < 3_000 ? 'a' : 'b');
    expect(told).toEqual(['2000 waiting, because a', '4000 waiting, because b']);
  });
});

it('says only once that a node does not answer', () => {
  expect(describeSilence(2, 'node 2 does not answer')).toBe('node 2 does not answer');
  expect(describeSilence(2, 'EACCES')).toBe('node 2 does not answer: EACCES');
});
