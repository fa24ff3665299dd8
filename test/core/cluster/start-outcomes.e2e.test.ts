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
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { GUARD_FILE } from '../../../src/core/base/platform/ports/index.ts';
import { cliEnvironment, RUN_JS, type CliResult } from '../../support/cli.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import { removeDirectoryInUse } from '../../support/remove-directory.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** A running cluster for one block, in which each test begins where the previous one has ended. */
function sharedCluster(flags: () => Promise<readonly string[]> | readonly string[]): TempCluster {
  const cluster = new TempCluster('c');
  beforeAll(async () => {
    await cluster.ok('init', ...(await flags()));
    await cluster.ok('start');
    await cluster.ok('put', 'key', '5');
  });
  afterAll(() => cluster.dispose());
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

async function expectRefused(cluster: TempCluster, cause: RegExp, run: () => Promise<CliResult>) {
  const before = cluster.livingProcesses();
  const { status, stderr } = await run();
  expect(stderr.replaceAll(/\s+/g, ' ')).toMatch(cause);
  expect(status).not.toBe(0);
  expect(cluster.livingProcesses()).toEqual(before);
}

async function followRestore(cluster: TempCluster, refusal: CliResult, values = {}): Promise<void> {
  expect(refusal.status).toBe(65);
  const nodeCount = readdirSync(cluster.path('data')).length;
  await cluster.ok(...filledIn(printedIn(refusal, /restore .*--from/), values));
  await cluster.ok('start');
  expect(cluster.livingProcesses()).toHaveLength(nodeCount);
  expect(await cluster.ok('get', 'key')).toBe('5');
}

/** Puts the directory `saved` in the place of the cluster, as after the loss of its machine. */
async function restoreFiles(cluster: TempCluster): Promise<void> {
  await cluster.ok('crash', 'all');
  rmSync(cluster.directory, { recursive: true });
  renameSync(cluster.path('../saved'), cluster.directory);
}

describe('with one node that has a port', () => {
  let flags: readonly string[];
  const cluster = sharedCluster(async () => {
    return (flags = ['--nodes', '1', '--listen', `127.0.0.1:${(await freePorts(1))[0]}`]);
  });

  it('restart stops no node that its options or its certificate would keep down', async () => {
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

  it.each([
    ['the directory', [''], []],
    ['its content', ['config', 'data', 'logs', 'run', 'tls'], []],
    ['its data', ['data'], ['--force']],
  ])(
    'init outlasts the old node right after %s was removed, and gives a working cluster',
    async (_what, names, force) => {
      for (const name of names) removeDirectoryInUse(cluster.path(name));
      const words = ['init', ...flags, ...force, '--dir', cluster.directory];
      const init = await cluster.run(words, { cwd: cluster.root });
      expect(init.status, init.stderr).toBe(0);
      expect(cluster.livingProcesses()).toEqual([]);
      await cluster.ok('start');
      expect(await cluster.ok('incr', 'key')).toBe('1');
    },
  );

  it('start offers no empty cluster, because peers on other hosts may have the data', async () => {
    await cluster.ok('crash', '1');
    renameSync(cluster.path('data'), cluster.path('../away'));
    const { status, stderr } = await cluster.run(['start']);
    renameSync(cluster.path('../away'), cluster.path('data'));
    expect(status).toBe(65);
    expect(stderr).not.toContain('init --force');
  });

  it('init names an old node that is paused, and does not signal it', async () => {
    await cluster.ok('start');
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

describe('with one node whose log is short', () => {
  const cluster = sharedCluster(() => ['--nodes', '1']);

  it.each(['in place', 'in a copy'])('the advice of start saves its data %s', async (place) => {
    const older = readFileSync(segmentOf(cluster, 1));
    await cluster.ok('incr', 'later');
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
    const COPY = `../copy ${place}`.replaceAll(' ', '-');
    execFileSync('cp', ['-r', cluster.path('data/node1'), cluster.path(COPY)]);
    rmSync(cluster.path(COPY, 'LOCK'));
    await followRestore(cluster, refusal, { COPY });
  });
});

describe('with two nodes', () => {
  const cluster = sharedCluster(() => ['--nodes', '2']);

  it('restart tells the ports that a stop frees from those that stay taken', async () => {
    const [a, b] = await freePorts(2);
    setHttpPort(cluster, 1, a);
    setHttpPort(cluster, 2, b);
    await cluster.ok('restart');
    await cluster.ok('restart', '--rolling');
    // The nodes can exchange their ports only if both stop.
    setHttpPort(cluster, 1, b);
    setHttpPort(cluster, 2, a);
    await expectRefused(cluster, /port is in use/, () => cluster.run(['restart', '--rolling']));
    await cluster.ok('restart');
    expect(cluster.livingProcesses()).toHaveLength(2);
  });

  it('restart starts a crashed node whose last write is torn', async () => {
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

  it('start offers an empty cluster last, and only if no node has data', async () => {
    await cluster.ok('init', '--redis');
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
});

describe('with three nodes', () => {
  const cluster = sharedCluster(() => ['--nodes', '3']);

  it('config and restart reject two nodes with the same port', async () => {
    const [port] = await freePorts(1);
    for (const pid of [1, 2]) {
      const path = cluster.path(`config/node${pid}.toml`);
      const original = readFileSync(path);
      onTestFinished(() => writeFileSync(path, original));
      setHttpPort(cluster, pid, port);
    }
    for (const line of ['config', 'restart', 'restart --rolling', 'restart 1 --check'])
      await expectRefused(cluster, /node 2 has the same port/, () => cluster.run(line.split(' ')));
  });

  it('the advice of start restores a file backup that has copied one node after the other', async () => {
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
    await followRestore(cluster, refusal);
    expect(await cluster.ok('get', 'n')).toBe('20');
  });

  it('start names the damaged log of a cluster that was moved after a crash, and its advice restores the others', async () => {
    await cluster.ok('wait', '--for', 'synced');
    await cluster.ok('pause', 'all');
    copy(cluster.directory, cluster.path('../saved'));
    await restoreFiles(cluster);
    damageLog(cluster, 2);
    const refusal = await cluster.run(['start', '1,3']);
    expect(refusal.stderr.replaceAll(/\s+/g, ' ')).toMatch(/node 2 is damaged.*only node 2 had/);
    await followRestore(cluster, refusal);
  });

  it.runIf(process.getuid?.() === 0 && process.platform === 'linux')(
    'status and wait see the nodes from a container with its own processes, also without their network and data',
    async () => {
      const options = { cwd: cluster.directory, env: cliEnvironment(), encoding: 'utf8' } as const;
      const containerOf = (prepare: string, ...flags: string[]) => {
        const container = ['--pid', '--fork', '--mount-proc', ...flags];
        const command = ['sh', '-ec', `${prepare} "$@"; exit`, 'sh', process.execPath, RUN_JS];
        return (...words: string[]) =>
          spawnSync('unshare', [...container, ...command, ...words, '--json'], options);
      };
      const containers = [containerOf(''), containerOf('mount -t tmpfs none data;', '--net')];
      for (const inside of containers) {
        expect(inside('wait', '--for', 'synced', '--timeout', '60s').status).toBe(0);
        await until(() => inside('status').status === 0, 'a healthy status');
      }
      await cluster.ok('crash', '2');
      const before = cluster.livingProcesses();
      for (const inside of containers) {
        expect(inside('wait', '--for', 'node=2:down', '--timeout', '60s').status).toBe(0);
        await until(() => inside('status').status === 3, 'a degraded status');
        inside('crash', '1');
        expect(cluster.livingProcesses()).toEqual(before);
      }
    },
  );

  it('start runs the gateway although one node is damaged, and reports that node', async () => {
    await cluster.ok('init', '--redis');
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

  it('status warns of a file that no longer parses, whether its node runs or not', async () => {
    const findings = async () => (await cluster.json('status')).findings;
    const warning = (nodes: number[]): unknown =>
      expect.objectContaining({ id: 'configInvalid', severity: 'warning', nodes });
    expect(JSON.stringify(await findings())).not.toContain('configInvalid');
    for (const pid of [1, 2]) appendFileSync(cluster.path(`config/node${pid}.toml`), 'x =\n');
    expect(await findings()).toContainEqual(warning([1, 2]));
    expect((await cluster.run(['status'])).stderr).toMatch(/node2\.toml:\d+: not TOML/);
  });
});
