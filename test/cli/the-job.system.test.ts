/** The basic workflow on real processes, real sockets and a real disk, from init to recover. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

interface NodeJson {
  readonly pid: number;
  readonly osPid: number | null;
  readonly state: string;
  readonly role: string | null;
}

/**
 * Retries until the command exits with this status, because the status may change while followers
 * reconnect.
 */
async function askedUntil<A extends { readonly status: number | null }>(
  exit: number,
  ask: () => Promise<A>,
): Promise<A> {
  return await until(async () => {
    const answer = await ask();
    return answer.status === exit && answer;
  }, `status ${exit}`);
}

describe('the basic workflow', () => {
  const cluster = new TempCluster();
  afterAll(async () => await cluster.dispose());

  beforeAll(async () => {
    await cluster.ok('init', '--nodes', '3');
    await cluster.ok('start');
  });

  it('works: put, get, crash 2, recover 2, get', async () => {
    expect(await cluster.ok('put', 'key', '5')).toBe('');
    expect(await cluster.ok('get', 'key')).toBe('5');
    await cluster.ok('crash', '2');
    expect(await cluster.ok('recover', '2')).toMatch(
      /node 2 recovered: \d+ entr(?:y|ies) from its disk/,
    );
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('works when the leader crashes', async () => {
    await cluster.ok('put', 'key', '6');
    await cluster.ok('crash', 'leader');
    expect(await cluster.ok('get', 'key')).toBe('6');
    await cluster.ok('put', 'key', '7');
    await cluster.ok('recover');
    expect(await cluster.ok('get', 'key')).toBe('7');
  });

  it('works when two nodes crash one after the other', async () => {
    await cluster.ok('put', 'two', '2');
    await cluster.ok('crash', '1');
    await cluster.ok('crash', '2');
    const refused = await cluster.json('put', 'two', '3', '--timeout', '1s');
    expect(refused.error?.code).toMatch(/^OMNIKV_(NO_QUORUM|UNKNOWN_OUTCOME|TIMEOUT|NOT_LEADER)$/);
    const read = await until(async () => {
      const answer = await cluster.json('get', 'two', '--timeout', '1s');
      // A busy node may not answer within a second.
      return answer.error?.code !== 'OMNIKV_TIMEOUT' && answer;
    }, 'an answer');
    expect(read.error?.code).toBe('OMNIKV_NO_QUORUM');
    expect(read.error?.suggestions[0]).toBe('omnikv recover 1,2');
    const first = await cluster.ok('recover', '1');
    expect(first).toMatch(/node \d leads; 2 of 3 nodes running/);
    await cluster.ok('recover');
    expect(await cluster.ok('get', 'two')).toMatch(/^[23]$/);
    expect(await cluster.ok('wait', '--for', 'synced')).toMatch(/^all well: node \d leads/);
  });

  it('survives stop and start', async () => {
    await cluster.ok('put', 'before', '1');
    await cluster.ok('stop');
    expect(cluster.livingProcesses()).toEqual([]);
    await cluster.ok('stop');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'before')).toBe('1');
    const again = await cluster.run(['start']);
    expect(again.status).toBe(0);
  });

  it('shows the nodes in status, which exits with 0 if healthy, 3 if degraded and 69 without a quorum', async () => {
    await cluster.ok('wait', '--for', 'synced');
    const healthy = await cluster.statusOnce(0);
    const nodes = healthy.nodes as NodeJson[];
    expect(nodes.map(({ pid, state }) => [pid, state])).toEqual([
      [1, 'running'],
      [2, 'running'],
      [3, 'running'],
    ]);
    expect(nodes.filter(({ role }) => role === 'leader')).toHaveLength(1);
    await cluster.ok('crash', 'followers');
    const noQuorum = await cluster.statusOnce(69);
    expect(noQuorum.nodes).toHaveLength(3);
    const down = (noQuorum.nodes as NodeJson[])
      .filter(({ state }) => state === 'down')
      .map(({ pid }) => pid);
    const note = await cluster.ok('recover', String(down[0]));
    expect(note).toMatch(/2 of 3 nodes running/);
    const degraded = await cluster.statusOnce(3);
    expect(degraded.error?.code).toBe('OMNIKV_DEGRADED');
    expect(degraded.error?.suggestions).toContain(`omnikv recover ${down[1]}`);
    const table = await askedUntil(3, () => cluster.run(['status']));
    expect(table.stdout).toContain('NODE');
    await cluster.ok('recover');
    expect((await cluster.statusOnce(0)).ok).toBe(true);
  });

  it('restarts, all at once or rolling, without losing anything', async () => {
    await cluster.ok('restart', '2');
    await cluster.ok('restart', '--rolling');
    // The node that is down must restart first, or stopping the next one would lose the quorum.
    await cluster.ok('crash', '3');
    const refused = await cluster.json('restart', '1', '2', '--rolling');
    expect([refused.status, refused.error?.message]).toEqual([
      3,
      expect.stringContaining('node 3'),
    ]);
    await cluster.ok('restart', '--rolling');
    await cluster.statusOnce(0);
    expect(await cluster.ok('get', 'before')).toBe('1');
  });

  it('says what is missing when a lone node is recovered', async () => {
    await cluster.ok('crash', 'all');
    const note = await cluster.ok('recover', '1');
    expect(note).toMatch(
      /node 1 is up at 0\.\.\d+, waiting for a quorum \(1 of 3 runs\); next: omnikv recover 2/,
    );
    await cluster.ok('recover');
    expect(await cluster.ok('get', 'before')).toBe('1');
  });

  it('succeeds with a note if there is nothing to do (U7)', async () => {
    const recovered = await cluster.run(['recover', '2']);
    expect(recovered.status).toBe(0);
    expect(recovered.stderr).toContain('node 2 is already running');
    await cluster.ok('crash', '3');
    const crashed = await cluster.run(['crash', '3']);
    expect(crashed.status).toBe(0);
    expect(crashed.stderr).toContain('node 3 was already down');
    await cluster.ok('recover', '3');
  });
});

describe('the basic workflow in unusual directories', () => {
  it.concurrent.each([
    ['with spaces, quotes and letters that are not ASCII', `"größe" it's 数据 😀`],
    ['200 characters deep', `${'d'.repeat(99)}/${'e'.repeat(99)}`],
  ])('%s', async (_name, directory) => {
    const cluster = new TempCluster(directory);
    try {
      await cluster.ok('init', '--nodes', '3');
      await cluster.ok('start');
      await cluster.ok('put', 'key', '5');
      await cluster.ok('crash', '2');
      await cluster.ok('recover', '2');
      expect(await cluster.ok('get', 'key')).toBe('5');
      await cluster.ok('destroy', '--yes');
      expect(cluster.livingProcesses()).toEqual([]);
    } finally {
      await cluster.dispose();
    }
  });
});

describe('a cluster of one', () => {
  const cluster = new TempCluster();
  afterAll(async () => await cluster.dispose());

  it('serves, crashes and recovers alone', async () => {
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start');
    await cluster.ok('put', 'key', '18446744073709551615');
    await cluster.ok('crash', '1');
    await cluster.ok('recover');
    expect(await cluster.ok('get', 'key')).toBe('18446744073709551615');
  });

  it('refuses --force while it runs, and moves the data aside once it is stopped', async () => {
    const refused = await cluster.json('init', '--nodes', '1', '--force');
    expect(refused.error?.code).toBe('OMNIKV_CLUSTER_RUNNING');
    await cluster.ok('stop');
    const made = await cluster.json('init', '--nodes', '1', '--force');
    expect(String(made.movedTo)).toContain('data.old-');
    await cluster.ok('start');
    expect((await cluster.json('get', 'key')).status).toBe(4);
  });
});
