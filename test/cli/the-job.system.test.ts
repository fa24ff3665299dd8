/** The basic workflow on real processes, real sockets and a real disk, from start to destroy. */

import { mkdirSync, readdirSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { withoutProgress } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

interface NodeJson {
  readonly pid: number;
  readonly state: string;
  readonly role: string | null;
}

const ODD_NAME = `"größe" it's 数据 😀`;
const NO_QUORUM_NOTE = '1 of 3 nodes running, and a leader needs 2: no writes until omnikv';

describe('three nodes in a directory with an odd name, 200 characters deep', () => {
  const cluster = new TempCluster(`${'d'.repeat(99)}/${'e'.repeat(99)}/${ODD_NAME}`);
  afterAll(async () => await cluster.dispose());
  let down: string[];

  it('start in an empty directory creates them, says so, and suggests the next step', async () => {
    mkdirSync(cluster.path('.git'));
    const { status, stdout, stderr } = await cluster.run(['start']);
    expect(status, stderr).toBe(0);
    expect(stdout).toMatch(/^this directory was empty: made a cluster of 3 nodes in it\n/);
    expect(stdout).toMatch(/3 of 3 nodes running\n$/);
    expect(stderr).toContain('next: omnikv put name alice\n');
    expect(stderr).toContain(
      'the nodes keep running when this terminal closes; to stop them: omnikv stop\n',
    );
  });

  it('a directory below belongs to the cluster, however empty', async () => {
    const below = cluster.path('below');
    mkdirSync(below);
    const { status, stderr } = await cluster.run(['start'], { cwd: below });
    expect(status).toBe(0);
    expect(stderr).toContain(
      `this is the cluster of ${cluster.directory}; to create one here: omnikv init`,
    );
    expect(readdirSync(below)).toEqual([]);
  });

  it('put, get, crash and recover work, and succeed with a note if there is nothing to do (U7)', async () => {
    const noted = (note: string) => ({ status: 0, stderr: expect.stringContaining(note) });
    expect(await cluster.ok('put', 'key', '5')).toBe('');
    expect(await cluster.ok('get', 'key')).toBe('5');
    await cluster.ok('crash', '2');
    expect(await cluster.run(['crash', '2'])).toMatchObject(noted('node 2 was already down'));
    expect(await cluster.ok('recover', '2')).toMatch(
      /node 2 recovered: \d+ entr(?:y|ies) from its disk/,
    );
    expect(await cluster.run(['recover', '2'])).toMatchObject(noted('node 2 is already running'));
    const again = await cluster.run(['start']);
    expect([again.status, withoutProgress(again.stderr)]).toEqual([
      0,
      'no node is down, so none was started\n',
    ]);
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('work when the leader crashes, and a command warns only if it removes the quorum', async () => {
    await cluster.ok('put', 'key', '6');
    expect((await cluster.run(['crash', 'leader'])).stderr).not.toContain('no writes');
    expect(await cluster.ok('get', 'key')).toBe('6');
    await cluster.ok('put', 'key', '7');
    expect((await cluster.run(['pause', 'leader'])).stderr).toContain(
      `${NO_QUORUM_NOTE} recover\n`,
    );
    await cluster.ok('resume');
    await cluster.ok('recover');
    expect(await cluster.ok('get', 'key')).toBe('7');
    await cluster.ok('pause', '1');
    expect((await cluster.run(['pause', '2'])).stderr).toContain(`${NO_QUORUM_NOTE} resume\n`);
    await cluster.ok('resume');
  });

  it('status shows the nodes, and exits with 0 if they are healthy', async () => {
    expect(await cluster.ok('wait', '--for', 'synced')).toMatch(/^all well: node \d leads/);
    const nodes = (await cluster.statusOnce(0)).nodes as NodeJson[];
    expect(nodes.map(({ pid, state }) => [pid, state])).toEqual([
      [1, 'running'],
      [2, 'running'],
      [3, 'running'],
    ]);
    expect(nodes.filter(({ role }) => role === 'leader')).toHaveLength(1);
  });

  it('without a quorum, requests fail and status exits with 69', async () => {
    await cluster.ok('put', 'two', '2');
    await cluster.ok('crash', 'followers');
    const refused = await cluster.json('put', 'two', '3', '--timeout', '1s');
    expect(refused.error?.code).toMatch(/^OMNIKV_(NO_QUORUM|UNKNOWN_OUTCOME|TIMEOUT|NOT_LEADER)$/);
    const read = await until(async () => {
      const answer = await cluster.json('get', 'two', '--timeout', '1s');
      // A busy node may not answer within a second.
      return answer.error?.code !== 'OMNIKV_TIMEOUT' && answer;
    }, 'an answer');
    const nodes = (await cluster.statusOnce(69)).nodes as NodeJson[];
    expect(nodes).toHaveLength(3);
    down = nodes.filter(({ state }) => state === 'down').map(({ pid }) => String(pid));
    expect(read.error?.code).toBe('OMNIKV_NO_QUORUM');
    expect(read.error?.suggestions[0]).toBe(`omnikv recover ${down.join()}`);
  });

  it('with one node down, they serve again and status exits with 3', async () => {
    expect(await cluster.ok('recover', down.shift()!)).toMatch(
      /node \d leads; 2 of 3 nodes running/,
    );
    expect(await cluster.ok('get', 'two')).toMatch(/^[23]$/);
    const { error } = await cluster.statusOnce(3);
    expect(error?.code).toBe('OMNIKV_DEGRADED');
    expect(error?.suggestions).toContain(`omnikv recover ${down[0]}`);
    const table = await until(async () => {
      const answer = await cluster.run(['status']);
      return answer.status === 3 && answer;
    }, 'status 3');
    expect(table.stdout).toContain('NODE');
  });

  it('a rolling restart begins with the node that is down, which the quorum needs', async () => {
    const running = ['1', '2', '3'].filter((pid) => pid !== down[0]);
    const refused = await cluster.json('restart', ...running, '--rolling');
    expect([refused.status, refused.error?.message]).toEqual([
      3,
      expect.stringContaining(`node ${down[0]}`),
    ]);
    await cluster.ok('recover');
    await cluster.ok('crash', '3');
    await cluster.ok('restart', '--rolling');
    await cluster.statusOnce(0);
    expect(await cluster.ok('get', 'key')).toBe('7');
  });

  it('stop ends every process, and each command then reports the cluster as stopped', async () => {
    await cluster.ok('stop');
    expect(cluster.livingProcesses()).toEqual([]);
    await cluster.ok('stop');
    for (const args of [['get', 'n'], ['put', 'n', '1'], ['scan']]) {
      // On a slow machine, stderr also contains progress lines.
      expect((await cluster.run(args)).stderr).toMatch(
        /OMNIKV_UNREACHABLE the cluster is stopped: none of its nodes is running\n {2}try: omnikv start\n$/,
      );
    }
  });

  it('a lone recovered node says what is missing, and start brings back the others and the data', async () => {
    expect(await cluster.ok('recover', '1')).toMatch(
      /node 1 is up at 0\.\.\d+, waiting for a quorum \(1 of 3 runs\); next: omnikv recover 2/,
    );
    expect(await cluster.ok('start')).not.toContain('made a cluster');
    expect(await cluster.ok('get', 'key')).toBe('7');
  });

  it('crash all kills every node, and destroy accepts what is left', async () => {
    await cluster.ok('crash', 'all');
    expect(cluster.livingProcesses()).toEqual([]);
    await cluster.ok('destroy', '--yes');
  });
});

describe('a cluster of one in a short directory with an odd name', () => {
  const cluster = new TempCluster(ODD_NAME);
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

  it('is stopped by destroy', async () => {
    await cluster.ok('destroy', '--yes');
    expect(cluster.livingProcesses()).toEqual([]);
  });
});
