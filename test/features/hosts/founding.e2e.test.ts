/** `omnikv run --members` with real processes, each with its own directory and loopback port (M14). */

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { parseTcpEndpoint } from '../../../src/core/base/endpoint.ts';
import { answerCodec, keyOfToken } from '../../../src/features/hosts/founding/index.ts';
import { silentLogger } from '../../../src/core/base/platform/node/file-logger.ts';
import { nodeClock } from '../../../src/core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../src/core/base/platform/node/node-scheduler.ts';
import { TlsListener } from '../../../src/features/hosts/port/tls-listener.ts';
import { RunProcess } from '../../support/run-process.ts';
import { filesWith } from '../../support/search-files.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const root = new TempCluster();
const running = new Map<number, RunProcess>();
const all: RunProcess[] = [];
let addresses: readonly string[];
let token: string;

beforeAll(async () => {
  addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  token = await root.ok('token');
});

afterAll(async () => {
  await Promise.all(all.map((each) => each.stop()));
  await root.dispose();
});

const directoryOf = (host: number): string => root.path(`host${host}`);

function start(host: number, ownToken = token): RunProcess {
  const words = ['--members', addresses.join(), '--advertise', addresses[host]!];
  const node = new RunProcess([...words, '--dir', directoryOf(host), '--http', '127.0.0.1:0'], {
    cwd: root.directory,
    environment: { OMNIKV_TOKEN: ownToken },
  });
  running.set(host, node);
  all.push(node);
  return node;
}

async function loseDisk(host: number): Promise<void> {
  await running.get(host)?.stop();
  rmSync(directoryOf(host), { recursive: true });
}

async function allReady(): Promise<void> {
  await Promise.all([...running.values()].map((node) => node.readiness(200)));
}

async function untilWaiting(node: RunProcess, reason: string): Promise<void> {
  await until(
    async () => (await node.readiness(503)).includes(reason),
    () => `${reason}:\n${node.stderr}`,
  );
}

async function ask(host: number, ...words: readonly string[]): Promise<string> {
  return await root.ok(...words, '--dir', directoryOf(host));
}

/** Stands in for a node that says that it is empty, and then does nothing. */
async function answerEmptyAt(address: string): Promise<TlsListener> {
  const answer = answerCodec.encode({ kind: 'empty', text: '' });
  const listener = new TlsListener({
    endpoint: parseTcpEndpoint(address),
    pskServices: [{ keyOf: () => keyOfToken(token), handle: () => Promise.resolve(answer) }],
    handshakeLimit: 16,
    clock: nodeClock,
    scheduler: nodeScheduler,
    logger: silentLogger,
  });
  await listener.listen();
  return listener;
}

function clusterIdOf(host: number): string | undefined {
  const text = readFileSync(`${directoryOf(host)}/config/cluster.toml`, 'utf8');
  return /^cluster_id = "(.*)"/m.exec(text)?.[1];
}

describe('three nodes with one list and one token', () => {
  it('wait for a node with another token, and answer health checks meanwhile', async () => {
    const first = start(0);
    start(1);
    const stranger = start(2, 'x'.repeat(32));
    await untilWaiting(first, `${addresses[2]}: it has another token`);
    expect((await first.fetch('/livez')).status).toBe(200);
    const { text } = await first.fetch('/metrics');
    expect(text).toMatch(/^omnikv_is_ready 0$.*^omnikv_is_leader 0$/ms);
    expect(first.stderr).not.toContain('"founding"');
    expect(await stranger.stop('SIGTERM')).toBe(0);
  });

  it('accept no write before all have joined, and form one cluster although they are killed', async () => {
    const neverJoining = await answerEmptyAt(addresses[2]!);
    try {
      await running.get(0)!.logged('founding');
      await running.get(0)!.stop();
      await untilWaiting(start(0), 'the cluster is being founded');
    } finally {
      neverJoining.close();
    }
    const early = await root.run([
      'put',
      'early',
      '1',
      '--dir',
      directoryOf(0),
      '--timeout',
      '300ms',
    ]);
    expect(early.status).not.toBe(0);
    await start(2).logged('joining');
    await running.get(2)!.stop();
    start(2);
    await allReady();
    expect(new Set([0, 1, 2].map(clusterIdOf)).size).toBe(1);
    await ask(1, 'put', 'key', 'kept');
    expect(await ask(2, 'scan')).toBe('key\t"kept"');
  });

  it('keep the first node from founding a second cluster while the others are down, and then replace it', async () => {
    const clusterId = clusterIdOf(0);
    await Promise.all([1, 2].map((host) => running.get(host)!.stop()));
    await loseDisk(0);
    const empty = start(0);
    await untilWaiting(empty, `${addresses[1]}: the request to`);
    start(1);
    await untilWaiting(empty, 'it is a member of a cluster, but cannot invite');
    start(2);
    await allReady();
    const { node } = await empty.logged('joined');
    expect(node).toBeGreaterThan(3);
    expect(clusterIdOf(0)).toBe(clusterId);
    expect((await empty.fetch('/metrics')).text).toContain('\nomnikv_members 3\n');
    expect(await ask(0, 'get', 'key')).toBe('kept');
  });

  it('leave the token in no file and no log line', () => {
    expect(all.filter(({ stderr }) => stderr.includes(token))).toEqual([]);
    expect(filesWith(token, root.directory)).toEqual([]);
    expect(filesWith(clusterIdOf(0)!, root.directory)).not.toEqual([]);
  });

  it('reject the directory of another member, but accept a list in which all addresses have changed', async () => {
    await Promise.all([...running.values()].map((node) => node.stop()));
    const [first, second, third] = addresses as [string, string, string];
    addresses = [second, first, third];
    expect(await start(0).ended).toBe(78);
    // Two nodes each take over another node's old address.
    addresses = [second, third, `127.0.0.1:${(await freePorts(1))[0]}`];
    for (const host of [0, 1, 2]) start(host);
    await allReady();
    expect(await ask(1, 'get', 'key')).toBe('kept');
  });

  it('do not mistake data without its cluster.toml for an empty directory', async () => {
    await running.get(1)!.stop();
    rmSync(`${directoryOf(1)}/config/cluster.toml`);
    const node = start(1);
    expect(await node.ended).toBe(73);
    expect(node.stderr).toContain('but no config/cluster.toml');
  });
});

describe('a cluster of one node that restarts with a longer list', () => {
  it('keeps serving while the others are missing, and then admits them', async () => {
    const list = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const startWith = (count: number, at: number): RunProcess => {
      const words = ['--members', list.slice(0, count).join(), '--advertise', list[at]!];
      const flags = [...words, '--dir', directoryOf(10 + at), '--http', '127.0.0.1:0'];
      const node = new RunProcess(flags, {
        cwd: root.directory,
        environment: { OMNIKV_TOKEN: token },
      });
      all.push(node);
      return node;
    };
    const alone = startWith(1, 0);
    await alone.readiness(200);
    await alone.stop();
    await startWith(3, 0).readiness(200);
    const second = startWith(3, 1);
    await second.logged('started');
    await ask(10, 'put', 'key', 'kept');
    await Promise.all([second, startWith(3, 2)].map((node) => node.readiness(200)));
    expect(await ask(12, 'get', 'key')).toBe('kept');
  });
});

it('a node that waits without data starts from a backup that is restored into its directory', async () => {
  const list = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await ask(10, 'backup', root.path('state.omnikv'));
  const flags = ['--members', list.join(), '--advertise', list[0]!, '--http', '127.0.0.1:0'];
  const node = new RunProcess([...flags, '--dir', directoryOf(20)], {
    cwd: root.directory,
    environment: { OMNIKV_TOKEN: token },
  });
  all.push(node);
  await node.logged('waiting');
  const { stderr } = await root.run(['status', '--dir', directoryOf(20)]);
  expect(stderr).toContain('has not founded or joined a cluster here yet');
  expect(stderr).not.toContain('init');
  await root.ok(
    'restore',
    'state.omnikv',
    '--nodes',
    '1',
    '--listen',
    list[0]!,
    '--dir',
    directoryOf(20),
  );
  await node.readiness(200);
  expect(await ask(20, 'get', 'key')).toBe('kept');
});

it.each([
  [['--members', '127.0.0.1:1', '--advertise', '127.0.0.1:1'], 'needs a token'],
  [
    ['--members', '127.0.0.1:1', '--advertise', '127.0.0.1:1', '--token-file', 'short'],
    '32 to 1024',
  ],
  [['1', '--members', '127.0.0.1:1'], 'exclude each other'],
])('run %j is a usage error that creates nothing', async (words, text) => {
  const cwd = root.path('usage');
  mkdirSync(cwd, { recursive: true });
  writeFileSync(`${cwd}/short`, 'short');
  const { status, stderr } = await root.run(['run', ...words], { cwd, process: 'own' });
  expect([status, existsSync(`${cwd}/config`)]).toEqual([64, false]);
  expect(stderr).toContain(text);
});
