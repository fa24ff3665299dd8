/**
 * Adding and removing members of a running cluster, with real nodes, lost disks and killed
 * commands.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findCluster } from '../../../src/core/cluster/index.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { IS_WHOLE_SWEEP } from '../../support/sweep.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { pace, until } from '../../support/until.ts';
import { connectToCluster, type Client } from '../../support/handle.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const WRITERS = 4;
const READS = 500;

let cluster: TempCluster;
let load: Load;

/** Writers that use a new key for each write. Every acknowledged key must survive. */
class Load {
  readonly acknowledged = Array.from({ length: WRITERS }, () => 0);
  readonly #client: Client;
  readonly #writers: readonly Promise<void>[];
  #isOver = false;

  constructor(client: Client) {
    this.#client = client;
    this.#writers = this.acknowledged.map((_, writer) => this.#write(writer));
  }

  async hasGoneOn(): Promise<void> {
    const before = [...this.acknowledged];
    await until(() => before.every((count, i) => this.acknowledged[i]! > count), 'writes go on');
  }

  /** Writes enough data that every node takes a snapshot. */
  async fill(): Promise<void> {
    const value = { kind: 'bytes', value: new Uint8Array(1_000_000) } as const;
    for (let i = 0; i < 24; i++) await this.#client.put(`large${i}`, value);
    await until(
      () => [1, 2, 3].every((pid) => snapshotFiles(pid).join().includes('.snap')),
      'snapshots',
    );
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#writers);
    for (const [writer, count] of this.acknowledged.entries()) {
      for (let from = 1; from <= count; from += READS) {
        const numbers = Array.from(
          { length: Math.min(READS, count + 1 - from) },
          (_, i) => from + i,
        );
        const found = await Promise.all(
          numbers.map((n) => this.#client.get(`writer${writer}:${n}`)),
        );
        expect(found.map((item) => Number(item?.value.value))).toEqual(numbers);
      }
    }
    this.#client.close();
  }

  async #write(writer: number): Promise<void> {
    while (!this.#isOver) {
      const next = BigInt(this.acknowledged[writer]! + 1);
      // While no node runs, calls fail at once. A value that may have been stored is stored again.
      const put = () => this.#client.put(`writer${writer}:${next}`, next).catch(() => undefined);
      await until(put, 'a write is acknowledged');
      this.acknowledged[writer]! += 1;
      await pace();
    }
  }
}

async function begin(nodeCount: number): Promise<void> {
  await cluster.ok('init', '--nodes', String(nodeCount));
  await cluster.ok('start');
  const found = findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory });
  load = new Load(await connectToCluster(found, { deadlineMs: 30_000 }));
}

function snapshotFiles(pid: number): readonly string[] {
  const path = cluster.path('data', `node${pid}`, 'snap');
  return existsSync(path) ? readdirSync(path) : [];
}

function nodeLogs(): string {
  const names = readdirSync(cluster.path('logs'));
  return names.map((name) => readFileSync(cluster.path('logs', name), 'utf8')).join('');
}

/** The priority of the process's session, or undefined if the system has none. */
function priorityOf(osPid: number): string | undefined {
  const path = `/proc/${osPid}/autogroup`;
  return existsSync(path) ? /nice .*/.exec(readFileSync(path, 'utf8'))?.[0] : undefined;
}

async function members(): Promise<unknown> {
  return (await cluster.json('member', 'list')).members;
}

beforeEach(() => {
  cluster = new TempCluster();
});
afterEach(async () => {
  await cluster.dispose();
});

describe('omnikv member', () => {
  it('replaces a node whose disk is lost, in one command, while clients write (P10)', async () => {
    await begin(3);
    await cluster.ok('crash', '2');
    rmSync(cluster.path('data', 'node2'), { recursive: true });
    const refused = await cluster.json('recover', '2');
    expect(refused.error).toMatchObject({ code: 'OMNIKV_DATA_MISSING' });
    expect(refused.error?.suggestions.join()).toContain('omnikv member replace 2');
    await load.hasGoneOn();
    expect(await cluster.json('member', 'replace', '2')).toMatchObject({
      members: [1, 3, 4],
      added: [4],
      removed: [{ pid: 2 }],
    });
    await load.hasGoneOn();
    // The new node is a full member: once node 1 is down, the quorum needs it.
    await cluster.ok('crash', '1');
    await load.hasGoneOn();
    // The new node had a low priority only while it was a learner (S13).
    await cluster.ok('restart', '4');
    expect(new Set(cluster.livingProcesses().map(priorityOf)).size).toBe(1);
    await load.end();
    expect((await cluster.statusOnce(3)).health).toBe('degraded');
  });

  it('replaces several nodes, those that are down first, to keep tolerating failures meanwhile', async () => {
    await begin(3);
    await cluster.ok('crash', '2');
    const killed = spawn(process.execPath, [RUN_JS, 'member', 'replace', '1', '2'], {
      ...{ cwd: cluster.directory, env: cliEnvironment(), stdio: 'ignore' },
    });
    await until(() => readdirSync(cluster.path('data')).includes('node5'), 'one is replaced');
    killed.kill('SIGKILL');
    expect(await members()).toEqual([1, 3, 4]);
    // The same command resumes, although one of the nodes has already left.
    const { members: after, removed } = await cluster.json('member', 'replace', '1', '2');
    expect(after).toEqual([3, 4, 5]);
    expect(removed).toMatchObject([{ pid: 1 }, { pid: 2 }]);
    await load.hasGoneOn();
    await load.end();
    expect((await cluster.statusOnce(0)).health).toBe('healthy');
  });

  it('finds a node whose configuration file is gone, stops it, and replaces it', async () => {
    await begin(3);
    rmSync(cluster.path('config/node2.toml'));
    expect(await cluster.okOnce('status', '--detail')).toMatch(/^2 +\d+/m);
    expect(await cluster.ok('stop')).toContain('node 2 stopped');
    const { status, stderr } = await cluster.run(['start']);
    expect([status, stderr]).toEqual([78, expect.stringContaining('member replace 2')]);
    await cluster.ok('start', '1,3');
    await load.hasGoneOn();
    expect(await cluster.json('member', 'replace', '2')).toMatchObject({ members: [1, 3, 4] });
    await load.hasGoneOn();
    await load.end();
  });

  it('grows from one node to three and five and shrinks again, removing the leader too', async () => {
    await begin(1);
    await cluster.ok('member', 'add', '--count', '2');
    expect(await members()).toEqual([1, 2, 3]);
    await cluster.ok('member', 'add', '--count', '2');
    await load.hasGoneOn();
    expect(await members()).toEqual([1, 2, 3, 4, 5]);
    expect(nodeLogs()).not.toContain('"took-over"');
    await cluster.ok('member', 'remove', 'leader', '1');
    // The leader has handed over before it left, so that writes never wait for two changes at once.
    await until(() => nodeLogs().includes('"took-over"'), 'the hand-over in a log');
    await load.hasGoneOn();
    const [last, other, ...rest] = (await members()) as readonly number[];
    const { stderr } = await cluster.run(['member', 'remove', ...rest.map(String)]);
    expect(stderr).toContain('2 of 2 must run: no node may fail');
    await cluster.ok('member', 'remove', String(other));
    expect(await members()).toEqual([last]);
    await load.hasGoneOn();
    await load.end();
    expect(cluster.livingProcesses()).toHaveLength(1);
  });

  it.each(IS_WHOLE_SWEEP ? ['the leader', 'all nodes'] : ['the leader'])(
    'replaces a lost disk although SIGKILL hits %s while the snapshot is fetched',
    async (who) => {
      await begin(3);
      await load.fill();
      await cluster.ok('crash', '2');
      rmSync(cluster.path('data', 'node2'), { recursive: true });
      await load.hasGoneOn();
      const { leader, nodes } = await cluster.statusOnce(3);
      const { osPid } = (nodes as { pid: number; osPid: number }[]).find(
        ({ pid }) => pid === leader,
      )!;
      const command = spawn(process.execPath, [RUN_JS, 'member', 'replace', '2'], {
        ...{ cwd: cluster.directory, env: cliEnvironment(), stdio: ['ignore', 'ignore', 'pipe'] },
      });
      const ended = Promise.all([once(command, 'exit'), text(command.stderr)]);
      await until(() => snapshotFiles(4).length > 0, 'node 4 fetches');
      const killed = who === 'all nodes' ? cluster.livingProcesses() : [osPid];
      for (const each of killed) process.kill(each, 'SIGKILL');
      await cluster.ok('start', '1,3');
      const [[status], stderr] = (await ended) as [[number], string];
      if (who === 'the leader') expect(status, stderr).toBe(0);
      else {
        // The command is killed together with its new node, as in a power cut.
        expect(stderr).toContain('to resume the change: omnikv member replace 2');
        await cluster.ok('member', 'replace', '2');
      }
      expect(await members()).toEqual([1, 3, 4]);
      expect(await cluster.ok('verify')).toMatch(/^3 nodes have applied/);
      await cluster.ok('crash', '1');
      await load.hasGoneOn();
      await load.end();
      expect(cluster.livingProcesses()).toHaveLength(2);
    },
  );

  it('proposes no change that would lose the quorum, and reports its timeout (M6)', async () => {
    await begin(3);
    await cluster.ok('leader', 'move', '1');
    await cluster.ok('crash', '2');
    await load.hasGoneOn();
    const { status, error } = await cluster.json('member', 'remove', '3', '--timeout', '2s');
    expect([status, error?.message]).toEqual([
      124,
      expect.stringContaining('node 3 did not leave'),
    ]);
    await load.hasGoneOn();
    await load.end();
  });

  it('resumes after a killed command, even if the leader or all nodes died meanwhile', async () => {
    await begin(3);
    const killed = spawn(process.execPath, [RUN_JS, 'member', 'replace', '3'], {
      ...{ cwd: cluster.directory, env: cliEnvironment(), stdio: 'ignore' },
    });
    await until(() => readdirSync(cluster.path('data')).includes('node4'), 'node 4 is made');
    killed.kill('SIGKILL');
    await cluster.ok('crash', 'all');
    await cluster.ok('start');
    const again = cluster.json('member', 'replace', '3');
    await cluster.run(['crash', 'leader']);
    await cluster.run(['recover']);
    await again;
    const { members: after } = await cluster.json('member', 'replace', '3');
    expect(after ?? (await members())).toEqual([1, 2, 4]);
    await load.hasGoneOn();
    await load.end();
  });
});
