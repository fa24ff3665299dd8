/** What `start`, `restart` and `status` do around a failed, removed or hidden node, and whether their advice works. */

import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { basename } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { GUARD_FILE } from '../../../src/core/base/platform/ports/index.ts';
import { cliEnvironment, RUN_JS, type CliResult } from '../../support/cli.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import { removeDirectoryInUse } from '../../support/remove-directory.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

async function started(nodeCount: number, ...flags: string[]): Promise<TempCluster> {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', `${nodeCount}`, ...flags);
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
  return cluster;
}

function segmentOf(cluster: TempCluster, pid: number): string {
  const log = cluster.path(`data/node${pid}/log`);
  return `${log}/${readdirSync(log).findLast((name) => name.endsWith('.seg'))}`;
}

function damageLog(cluster: TempCluster, pid: number): void {
  const path = segmentOf(cluster, pid);
  writeFileSync(path, readFileSync(path).fill('X', 20, 28));
}

function copy(from: string, to: string): void {
  const filter = (path: string) => !GUARD_FILE.test(basename(path)) && !path.endsWith('.sock');
  cpSync(from, to, { recursive: true, filter });
}

function setHttpPort(cluster: TempCluster, pid: number, port: number | undefined): void {
  const path = cluster.path(`config/node${pid}.toml`);
  const line = `listen = "127.0.0.1:${port}"`;
  writeFileSync(path, readFileSync(path, 'utf8').replace(/^(?:# )?listen = "127.*/m, line));
}

describe('start', () => {
  it('starts the gateway although one node is damaged, and reports that node', async () => {
    const cluster = await started(3, '--redis');
    await cluster.ok('stop');
    damageLog(cluster, 2);
    const { status, error } = await cluster.json('start');
    expect([status, error?.code]).toEqual([65, 'OMNIKV_CORRUPT_DATA']);
    await cluster.ok('wait', '--for', 'leader');
    const socket = createConnection(cluster.path('run/redis.sock'));
    onTestFinished(() => void socket.destroy());
    socket.write('GET key\r\n');
    expect(String(await once(socket, 'data'))).toBe('$1\r\n5\r\n');
  });

  it('offers an empty cluster last, and only if no node has data', async () => {
    const cluster = await started(2, '--redis');
    removeDirectoryInUse(cluster.path('data/node1'));
    const partial = await cluster.run(['start']);
    expect(partial.status).toBe(65);
    expect(partial.stderr).not.toContain('init --force');
    await cluster.ok('stop');
    rmSync(cluster.path('data'), { recursive: true });
    const { error } = await cluster.json('start');
    expect(error?.suggestions.at(0)).toMatch(/^Put the directory back/);
    expect(error?.suggestions.at(-1)).toMatch(/discard all keys.*init --force/s);
    // A gateway could serve nothing.
    expect(existsSync(cluster.path('run/redis.sock'))).toBe(false);
    await cluster.ok(...printedIn(await cluster.run(['start']), /init --force/));
    await cluster.ok('start');
    expect(cluster.livingProcesses()).toHaveLength(2);
  });

  it('offers no empty cluster to a host whose peers on other hosts may have the data', async () => {
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    await cluster.ok('init', '--nodes', '1', '--listen', '127.0.0.1:16664');
    rmSync(cluster.path('data'), { recursive: true });
    const { status, stderr } = await cluster.run(['start']);
    expect(status).toBe(65);
    expect(stderr).not.toContain('init --force');
  });
});

describe('init right after the files of a running cluster were removed', () => {
  it.each([
    ['the directory', [''], []],
    ['its content', ['config', 'data', 'logs', 'run', 'tls'], []],
    ['its data', ['data'], ['--force']],
  ])('outlasts the old nodes, and gives a working cluster: %s', async (_what, names, flags) => {
    const [port] = await freePorts(1);
    const cluster = await started(1, '--listen', `127.0.0.1:${port}`);
    const run = (...words: string[]) =>
      cluster.run([...words, '--dir', cluster.directory], { cwd: cluster.root });
    for (const name of names) removeDirectoryInUse(cluster.path(name));
    const init = await run('init', '--nodes', '1', '--listen', `127.0.0.1:${port}`, ...flags);
    expect(init.status, init.stderr).toBe(0);
    expect(cluster.livingProcesses()).toEqual([]);
    await cluster.ok('start');
    expect(await cluster.ok('incr', 'key')).toBe('1');
  });

  it('names an old node that is paused, and does not signal it', async () => {
    const cluster = await started(1);
    await cluster.ok('pause', '1');
    const before = cluster.livingProcesses();
    for (const name of readdirSync(cluster.directory))
      rmSync(cluster.path(name), { recursive: true });
    const { error } = await cluster.json('init');
    expect(error?.code).toBe('OMNIKV_CLUSTER_RUNNING');
    expect(error?.message).toContain(`process ${before[0]}`);
    expect(cluster.livingProcesses()).toEqual(before);
  });
});

describe('restart', () => {
  async function expectRefused(cluster: TempCluster, cause: RegExp, run: () => Promise<CliResult>) {
    const before = cluster.livingProcesses();
    const { status, stderr } = await run();
    expect(stderr.replaceAll(/\s+/g, ' ')).toMatch(cause);
    expect(status).not.toBe(0);
    expect(cluster.livingProcesses()).toEqual(before);
  }

  it('tells the ports that a stop frees from those that stay taken', async () => {
    const cluster = await started(3);
    const [a, b] = await freePorts(2);
    for (const pid of [1, 2]) setHttpPort(cluster, pid, a);
    for (const words of [
      ['config'],
      ['restart'],
      ['restart', '--rolling'],
      ['restart', '1', '--check'],
    ])
      await expectRefused(cluster, /node 2 has the same port/, () => cluster.run(words));
    setHttpPort(cluster, 2, b);
    await cluster.ok('restart');
    await cluster.ok('restart', '--rolling');
    // The nodes can exchange their ports only if both stop.
    setHttpPort(cluster, 1, b);
    setHttpPort(cluster, 2, a);
    await expectRefused(cluster, /port is in use/, () => cluster.run(['restart', '--rolling']));
    await cluster.ok('restart');
    expect(cluster.livingProcesses()).toHaveLength(3);
  });

  it('starts a crashed node whose last write is torn', async () => {
    const cluster = await started(2);
    await cluster.ok('crash', '2');
    const bytes = readFileSync(segmentOf(cluster, 2));
    const end = Math.ceil((bytes.findLastIndex((byte) => byte !== 0) + 1) / 8) * 8;
    writeFileSync(
      segmentOf(cluster, 2),
      Buffer.concat([bytes.subarray(0, end), Buffer.alloc(40, 7)]),
    );
    expect(await cluster.ok('verify', '--files', '2')).toContain('tornTail');
    await cluster.ok('restart');
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('stops no node that its options or its certificate would keep down', async () => {
    const [port] = await freePorts(1);
    const cluster = await started(1, '--listen', `127.0.0.1:${port}`);
    const withOptions = (options: string) =>
      cluster.run(['restart'], { environment: { OMNIKV_NODE_OPTIONS: options } });
    await expectRefused(cluster, /rejects OMNIKV_NODE_OPTIONS/, () => withOptions('--max-heap=1'));
    const preload = '--max-old-space-size=512 --require ./tracing.cjs';
    await expectRefused(cluster, /Cannot find module/, () => withOptions(preload));
    writeFileSync(cluster.path('tracing.cjs'), 'setInterval(() => process.argv[1].length, 1000);');
    expect((await withOptions(preload)).status).toBe(0);
    writeFileSync(cluster.path('data/node1/node.pem'), '');
    await expectRefused(cluster, /node\.pem/, () => cluster.run(['restart']));
  });
});

describe('status', () => {
  it('warns of a file that no longer parses, whether its node runs or not', async () => {
    const cluster = await started(3);
    await cluster.ok('stop', '2');
    const findings = async () => (await cluster.json('status')).findings;
    const warning = (nodes: number[]): unknown =>
      expect.objectContaining({ id: 'configInvalid', severity: 'warning', nodes });
    expect(JSON.stringify(await findings())).not.toContain('configInvalid');
    for (const pid of [1, 2]) appendFileSync(cluster.path(`config/node${pid}.toml`), 'x =\n');
    expect(await findings()).toContainEqual(warning([1, 2]));
    expect((await cluster.run(['status'])).stderr).toMatch(/node2\.toml:\d+: not TOML/);
  });

  it.runIf(process.getuid?.() === 0 && process.platform === 'linux').each([
    ['its own processes', '', []],
    ['its own processes and network, and no data', 'mount -t tmpfs none data;', ['--net']],
  ])('and wait see the nodes from a container with %s', async (_what, prepare, flags) => {
    const cluster = await started(3);
    const container = ['--pid', '--fork', '--mount-proc', ...flags];
    const command = ['sh', '-ec', `${prepare} "$@"; exit`, 'sh', process.execPath, RUN_JS];
    const options = { cwd: cluster.directory, env: cliEnvironment(), encoding: 'utf8' } as const;
    const inside = (...words: string[]) =>
      spawnSync('unshare', [...container, ...command, ...words, '--json'], options);
    expect(inside('wait', '--for', 'synced', '--timeout', '60s').status).toBe(0);
    await until(() => inside('status').status === 0, 'a healthy status');
    await cluster.ok('crash', '3');
    expect(inside('wait', '--for', 'node=3:down', '--timeout', '60s').status).toBe(0);
    await until(() => inside('status').status === 3, 'a degraded status');
    const before = cluster.livingProcesses();
    inside('crash', '1');
    expect(cluster.livingProcesses()).toEqual(before);
  });
});

describe('the advice for files on which no node may start', () => {
  async function follow(cluster: TempCluster, refusal: CliResult, values = {}): Promise<void> {
    expect(refusal.status).toBe(65);
    const nodeCount = readdirSync(cluster.path('data')).length;
    await cluster.ok(...filledIn(printedIn(refusal, /restore .*--from/), values));
    await cluster.ok('start');
    expect(cluster.livingProcesses()).toHaveLength(nodeCount);
    expect(await cluster.ok('get', 'key')).toBe('5');
  }

  /** Puts the directory `saved` in the place of the cluster, as after the loss of its machine. */
  async function restoreFiles(cluster: TempCluster): Promise<void> {
    await cluster.ok('stop');
    renameSync(cluster.directory, cluster.path('../lost'));
    renameSync(cluster.path('../saved'), cluster.directory);
  }

  it('restores a file backup that has copied one node after the other', async () => {
    const cluster = await started(3);
    const pausedCopy = async (from: string) => {
      await cluster.ok('wait', '--for', 'synced');
      await cluster.ok('pause', 'all');
      copy(cluster.path(from), cluster.path('../saved', from));
      await cluster.ok('resume');
    };
    await pausedCopy('');
    for (let count = 0; count < 20; count++) await cluster.ok('incr', 'n');
    await pausedCopy('data/node3');
    await restoreFiles(cluster);
    const refusal = await cluster.run(['start']);
    expect(refusal.stderr).not.toMatch(/as\s+lost/);
    await follow(cluster, refusal);
    expect(await cluster.ok('get', 'n')).toBe('20');
  });

  it('names the damaged log of a cluster that was moved after a crash, and restores the others', async () => {
    const cluster = await started(3);
    await cluster.ok('wait', '--for', 'synced');
    await cluster.ok('pause', 'all');
    copy(cluster.directory, cluster.path('../saved'));
    await restoreFiles(cluster);
    damageLog(cluster, 2);
    const refusal = await cluster.run(['start', '1,3']);
    expect(refusal.stderr.replaceAll(/\s+/g, ' ')).toMatch(/node 2 is damaged.*only node 2 had/);
    await follow(cluster, refusal);
  });

  it.each(['in place', 'in a copy'])('saves a single node whose log is short %s', async (place) => {
    const cluster = await started(1);
    await cluster.ok('stop');
    const older = readFileSync(segmentOf(cluster, 1));
    await cluster.ok('start');
    await cluster.ok('put', 'later', '1');
    const runFile = readFileSync(cluster.path('run/node1.json'));
    await cluster.ok('stop');
    writeFileSync(segmentOf(cluster, 1), older);
    if (place === 'in a copy') {
      writeFileSync(cluster.path('run/node1.json'), runFile);
      copy(cluster.directory, cluster.path('../saved'));
      await restoreFiles(cluster);
    }
    const refusal = await cluster.run(['start']);
    const direct = await cluster.run(['restore', '--from', 'data', '--dir', '../new']);
    for (const { stderr } of [refusal, direct]) expect(stderr).toMatch(/delete\s+COPY\/LOCK/);
    execFileSync('cp', ['-r', cluster.path('data/node1'), cluster.path('../copy')]);
    rmSync(cluster.path('../copy/LOCK'));
    await follow(cluster, refusal, { COPY: '../copy' });
  });
});
