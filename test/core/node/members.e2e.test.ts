/**
 * Adding and removing members of a running cluster, with real nodes, lost disks and killed
 * commands.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest';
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
let loadCount = 0;

/** Writers that use a new key for each write. Every acknowledged key must survive. */
class Load {
  readonly acknowledged = Array.from({ length: WRITERS }, () => 0);
  readonly #prefix = `load${loadCount++}:`;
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

  /** Writes enough data that these nodes take a snapshot. */
  async fill(pids: readonly number[]): Promise<void> {
    const value = { kind: 'bytes', value: new Uint8Array(1_000_000) } as const;
    for (let i = 0; i < 24; i++) await this.#client.put(`large${i}`, value);
    await until(
      () => pids.every((pid) => snapshotFiles(pid).join().includes('.snap')),
      'snapshots',
    );
  }

  /** Checks that writes still succeed, and that every acknowledged one is there. */
  async end(): Promise<void> {
    await this.hasGoneOn();
    this.#isOver = true;
    await Promise.all(this.#writers);
    for (const [writer, count] of this.acknowledged.entries()) {
      for (let from = 1; from <= count; from += READS) {
        const numbers = Array.from(
          { length: Math.min(READS, count + 1 - from) },
          (_, i) => from + i,
        );
        const found = await Promise.all(
          numbers.map((n) => this.#client.get(`${this.#prefix}${writer}:${n}`)),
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
      const put = () =>
        this.#client.put(`${this.#prefix}${writer}:${next}`, next).catch(() => undefined);
      await until(put, 'a write is acknowledged');
      this.acknowledged[writer]! += 1;
      await pace();
    }
  }
}

async function begin(nodeCount: number): Promise<void> {
  cluster = new TempCluster();
  await cluster.ok('init', '--nodes', String(nodeCount));
  await cluster.ok('start');
}

async function startLoad(): Promise<Load> {
  const found = findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory });
  const load = new Load(await connectToCluster(found, { deadlineMs: 30_000 }));
  await load.hasGoneOn();
  return load;
}

/** Runs `member replace` in a process that a test can kill. */
function spawnReplace(...words: readonly (number | string)[]) {
  return spawn(process.execPath, [RUN_JS, 'member', 'replace', ...words.map(String)], {
    cwd: cluster.directory,
    env: cliEnvironment(),
  });
}

async function killOnceCreated(command: ChildProcess, pid: number): Promise<void> {
  await until(() => existsSync(cluster.path('data', `node${pid}`)), `node ${pid} to be created`);
  command.kill('SIGKILL');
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

async function members(): Promise<readonly number[]> {
  return (await cluster.json('member', 'list')).members as readonly number[];
}

it('a cluster grows from one node to three and five and shrinks again, removing the leader too', async () => {
  onTestFinished(() => cluster.dispose());
  await begin(1);
  const load = await startLoad();
  // The new nodes must outlive the command's process.
  const added = await cluster.run(['member', 'add', '--count', '2'], { process: 'own' });
  expect(added.status, added.stderr).toBe(0);
  expect(await members()).toEqual([1, 2, 3]);
  expect(cluster.livingProcesses()).toHaveLength(3);
  await cluster.ok('member', 'add', '--count', '2');
  await load.hasGoneOn();
  expect(await members()).toEqual([1, 2, 3, 4, 5]);
  expect(nodeLogs()).not.toContain('"took-over"');
  await cluster.ok('member', 'remove', 'leader', '1');
  // The leader has handed over before it left, so that writes never wait for two changes at once.
  await until(() => nodeLogs().includes('"took-over"'), 'the hand-over in a log');
  await load.hasGoneOn();
  const [last, other, ...rest] = await members();
  const { stderr } = await cluster.run(['member', 'remove', ...rest.map(String)]);
  expect(stderr).toContain('2 of 2 must run: no node may fail');
  await cluster.ok('member', 'remove', String(other));
  expect(await members()).toEqual([last]);
  await load.end();
  expect(cluster.livingProcesses()).toHaveLength(1);
});

// Each test begins with the members that the previous one has left.
describe('in a cluster of three nodes, while clients write', () => {
  let load: Load;
  beforeAll(() => begin(3));
  beforeEach(async () => void (load = await startLoad()));
  afterEach(() => load.end());
  afterAll(() => cluster.dispose());

  it('a node whose configuration file is gone is found and stopped, and start advises its replacement', async () => {
    rmSync(cluster.path('config/node2.toml'));
    expect(await cluster.okOnce('status', '--detail')).toMatch(/^2 +\d+/m);
    expect(await cluster.ok('stop')).toContain('node 2 stopped');
    const { status, stderr } = await cluster.run(['start']);
    expect([status, stderr]).toEqual([78, expect.stringContaining('member replace 2')]);
    await cluster.ok('start', '1,3');
  });

  it('member remove proposes no change that would lose the quorum, and reports its timeout (M6)', async () => {
    await cluster.ok('leader', 'move', '1');
    const { status, error } = await cluster.json('member', 'remove', '3', '--timeout', '2s');
    expect([status, error?.message]).toEqual([
      124,
      expect.stringContaining('node 3 did not leave'),
    ]);
  });

  it('member replace turns a new node into a full member, in one command', async () => {
    expect(await cluster.json('member', 'replace', '2')).toMatchObject({
      members: [1, 3, 4],
      added: [4],
      removed: [{ pid: 2 }],
    });
    // The new node had a low priority only while it was a learner (S13).
    await cluster.ok('restart', '4');
    expect(new Set(cluster.livingProcesses().map(priorityOf)).size).toBe(1);
    // Once node 3 is down, the quorum needs the new node.
    await cluster.ok('cut', '3-others');
    await cluster.ok('crash', '3');
    await load.hasGoneOn();
    expect((await cluster.statusOnce(3)).health).toBe('degraded');
  });

  // Node 3 has died behind a cut. The other nodes report the lost connection only when the cut ends,
  // and must not take that node for an older release meanwhile (M6).
  it('member replace begins with the nodes that are down, to keep tolerating failures', async () => {
    await killOnceCreated(spawnReplace(1, 3), 6);
    expect(await members()).toEqual([1, 4, 5]);
    // The same command resumes, although one of the nodes has already left.
    const { members: after, removed } = await cluster.json('member', 'replace', '1', '3');
    expect(after).toEqual([4, 5, 6]);
    expect(removed).toMatchObject([{ pid: 1 }, { pid: 3 }]);
    await cluster.ok('heal');
    expect((await cluster.statusOnce(0)).health).toBe('healthy');
  });

  it('member replace resumes after it was killed, even if the leader or all nodes died meanwhile', async () => {
    await killOnceCreated(spawnReplace(6), 7);
    await cluster.ok('crash', 'all');
    await cluster.ok('start');
    const again = cluster.json('member', 'replace', '6');
    await cluster.run(['crash', 'leader']);
    await cluster.run(['recover']);
    await again;
    const { members: after } = await cluster.json('member', 'replace', '6');
    expect(after ?? (await members())).toEqual([4, 5, 7]);
  });

  it.each(IS_WHOLE_SWEEP ? ['the leader', 'all nodes'] : ['the leader'])(
    'member replace replaces a lost disk although SIGKILL hits %s while the snapshot is fetched (P10)',
    async (who) => {
      await cluster.ok('recover');
      const [lost, ...others] = (await members()) as readonly [number, number, number];
      const added = others[1] + 1;
      await load.fill(others);
      await cluster.ok('crash', `${lost}`);
      rmSync(cluster.path('data', `node${lost}`), { recursive: true });
      const refused = await cluster.json('recover', `${lost}`);
      expect(refused.error).toMatchObject({ code: 'OMNIKV_DATA_MISSING' });
      expect(refused.error?.suggestions.join()).toContain(`omnikv member replace ${lost}`);
      await load.hasGoneOn();
      const { leader, nodes } = await cluster.statusOnce(3);
      const { osPid } = (nodes as { pid: number; osPid: number }[]).find(
        ({ pid }) => pid === leader,
      )!;
      const command = spawnReplace(lost);
      const ended = Promise.all([once(command, 'exit'), text(command.stderr)]);
      await until(() => snapshotFiles(added).length > 0, 'the new node to fetch');
      const killed = who === 'all nodes' ? cluster.livingProcesses() : [osPid];
      for (const each of killed) process.kill(each, 'SIGKILL');
      await cluster.ok('start', others.join());
      const [[status], stderr] = (await ended) as [[number], string];
      if (who === 'the leader') expect(status, stderr).toBe(0);
      else {
        // The command is killed together with its new node, as in a power cut.
        expect(stderr).toContain(`to resume the change: omnikv member replace ${lost}`);
        await cluster.ok('member', 'replace', `${lost}`);
      }
      expect(await members()).toEqual([...others, added]);
      expect(await cluster.ok('verify')).toMatch(/^3 nodes have applied/);
      await cluster.ok('crash', `${others[0]}`);
      await load.hasGoneOn();
      expect(cluster.livingProcesses()).toHaveLength(2);
    },
  );
});
