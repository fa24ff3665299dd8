/** Commands and programs against nodes in other directories, over TLS on loopback ports. */

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { COMMAND_PLACES } from '../../../src/core/base/advice/command-places.ts';
import { connect } from '../../../src/client.ts';
import type { ActionRecord, UpdatesResponse } from '../../../src/lab/dashboard/api-types.ts';
import { packagePath } from '../../../src/core/base/package-path.ts';
import { cliEnvironment, envelopeOf, outputOf, RUN_JS } from '../../support/cli.ts';
import { connectToCluster, findCluster } from '../../../src/core/cluster/index.ts';
import { runWrites, unitOf } from '../../../src/features/redis/key-readers/index.ts';
import { printedIn } from '../../support/printed-command.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { PATIENT } from '../../support/patient-timeout.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.45';

const ports = await freePorts(3);
const addressOf = (pid: number): string => `${HOST}:${ports[pid - 1]}`;
const [one, two, three] = [new TempCluster(), new TempCluster(), new TempCluster()];
const guest = new TempCluster();
const nowhere = new TempCluster();
const url = `omnikv://${addressOf(1)}?credentials=${guest.path('tls', 'client.pem')}`;
/** What `start` printed on each joining host. */
const started: string[] = [];

async function join(
  host: TempCluster,
  offer: readonly string[],
  ...flags: string[]
): Promise<void> {
  const { invitation } = await one.json('invite', ...offer);
  await host.ok('join', String(invitation), ...flags);
}

beforeAll(async () => {
  await one.ok('init', '--nodes', '1', '--listen', addressOf(1));
  // A leader that a busy machine replaces would make several of these commands fail.
  const path = one.path('config', 'node1.toml');
  const steady = 'election_tick_timeout = 100';
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(/^# election_tick_timeout = .*$/m, steady),
  );
  await one.ok('start');
  // The guest joins first, so that node 1 is its only seed.
  await join(guest, ['admin', 'ada']);
  for (const [at, host] of [two, three].entries()) {
    await join(host, ['node'], '--listen', addressOf(at + 2));
    started.push(await host.ok('start'));
  }
  await guest.statusOnce(0);
}, 300_000);
afterAll(async () => {
  for (const directory of [one, two, three, guest, nowhere]) await directory.dispose();
});

it('start returns on a joined host once its node votes', () => {
  expect(started[0]).toContain('2 of 2 nodes running');
  expect(started[1]).toContain('3 of 3 nodes running');
});

/** The arguments of each command, in an order that works, and a pattern of what it prints. */
const RUNS: readonly (readonly [name: string, args: readonly string[], output: RegExp])[] = [
  ['put', ['k', '1'], /^$/],
  ['incr', ['k', '5'], /^6$/],
  ['decr', ['k'], /^5$/],
  ['cas', ['k', '5', '7'], /^7$/],
  ['expire', ['k', '1h'], /^$/],
  ['get', ['k', '--node', '1'], /^7$/],
  ['mget', ['k'], /7/],
  ['usage', [], /database 0/],
  ['queues', [], /no queues found/],
  ['scan', ['k'], /k\s+7/],
  ['transaction', ['put t 1'], /^/],
  ['watch', ['k', '--for', '1ms'], /^/],
  ['lock', ['job', '--', 'true'], /^$/],
  ['lock list', [], /^/],
  ['export', [], /"key":"k"/],
  ['del', ['k'], /^/],
  ['replaced', [], /holds no replaced keys/],
  ['quota', [], /^/],
  ['bench', ['--duration', '50ms', '--concurrency', '2', '--keys', '2'], /per second/],
  ['status', [], /all well: node 1 leads/],
  ['top', ['--for', '1ms'], /node 1 leads/],
  // Only node 1 knows of its start. Starts within a second of each other share a line.
  ['why', ['--all'], /ago +nodes? 1\b.* started[^]*the members are 1, 2, 3 now/],
  ['wait', ['--for', 'node=1:up'], /node 1 leads/],
  ['verify', [], /^3 nodes have applied/],
  ['leader', [], /^node 1 leads$/],
  ['leader move', ['1'], /^$/],
  ['upgrade', PATIENT, /this release has no higher one/],
  ['upgrade finish', [], /^$/],
  ['member list', [], /^3 +member .*127\.0\.0\.45:\d+$/m],
  ['member replace', ['1'], /^omnikv join /],
  ['metrics', ['1'], /^omnikv_is_leader 1$/m],
  ['invite', ['reader', 'bob'], /^omnikv join /],
  ['access password', ['shop', '--role', 'reader'], /\S{16}/],
  ['authority', [], /never rotated/],
  ['access list', [], /ada/],
  ['access revoke', ['bob'], /^bob is revoked$/],
  ['access revoke', ['shop'], /^shop is revoked$/],
];
const FROM_INPUT = [
  ['batch', 'put b 1\nget b\n'],
  ['shell', 'put b 1\nget b\n'],
  ['import', '{"b":"1"}'],
] as const;
const TESTED_BELOW = ['backup', 'dashboard', 'member abandon', 'member remove', 'redis', 'undo'];
/** test/features/hosts/authority.e2e.test.ts runs these in a guest directory. */
const ROTATING = ['authority finish', 'authority renew', 'authority rotate', 'authority switch'];

it('every command that claims to work from any host is tried', () => {
  const tried = [...RUNS, ...FROM_INPUT].map(([name]) => name);
  expect(
    COMMAND_PLACES.anyHost.filter(
      (name) => ![...tried, ...TESTED_BELOW, ...ROTATING].includes(name),
    ),
  ).toEqual([]);
});

describe.each([
  ['a URL', nowhere, ['--url', url]],
  ["a follower's host", three, []],
])('with %s', (_name, place, flags) => {
  it.each(RUNS)('%s works', async (name, args, output) => {
    expect(await place.ok(...name.split(' '), ...flags, ...args)).toMatch(output);
  });
});

describe('in a guest directory', () => {
  it.each(FROM_INPUT)('%s works', async (name, input) => {
    await guest.ok('put', 'b', '0');
    const args = name === 'import' ? [name, '-'] : [name];
    expect(await guest.run(args, { input })).toMatchObject({ status: 0 });
    expect(await guest.ok('get', 'b')).toBe('1');
  });

  it('import --replace works for an admin, and not for a writer', async () => {
    const args = ['import', '-', '--replace', '--prefix', 'replaced/', '--yes'];
    const input = '{"b":"1"}';
    expect(await guest.run(args, { input })).toMatchObject({ status: 0 });
    await join(nowhere, ['writer', 'will'], '--dir', 'will');
    const { stderr } = await nowhere.run([...args, '--dir', 'will'], { input });
    expect(stderr).toMatch(/OMNIKV_NOT_ALLOWED .* needs the role admin/);
    await one.ok('access', 'revoke', 'will');
  });

  it('undo reads the nodes from another host, and only for an admin', async () => {
    const writer = new TempCluster();
    onTestFinished(() => writer.dispose());
    await join(writer, ['writer', 'flusher']);
    await guest.ok('put', 'flushed', '1');
    await guest.ok('backup', 'before-flush.omnikv');
    const client = await connectToCluster(
      findCluster({ features: CLUSTER_FEATURES, directory: one.directory }),
    );
    await runWrites(client, [unitOf(0, [['FLUSHALL']])], { deadlineMs: 90_000 }).finally(() =>
      client.close(),
    );
    for (const flags of [['--dry-run'], ['--forget', '--yes']])
      expect((await writer.json('undo', ...flags)).error?.code).toBe('OMNIKV_NOT_ALLOWED');
    await nowhere.ok(...printedIn(await nowhere.run(['undo', '--url', url]), /--yes/));
    expect(await guest.ok('get', 'flushed')).toBe('1');
  });

  it('undo works on an archive that this host writes', async () => {
    const archiver = new ArchiverProcess(guest.path('archive'), ['--dir', guest.directory]);
    try {
      await archiver.upToDate();
      await guest.ok('put', 'kept', '1');
      const { version } = await guest.json('put', 'undone', '1');
      const undo = ['undo', 'archive', '--before', String(version), '--yes'];
      expect(await guest.json(...undo)).toMatchObject({ ok: true, removed: 1 });
    } finally {
      await archiver.stop('SIGTERM');
      await guest.ok('backup', '--no-archive');
    }
  });

  const NEEDED: Readonly<Record<string, readonly string[]>> = {
    crash: ['1'],
    'authority replace': ['--save', 'new-tls'],
    cut: ['1-2'],
    destroy: ['--yes'],
    pause: ['1'],
    scenario: ['chained'],
  };

  it.each([...COMMAND_PLACES.nodeHost, ...COMMAND_PLACES.oneHost, 'verify --files'])(
    '%s names the hosts to run it on',
    async (name) => {
      const args = [...name.split(' '), ...(NEEDED[name] ?? [])];
      // `run` would leave its signal handlers in the shared process.
      const { status, stderr } = await guest.run(args, name === 'run' ? { process: 'own' } : {});
      expect(stderr).toMatch(/^OMNIKV_NOT_HERE/);
      expect(stderr).toContain([1, 2, 3].map(addressOf).join(', '));
      expect(status).toBe(64);
    },
  );

  it('backup downloads a snapshot of many pieces, which has the same data as the cluster', async () => {
    for (const key of ['large/1', 'large/2', 'large/3']) {
      writeFileSync(guest.path('value'), randomBytes(1_000_000));
      await guest.ok('put', key, '--file', 'value');
    }
    await guest.ok('backup', 'saved.omnikv');
    const saved = await guest.ok('export', 'saved.omnikv');
    expect(saved.length).toBeGreaterThan(3_000_000);
    expect(saved === (await one.ok('export'))).toBe(true);
  });

  it('the dashboard shows the nodes, runs commands, and cannot crash a node', async () => {
    const args = [RUN_JS, 'dashboard', '--no-open'];
    const child = spawn(process.execPath, args, { cwd: guest.directory, env: cliEnvironment() });
    const ended = outputOf(child);
    let printed = '';
    child.stdout.on('data', (chunk: Buffer) => (printed += chunk.toString()));
    try {
      const [, origin, token] = await until(
        () => /(http:.*)\/#(.*)\n/.exec(printed) ?? undefined,
        'its URL',
      );
      const headers = {
        Authorization: `Bearer ${token}`,
        Origin: origin!,
        'Content-Type': 'application/json',
      };
      const run = async (...words: string[]): Promise<ActionRecord> => {
        const body = JSON.stringify({ words });
        const response = await fetch(`${origin}/api/deeds`, { method: 'POST', headers, body });
        return (await response.json()) as ActionRecord;
      };
      const { scenes: updates } = (await (
        await fetch(`${origin}/api/scenes`, { headers })
      ).json()) as UpdatesResponse;
      expect(updates[0]?.picture.nodes.map(({ isRemote }) => isRemote)).toEqual([true, true, true]);
      expect(await run('get', 'b', '--node', '2')).toMatchObject({ state: 'done', answer: '1' });
      expect((await run('crash', '2')).answer).toContain('a guest directory has none');
    } finally {
      child.kill('SIGINT');
      await ended;
    }
  });
});

describe('naming the cluster', () => {
  it('OMNIKV_URL serves commands and programs, and an idle handle lets its program exit', async () => {
    const environment = { OMNIKV_URL: url };
    expect((await nowhere.run(['get', 'b'], { environment })).stdout).toBe('1\n');
    const program = `const { connect } = require(${JSON.stringify(packagePath('dist/cjs/client.cjs'))});
      connect().then((kv) => kv.put('from', 'a program'))`;
    const options = { cwd: nowhere.directory, env: cliEnvironment(environment) };
    // A timer that kept the process alive would fire only after a minute.
    const result = await outputOf(spawn(process.execPath, ['-e', program], options), 50_000);
    expect(result).toMatchObject({ status: 0, stderr: '' });
    expect(await guest.ok('get', 'from')).toBe('a program');
  });

  it('a flag wins over the variables, and two names are an error', async () => {
    const environment = { OMNIKV_URL: url, OMNIKV_DIR: nowhere.directory };
    expect((await nowhere.run(['get', 'b', '--url', url], { environment })).stdout).toBe('1\n');
    expect((await nowhere.run(['get', 'b'], { environment })).stderr).toContain('are both set');
    const both = await nowhere.json('get', 'b', '--url', url, '--dir', guest.directory);
    expect(both.error?.code).toBe('OMNIKV_USAGE');
  });

  it('OMNIKV_URL never lets a command stop the cluster of the working directory', async () => {
    const { stderr } = await two.run(['stop'], { environment: { OMNIKV_URL: url } });
    expect(stderr).toMatch(/^OMNIKV_NOT_HERE stop acts on .* a URL has none/);
  });

  it('a revoked credential is reported as such, and not as unreachable nodes', async () => {
    await join(nowhere, ['reader', 'eve'], '--dir', 'eve');
    await nowhere.ok('status', '--dir', 'eve');
    await one.ok('access', 'revoke', 'eve');
    await one.ok('wait', '--for', 'synced');
    for (const args of [['status'], ['get', 'b'], ['watch', 'b']]) {
      const { error } = await nowhere.json(...args, '--dir', 'eve');
      expect(error?.code).toBe('OMNIKV_NOT_ALLOWED');
    }
  });
});

describe("on a node's host", () => {
  it.each([
    ['stop', '1'],
    ['crash', 'leader'],
    ['logs', '1'],
    ['wait', '--for', 'node=1:down'],
  ])('%s %s names the host of that node', async (...args) => {
    const { error } = await three.json(...args);
    expect(error).toMatchObject({
      code: 'OMNIKV_NOT_HERE',
      message: `node 1 runs at ${addressOf(1)}`,
    });
  });

  it('link faults are refused', async () => {
    expect((await three.json('cut', '1-3')).error?.message).toContain(
      'needs all nodes on one host',
    );
  });

  it('a stopped node is down on its host, and unreachable from everywhere else', async () => {
    await three.ok('stop');
    const stateOfThree = async (place: TempCluster) => {
      return ((await place.statusOnce(3)).nodes as readonly { state: string }[])[2]?.state;
    };
    expect(await stateOfThree(three)).toBe('down');
    expect(await stateOfThree(two)).toBe('unreachable');
    expect(await stateOfThree(guest)).toBe('unreachable');
    await three.ok('put', 'without', 'a node');
  });

  it('a rolling restart does not stop a node that the quorum needs', async () => {
    expect((await two.json('restart', '--rolling')).error?.message).toContain(
      'node 3 is unreachable',
    );
    expect(await three.ok('start')).toContain('3 of 3 nodes running');
  });

  it('the last node of a host is removed from elsewhere, because the command uses its certificate', async () => {
    expect((await one.json('member', 'remove', '1')).error?.code).toBe('OMNIKV_NOT_HERE');
  });
});

describe('after members are removed', () => {
  it('a node that was invited and never started is gone', async () => {
    await join(nowhere, ['node'], '--dir', 'four', '--listen', `${HOST}:1`);
    await until(async () => (await guest.ok('member', 'list')).includes('joining'), 'node 4');
    await guest.ok('member', 'remove', '4');
    await until(async () => !(await guest.ok('member', 'list')).includes('joining'), 'its removal');
  });

  it('C10: a handle and a guest directory outlive their only seed', async () => {
    const kv = await connect(url);
    try {
      await kv.put('seed', 'alive', { deadlineMs: 60_000 });
      const removed = await guest.json('member', 'remove', '1');
      expect(removed).toMatchObject({ members: [2, 3], removed: [{ pid: 1, movedTo: null }] });
      expect(await guest.json('member', 'abandon', '1')).toMatchObject({
        members: [2, 3],
        removed: [],
      });
      await until(() => one.livingProcesses().length === 0, 'node 1 to exit');
      await kv.put('seed', 'gone', { deadlineMs: 60_000 });
      expect(await guest.ok('get', 'seed')).toBe('gone');
    } finally {
      await kv.close();
    }
  });

  it('restore --from compares the data of several hosts', async () => {
    for (const host of [two, three]) await host.ok('stop');
    const from = [one, two].flatMap((host) => ['--from', host.path('data')]);
    const args = ['restore', ...from, '--dir', 'rescued', '--nodes', '1', '--json'];
    const restored = envelopeOf(await nowhere.run(args));
    expect(restored).toMatchObject({
      from: two.path('data', 'node2'),
      oldMembers: [2, 3],
      comparedMembers: [2],
    });
    const mixed = await nowhere.run([
      'restore',
      ...from,
      '--from',
      'rescued/data',
      '--dir',
      'mixed',
    ]);
    expect(mixed.stderr).toContain('are of different clusters');
  });

  it('a host that has lost its data is first told to join again, not to restore', async () => {
    rmSync(three.path('data', 'node3'), { recursive: true });
    for (const name of ['status', 'start']) {
      expect((await three.json(name)).error?.suggestions[0]).toContain('invite node --replace 3');
    }
  });
});
