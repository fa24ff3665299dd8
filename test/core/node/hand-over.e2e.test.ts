/**
 * Leadership moves between real processes while clients write: by `leader move`, and when the
 * leader is stopped (E8, S1).
 */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TempCluster } from '../../support/temp-cluster.ts';
import { pace, until } from '../../support/until.ts';
import { endpointsOf } from '../../support/endpoints.ts';
import { openHandle, type Client } from '../../support/handle.ts';

const cluster = new TempCluster();
let client: Client;

beforeAll(async () => {
  await cluster.startWithSteadyLeader(3);
  const toml = readFileSync(cluster.path('config', 'cluster.toml'), 'utf8');
  const clusterId = /cluster_id\s*=\s*"([^"]+)"/.exec(toml)?.[1] ?? '';
  const nodes = endpointsOf({
    1: cluster.path('run/node1.sock'),
    2: cluster.path('run/node2.sock'),
    3: cluster.path('run/node3.sock'),
  });
  client = openHandle({ clusterId, nodes, deadlineMs: 60_000 });
});
afterAll(async () => {
  client.close();
  await cluster.dispose();
});

async function leader(): Promise<number> {
  await cluster.ok('wait', '--for', 'leader');
  return (await cluster.json('leader')).leader as number;
}

function logOf(pid: number): readonly { readonly event: string }[] {
  const text = readFileSync(cluster.path('logs', `node${pid}.log`), 'utf8');
  const lines = text.split('\n').filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as { readonly event: string });
}

function countOf(event: string): number {
  const lines = [1, 2, 3].flatMap((pid) => logOf(pid));
  return lines.filter((line) => line.event === event).length;
}

/** Increments a counter while `work` runs. Every increment must be applied exactly once. */
async function whileWriting(key: string, work: () => Promise<void>): Promise<void> {
  let isOver = false;
  let acknowledged = 0n;
  const writers = Array.from({ length: 8 }, async () => {
    while (!isOver) {
      await client.increment(key);
      acknowledged += 1n;
      await pace();
    }
  });
  await work();
  isOver = true;
  await Promise.all(writers);
  expect((await client.get(key))?.value).toEqual({ kind: 'u64', value: acknowledged });
}

describe('leader move', () => {
  it('E8: moves leadership repeatedly under load, and neither loses nor duplicates a write', async () => {
    const before = countOf('took-over');
    let moves = 0;
    await whileWriting('moved', async () => {
      for (let i = 0; i < 9; i++) {
        const next = ((await leader()) % 3) + 1;
        const { status, stdout, stderr } = await cluster.run(['leader', 'move', String(next)]);
        expect(status, stderr).toBe(0);
        // An election may have made that node the leader meanwhile.
        if (stdout === '') expect(stderr).toContain('is already the leader');
        else {
          expect(stdout).toMatch(new RegExp(`^node ${next} leads, node \\d has handed over$`, 'm'));
          moves += 1;
        }
      }
    });
    expect(moves).toBeGreaterThan(0);
    await until(() => countOf('took-over') - before >= moves, 'each move in a log');
  });

  it('picks a successor if none is named, accepts the current leader, and rejects unknown nodes', async () => {
    const first = await leader();
    const { outcome, from, leader: second } = await cluster.json('leader', 'move');
    expect({ outcome, from }).toEqual({ outcome: 'moved', from: first });
    expect(second).not.toBe(first);
    const again = await cluster.run(['leader', 'move', String(second)]);
    expect(again).toMatchObject({ status: 0, stdout: '' });
    expect(again.stderr).toMatch(/is already the leader/);
    expect((await cluster.run(['leader', 'move', '9'])).status).toBe(64);
    expect((await cluster.run(['leader', 'move', 'all'])).status).toBe(64);
  });

  it('names the node that is down, and what to do', async () => {
    const down = ((await leader()) % 3) + 1;
    await cluster.ok('crash', String(down));
    const { status, error } = await cluster.json('leader', 'move', String(down));
    expect(status).toBe(69);
    expect(error?.code).toBe('OMNIKV_NODE_DOWN');
    await cluster.ok('recover');
  });
});

describe('stop', () => {
  it('S1: a leader that is stopped hands over first, and no write fails', async () => {
    await cluster.ok('wait', '--for', 'synced');
    const before = countOf('took-over');
    await whileWriting('stopped', async () => {
      for (let i = 0; i < 3; i++) {
        const stopped = await leader();
        await cluster.ok('stop', String(stopped));
        expect(await leader()).not.toBe(stopped);
        await cluster.ok('recover');
        await cluster.ok('wait', '--for', 'synced');
      }
    });
    // A stopping leader waits only briefly, so on a busy machine some stops end in an election.
    // test/core/node/replica/hand-over.test.ts covers the hand-over itself in virtual time.
    await until(() => countOf('took-over') > before, 'a hand-over in a log');
  });

  it('stops a whole cluster, after which the leader commands exit with 69', async () => {
    await cluster.ok('stop');
    expect((await cluster.run(['leader'])).status).toBe(69);
    expect((await cluster.run(['leader', 'move'])).status).toBe(69);
    await cluster.ok('start');
  });
});

describe('status', () => {
  it('R8: reports the event loop delay of each node', async () => {
    const { nodes } = await cluster.json('status');
    for (const { loopDelay } of nodes as { loopDelay: { p99Ms: number; maxMs: number } }[]) {
      expect(loopDelay.p99Ms).toBeGreaterThanOrEqual(0);
      expect(loopDelay.maxMs).toBeGreaterThanOrEqual(loopDelay.p99Ms);
    }
    expect(await cluster.ok('status', '--detail')).toMatch(
      /^node 1: event loop late by [\d.]+ ms \(p99\), [\d.]+ ms at most$/m,
    );
  });
});
