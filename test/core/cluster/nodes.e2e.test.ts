/** Processes of a cluster: spawned, identified, signalled, forgotten. */

import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';

import {
  crashNodes,
  destroyCluster,
  findCluster,
  recoverNodes,
  startNodes,
  stopNodes,
  type Cluster,
} from '../../../src/core/cluster/index.ts';
import { collectStatus, resolveSelectors, waitFor } from '../../../src/core/admin/index.ts';
import { inspectNode } from '../../../src/core/cluster/processes/node-process.ts';
import {
  linuxProcesses,
  readProcessStat,
} from '../../../src/core/base/platform/linux/processes.ts';
import { machine } from '../../../src/core/base/platform/machine.ts';
import { FAKE_ENVIRONMENT, fakeCluster } from '../../support/fake-cluster.ts';
import { until } from '../../support/until.ts';
import { manage } from '../../../src/core/cluster/processes/local-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

function findAt(workingDirectory: string) {
  const environment = FAKE_ENVIRONMENT;
  return findCluster({ features: CLUSTER_FEATURES, workingDirectory, environment });
}

async function kindOf(cluster: Cluster, pid: number): Promise<string> {
  return (await inspectNode(cluster, pid)).kind;
}

async function untilKind(cluster: Cluster, pid: number, kind: string): Promise<void> {
  await until(async () => (await kindOf(cluster, pid)) === kind, `node ${pid} ${kind}`);
}

/** The nodes that `omnikv start` would start. */
async function notRunning(cluster: Cluster): Promise<readonly number[]> {
  return await resolveSelectors(manage(cluster), { selectors: [], fallback: 'down' });
}

/** Spawns nodes and waits for their run files. */
async function run(
  cluster: Cluster,
  pids: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const report = await startNodes(cluster, { pids, readiness: 'none' });
  const { layout } = cluster;
  await until(() => pids.every((pid) => existsSync(layout.runFile(pid))), 'run files');
  return new Map(report.nodes.map((node) => [node.pid, node.osPid]));
}

function isAlive(osPid: number | undefined): boolean {
  const state = osPid === undefined ? undefined : readProcessStat(osPid)?.state;
  return state !== undefined && state !== 'Z';
}

function commandOf(osPid: number | undefined): string {
  return readFileSync(`/proc/${osPid}/comm`, 'utf8').trim();
}

/** Copies the way a user would, because Node's own copy does not handle sockets. */
function copyFiles(from: string, to: string): void {
  execFileSync('cp', ['-r', from, to]);
}

describe('start', () => {
  it('S4: spawns each node in its own process group, with its output in the log', async () => {
    const { cluster } = await fakeCluster();
    const osPids = await run(cluster, [1, 2, 3]);
    for (const osPid of osPids.values()) {
      const fields = readFileSync(`/proc/${osPid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
      expect(Number(fields[2])).toBe(osPid);
    }
    expect(existsSync(cluster.layout.defaultLogFile(1))).toBe(true);
  });

  it.skipIf(machine.processes !== linuxProcesses)(
    'starts a node that was killed a moment ago and is still exiting',
    async () => {
      const { cluster } = await fakeCluster();
      const osPids = await run(cluster, [1]);
      process.kill(osPids.get(1)!, 'SIGKILL');
      const { nodes } = await startNodes(cluster, { pids: [1], readiness: 'none' });
      expect(nodes).toMatchObject([{ pid: 1, outcome: 'started' }]);
    },
  );

  it('counts the nodes that already run when it does not wait for a leader', async () => {
    const { cluster } = await fakeCluster();
    await run(cluster, [1, 2]);
    const report = await startNodes(cluster, { pids: [3], readiness: 'none' });
    expect(report).toMatchObject({ runningCount: 3, hasQuorum: true });
  });

  it('spawns nodes whose memory is bounded, and which inherit no more than they need (S10)', async () => {
    const { cluster } = await fakeCluster();
    const foreign = [
      'OMNIKV_TOKEN',
      'NODE_OPTIONS',
      'NODE_EXTRA_CA_CERTS',
      'NODE_V8_COVERAGE',
      'LD_PRELOAD',
    ];
    for (const name of [...foreign, 'UV_THREADPOOL_SIZE', 'ANY']) vi.stubEnv(name, 'x');
    vi.stubEnv('OMNIKV_NODE_OPTIONS', '--max-old-space-size=512');
    const osPids = await run(cluster, [1]).finally(() => vi.unstubAllEnvs());
    const [osPid] = osPids.values();
    const words = (name: string) => readFileSync(`/proc/${osPid ?? 0}/${name}`, 'utf8').split('\0');
    expect(words('cmdline')).toContain('--max-semi-space-size=8');
    const environment = words('environ').filter((word) => word !== '');
    expect(environment).toEqual(
      expect.arrayContaining([
        'MALLOC_ARENA_MAX=1',
        'NODE_OPTIONS=--max-old-space-size=512',
        `PATH=${process.env.PATH ?? ''}`,
      ]),
    );
    const needed =
      /^(PATH|HOME|LANG|TZ|TMPDIR|XDG_RUNTIME_DIR|LD_LIBRARY_PATH|MALLOC_\w+|NODE_OPTIONS|NODE_COMPILE_CACHE|OMNIKV_\w+)=/;
    expect(environment.filter((word) => !needed.test(word))).toEqual([]);
  });

  it('spawns each node once when two starts run concurrently', async () => {
    const { cluster } = await fakeCluster();
    const start = () => startNodes(cluster, { pids: [1, 2, 3], readiness: 'none' });
    const reports = await Promise.all([start(), start(), start()]);
    for (const pid of [1, 2, 3]) {
      const nodes = reports.map((report) => report.nodes.find((node) => node.pid === pid));
      expect(new Set(nodes.map((node) => node?.osPid)).size).toBe(1);
      expect(nodes.filter((node) => node?.outcome === 'started')).toHaveLength(1);
    }
  });

  it('reports the error and exit status of a node that exits during startup', async () => {
    const fake = await fakeCluster();
    fake.behave({ 2: 'fail' });
    // This timeout exceeds the test's own, which proves that the result does not wait for it.
    const start = startNodes(fake.cluster, { pids: [1, 2, 3], timeoutMs: 600_000 });
    await expect(start).rejects.toMatchObject({
      code: 'OMNIKV_CORRUPT_DATA',
      exit: 65,
      message: 'node 2 cannot run: a byte has changed (node 1, 3 still running)',
      suggestions: ['omnikv verify --files 2'],
    });
    await untilKind(fake.cluster, 3, 'running');
    expect(await kindOf(fake.cluster, 2)).toBe('down');
  });

  it('reports the error of a node that could not log it because the disk is full', async () => {
    const fake = await fakeCluster({ nodeCount: 1 });
    fake.behave({ 1: 'full' });
    const start = startNodes(fake.cluster, { pids: [1] });
    await expect(start).rejects.toMatchObject({
      code: 'OMNIKV_IO',
      message: 'node 1 cannot run: no space',
    });
  });

  it('shows the last output of a node that exits without an explanation', async () => {
    const fake = await fakeCluster({ nodeCount: 1 });
    fake.behave({ 1: 'exit' });
    const start = startNodes(fake.cluster, { pids: [1] });
    await expect(start).rejects.toMatchObject({
      code: 'OMNIKV_NODE_EXITED',
      message:
        'node 1 died while it was starting: it crashed (exit status 7): these are my last words',
      suggestions: ['omnikv logs 1'],
    });
  });

  it('says at the deadline what did not happen', async () => {
    const fake = await fakeCluster({ nodeCount: 1 });
    fake.behave({ 1: 'silent' });
    const start = startNodes(fake.cluster, { pids: [1], timeoutMs: 300 });
    await expect(start).rejects.toMatchObject({
      code: 'OMNIKV_START_TIMEOUT',
      message: expect.stringMatching(
        /after 0\.3 s node 1 does not answer.*no leader serves/,
      ) as string,
    });
  });

  it('P10: refuses a node whose data is gone, and starts the others', async () => {
    const { cluster } = await fakeCluster();
    rmSync(cluster.layout.nodeDataDirectory(2), { recursive: true });
    for (const begin of [startNodes, recoverNodes]) {
      const started = begin(cluster, { pids: [2] });
      await expect(started).rejects.toMatchObject({ code: 'OMNIKV_DATA_MISSING', exit: 65 });
    }
    const start = startNodes(cluster, { pids: [1, 2, 3], readiness: 'none' });
    await expect(start).rejects.toMatchObject({ code: 'OMNIKV_DATA_MISSING' });
    await untilKind(cluster, 3, 'running');
    expect(existsSync(cluster.layout.nodeDataDirectory(2))).toBe(false);
  });

  it('spawns nothing if a configuration is invalid', async () => {
    const { cluster } = await fakeCluster();
    const path = cluster.layout.nodeConfigFile(3);
    writeFileSync(path, readFileSync(path, 'utf8').replace('pid = 3', 'pid = "3"'));
    const start = startNodes(cluster, { pids: [1, 2, 3] });
    await expect(start).rejects.toMatchObject({
      code: 'OMNIKV_INVALID_CONFIG',
      exit: 78,
      message: expect.stringMatching(/^config\/node3\.toml:\d+: pid is "3"; allowed/) as string,
    });
    expect(await kindOf(cluster, 1)).toBe('down');
  });
});

describe("identifying a node's process", () => {
  it('distinguishes starting, running, paused and down', async () => {
    const fake = await fakeCluster();
    const { cluster } = fake;
    fake.behave({ 3: 'silent' });
    const osPids = await run(cluster, [1]);
    await startNodes(cluster, { pids: [3], readiness: 'none' });
    process.kill(osPids.get(1)!, 'SIGSTOP');
    await untilKind(cluster, 1, 'paused');
    const status = await collectStatus(cluster);
    expect(status.nodes.map((node) => node.state)).toEqual(['paused', 'down', 'starting']);
    expect(status).toMatchObject({ health: 'noQuorum', leader: undefined, runningCount: 0 });
    process.kill(osPids.get(1)!, 'SIGKILL');
    await untilKind(cluster, 1, 'down');
  });

  it('S5: never trusts a pid that the kernel has reused for another process', async () => {
    const { cluster } = await fakeCluster();
    const own = machine.processes.current();
    const text = (change: object) =>
      JSON.stringify({ pid: 1, ...own, dirId: 'x', dataIdentity: '', ...change });
    const wrong = [
      { startTime: own.startTime - 10 },
      { bootId: 'another' },
      { pid: 2 },
      { osPid: 1 },
    ];
    for (const change of wrong) {
      writeFileSync(cluster.layout.runFile(1), text(change));
      expect(await kindOf(cluster, 1)).toBe('down');
    }
    for (const garbage of ['', '{', '[]', 'null', '{"pid":1}', '\u0000']) {
      writeFileSync(cluster.layout.runFile(1), garbage);
      expect(await kindOf(cluster, 1)).toBe('down');
    }
  });

  it('S5: a node whose data was replaced while it ran is stale, and is not signalled', async () => {
    const { cluster } = await fakeCluster();
    const osPids = await run(cluster, [1]);
    const data = cluster.layout.nodeDataDirectory(1);
    const exchange = (from: string, to: string) => {
      renameSync(data, to);
      renameSync(from, data);
    };
    copyFiles(data, `${data}.copy`);
    exchange(`${data}.copy`, `${data}.own`);
    const runFile = readFileSync(cluster.layout.runFile(1));
    for (const forget of [() => undefined, () => rmSync(cluster.layout.runFile(1))]) {
      forget();
      for (const end of [crashNodes, stopNodes]) {
        await expect(end(cluster, { pids: [1] })).rejects.toThrow(/was not signalled/);
      }
      expect(await notRunning(cluster)).toEqual([1, 2, 3]);
      const start = startNodes(cluster, { pids: [1] });
      await expect(start).rejects.toThrow(/serves a directory other than/);
      expect(isAlive(osPids.get(1))).toBe(true);
    }
    writeFileSync(cluster.layout.runFile(1), runFile);
    exchange(`${data}.own`, `${data}.copy`);
    expect(await kindOf(cluster, 1)).toBe('running');
  });

  it('D29, S5: a node is found through the guard on its data, even if its other files are gone', async () => {
    const { cluster } = await fakeCluster();
    const { layout } = cluster;
    const spawnFile = (text: string) => {
      writeFileSync(layout.runFile(1), text);
      writeFileSync(layout.spawnFile(1), text);
    };
    const osPids = await run(cluster, [1, 2]);
    const before = readFileSync(layout.runFile(1), 'utf8');
    const damages = [
      () => spawnFile('{"pid":1'),
      () => spawnFile(before.replace(/"bootId":"[^"]*"/, '"bootId":"another"')),
      () => spawnFile(before.replace(/"osPid":\d+/, `"osPid":${osPids.get(2) ?? 0}`)),
      () => [layout.runFile(1), layout.spawnFile(1)].forEach((path) => rmSync(path)),
      () => rmSync(layout.runDirectory, { recursive: true }),
    ];
    for (const damage of damages) {
      damage();
      const found = await inspectNode(cluster, 1);
      expect(found).toMatchObject({ kind: 'running', osPid: osPids.get(1) });
    }
    const again = await startNodes(cluster, { pids: [1], readiness: 'none' });
    expect(again.nodes[0]).toMatchObject({ outcome: 'alreadyRunning', osPid: osPids.get(1) });
    await crashNodes(cluster, { pids: [1] });
    expect([1, 2].map((pid) => isAlive(osPids.get(pid)))).toEqual([false, true]);
    expect(await kindOf(cluster, 1)).toBe('down');
  });

  it("S5: another program that has opened a node's data blocks the node, and is not signalled", async () => {
    const { cluster } = await fakeCluster();
    const data = cluster.layout.nodeDataDirectory(2);
    const held = await machine.guard.acquire(cluster.fileSystem.status(data)?.identity ?? '', data);
    expect(await kindOf(cluster, 2)).toBe('stale');
    expect(await notRunning(cluster)).toEqual([1, 2, 3]);
    const start = startNodes(cluster, { pids: [2] });
    await expect(start).rejects.toThrow(/node2 is open in a process that is not a node/);
    await expect(destroyCluster(cluster)).rejects.toThrow(/was not signalled/);
    expect(existsSync(cluster.layout.clusterFile)).toBe(true);
    await held.release();
    expect(await kindOf(cluster, 2)).toBe('down');
  });

  it("S5: a copied cluster directory is down, and cannot control the original's nodes", async () => {
    const { cluster, root, directory } = await fakeCluster({ below: 'one' });
    const osPids = await run(cluster, [1]);
    copyFiles(directory, join(root, 'two'));
    const copy = findAt(join(root, 'two'));
    expect(await kindOf(copy, 1)).toBe('down');
    expect((await crashNodes(copy, { pids: [1] })).nodes[0]?.outcome).toBe('alreadyDown');
    // Now the reverse: the original moves away, and the copy takes over its path.
    renameSync(directory, join(root, 'three'));
    renameSync(join(root, 'two'), directory);
    expect(await kindOf(cluster, 1)).toBe('down');
    const moved = findAt(join(root, 'three'));
    for (const forget of [() => undefined, () => rmSync(moved.layout.runFile(1))]) {
      forget();
      expect(await inspectNode(moved, 1)).toMatchObject({ osPid: osPids.get(1) });
    }
    await destroyCluster(cluster);
    expect(isAlive(osPids.get(1))).toBe(true);
    await crashNodes(moved, { pids: [1] });
    expect(isAlive(osPids.get(1))).toBe(false);
  });

  it('a cluster directory that was moved keeps its nodes', async () => {
    const { cluster, root, directory } = await fakeCluster({ below: 'one' });
    const osPids = await run(cluster, [1]);
    renameSync(directory, join(root, 'two'));
    const moved = findAt(join(root, 'two'));
    expect(await kindOf(moved, 1)).toBe('running');
    await crashNodes(moved, { pids: [1] });
    expect(isAlive(osPids.get(1))).toBe(false);
    renameSync(join(root, 'two'), directory);
  });

  it('a node whose data was removed under it can still be stopped', async () => {
    const { cluster } = await fakeCluster();
    const osPids = await run(cluster, [2]);
    rmSync(cluster.layout.nodeDataDirectory(2), { recursive: true });
    expect((await stopNodes(cluster, { pids: [2] })).nodes[0]?.outcome).toBe('stopped');
    expect(isAlive(osPids.get(2))).toBe(false);
  });

  it('D30: a zombie process counts as dead', async () => {
    const { cluster } = await fakeCluster();
    // The parent must never reap its child, so it cannot be the shell, which would.
    const parent = spawn('sh', ['-c', 'cat <&3 & echo $!; exec sleep 60'], {
      stdio: ['ignore', 'pipe', 'ignore', 'pipe'],
    });
    const line = await new Promise<string>((resolve) => {
      parent.stdout?.once('data', (bytes: Buffer) => resolve(bytes.toString()));
    });
    const osPid = Number(line);
    await until(() => commandOf(parent.pid) === 'sleep', 'the shell gone');
    (parent.stdio[3] as Writable).end();
    await until(() => readProcessStat(osPid)?.state === 'Z', 'a zombie');
    const identity = machine.processes.spawned(osPid);
    writeFileSync(cluster.layout.runFile(1), JSON.stringify({ pid: 1, ...identity, dirId: 'x' }));
    expect(await kindOf(cluster, 1)).toBe('down');
    parent.kill('SIGKILL');
  });
});

describe('stop and crash', () => {
  it('S1: stop ends nodes gracefully, including paused ones, and is idempotent', async () => {
    const { cluster } = await fakeCluster();
    const osPids = await run(cluster, [1, 2]);
    process.kill(osPids.get(2)!, 'SIGSTOP');
    const report = await stopNodes(cluster, { pids: [1, 2, 3] });
    expect(report.nodes.map((node) => node.outcome)).toEqual(['stopped', 'stopped', 'alreadyDown']);
    expect([...osPids.values()].some(isAlive)).toBe(false);
    expect(existsSync(cluster.layout.spawnFile(1))).toBe(false);
    const again = await stopNodes(cluster, { pids: [1] });
    expect(again.nodes[0]?.outcome).toBe('alreadyDown');
  });

  it('S1: a node that does not stop in time is killed', async () => {
    const fake = await fakeCluster({ nodeCount: 1 });
    fake.behave({ 1: 'ignoreTerm' });
    const osPids = await run(fake.cluster, [1]);
    const steps: string[] = [];
    const report = await stopNodes(fake.cluster, {
      pids: [1],
      timeoutMs: 100,
      onStep: (step) => steps.push(step),
    });
    expect(report.nodes[0]?.outcome).toBe('killed');
    expect(steps).toEqual([
      `stopping node 1 (process ${osPids.get(1)})`,
      'node 1 did not stop in time and was killed',
    ]);
    expect(isAlive(osPids.get(1))).toBe(false);
  });

  it('crash returns when the process is gone, and leaves no run file', async () => {
    const { cluster } = await fakeCluster();
    const osPids = await run(cluster, [1, 2, 3]);
    const report = await crashNodes(cluster, { pids: [1, 3] });
    expect(report.nodes.map((node) => node.outcome)).toEqual(['killed', 'killed']);
    expect([osPids.get(1), osPids.get(3)].some(isAlive)).toBe(false);
    expect(isAlive(osPids.get(2))).toBe(true);
    expect(existsSync(cluster.layout.runFile(1))).toBe(false);
    const again = await crashNodes(cluster, { pids: [1] });
    expect(again.nodes).toEqual([{ pid: 1, outcome: 'alreadyDown' }]);
  });

  it('crash ends a node that has only been spawned', async () => {
    const fake = await fakeCluster({ nodeCount: 1 });
    fake.behave({ 1: 'silent' });
    const report = await startNodes(fake.cluster, { pids: [1], readiness: 'none' });
    await crashNodes(fake.cluster, { pids: [1] });
    expect(isAlive(report.nodes[0]?.osPid)).toBe(false);
  });
});

describe('selectors and wait', () => {
  it('names nodes by number, list, all, down, random, minority', async () => {
    const { cluster } = await fakeCluster({ nodeCount: 5 });
    await run(cluster, [1, 2, 4]);
    const resolve = (...selectors: string[]) =>
      resolveSelectors(cluster, { selectors, fallback: 'down' });
    expect(await resolve()).toEqual([3, 5]);
    expect(await resolve('2')).toEqual([2]);
    expect(await resolve('4,1', '4')).toEqual([1, 4]);
    expect(await resolve('all')).toEqual([1, 2, 3, 4, 5]);
    expect(await resolve('down', '1')).toEqual([1, 3, 5]);
    expect([1, 2, 4]).toContain((await resolve('random'))[0]);
    expect(await resolve('minority')).toHaveLength(2);
    await expect(resolve('leader')).rejects.toMatchObject({ code: 'OMNIKV_NO_QUORUM' });
    for (const word of ['9', '0', '1-3', 'node9', 'node', '', ',', 'constructor']) {
      await expect(resolve(word)).rejects.toMatchObject({ code: 'OMNIKV_UNKNOWN_NODE', exit: 64 });
    }
    await expect(resolve('folowers')).rejects.toThrow(/did you mean followers\?/);
  });

  it('waits for a node to be down, and names what is missing at the deadline', async () => {
    const { cluster } = await fakeCluster();
    const osPids = await run(cluster, [1, 2]);
    const isDown = { kind: 'node', pid: 2, state: 'down' } as const;
    const wait = waitFor(cluster, { condition: isDown, timeoutMs: 15_000 });
    process.kill(osPids.get(2)!, 'SIGKILL');
    await wait;
    expect(isAlive(osPids.get(2))).toBe(false);
    const timeoutMs = 100;
    const leader = waitFor(cluster, { condition: { kind: 'leader' }, timeoutMs });
    await expect(leader).rejects.toMatchObject({
      code: 'OMNIKV_WAIT_TIMEOUT',
      exit: 124,
      message: 'after 0.1 s no node leads; 0 of 3 nodes answer',
    });
    const quorum = waitFor(cluster, { condition: { kind: 'quorum' }, timeoutMs });
    await expect(quorum).rejects.toThrow(/a quorum is 2/);
  });
});
