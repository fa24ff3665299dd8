/** `omnikv dev`. test/redis-clients/dev.e2e.test.js runs real test suites under it. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { sendSignal } from '../../src/cli/job/job-processes.ts';
import { machine } from '../../src/core/base/platform/machine.ts';
import { cliEnvironment, outputOf, RUN_JS } from '../support/cli.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { RunProcess } from '../support/run-process.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

let project: TempCluster;
let stops: (() => Promise<unknown>)[];

beforeEach(() => {
  project = new TempCluster();
  mkdirSync(project.path('tmp'));
  stops = [];
});

afterEach(async () => {
  await Promise.all(stops.map((stop) => stop()));
  await project.dispose();
});

/** `neighbours` is a script that runs first, in a new process group that only omnikv shares. */
function dev(
  words: readonly string[],
  environment: Record<string, string> = {},
  neighbours?: string,
) {
  const prefix = neighbours === undefined ? [] : ['sh', '-c', `${neighbours}\nexec "$@"`, 'sh'];
  const [program, ...args] = [...prefix, process.execPath, RUN_JS, 'dev', ...PATIENT, ...words];
  const child = spawn(program!, args, {
    detached: neighbours !== undefined,
    cwd: project.directory,
    // Every descendant inherits OMNIKV_TEST_RUN, so the test can find it.
    env: cliEnvironment({
      TMPDIR: project.path('tmp'),
      OMNIKV_TEST_RUN: project.directory,
      ...environment,
    }),
  });
  const ended = outputOf(child);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const stop = (signal: NodeJS.Signals = 'SIGTERM') => {
    child.kill(signal);
    return ended;
  };
  const line = async (): Promise<string> => {
    const next = await lines.next();
    if (next.done === true) throw new Error((await ended).stderr);
    return next.value;
  };
  stops.push(stop);
  return { child, ended, stop, line };
}

async function server(...words: string[]) {
  const running = dev(['--json', ...(words.includes('--port') ? [] : ['--port', '0']), ...words]);
  return {
    ...running,
    ...(JSON.parse(await running.line()) as { port: number; directory: string }),
  };
}

const configIn = (directory: string) => readFileSync(`${directory}/config/node1.toml`, 'utf8');
/** Only a server with temporary data bounds what it keeps for an undo. */
const UNDO_BOUND = new RegExp(`^keep_for_undo_bytes = ${32 * 2 ** 20}`, 'm');

const shell = (script: string) => ['--', 'sh', '-c', script];

async function ask(port: number, command: string, host = '127.0.0.1'): Promise<string> {
  return (await connect(port, host).end(`${command}\r\n`).toArray()).join('').trim();
}

/** The processes and the temporary files of this test's runs. */
function remains(): string[] {
  const processes = readdirSync('/proc').filter((name) => {
    try {
      return readFileSync(`/proc/${name}/environ`, 'utf8').includes(
        `OMNIKV_TEST_RUN=${project.directory}\0`,
      );
    } catch {
      return false;
    }
  });
  return [...processes, ...readdirSync(project.path('tmp'))];
}

async function nothingRemains(): Promise<void> {
  await until(
    () => remains().length === 0,
    () => `the end of ${remains().join(', ')}`,
  );
}

describe('as a server', () => {
  it('holds a client that connects before any node runs, serves it, and ends after a SHUTDOWN that it can obey', async () => {
    const port = (await freePorts(1))[0]!;
    const gate = `while (!require('fs').existsSync(${JSON.stringify(project.path('go'))}))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);`;
    writeFileSync(project.path('gate.cjs'), gate);
    const { ended } = dev(['--port', String(port)], {
      OMNIKV_NODE_OPTIONS: `--require ${project.path('gate.cjs')}`,
    });
    const dial = () => {
      const socket = connect(port, '127.0.0.1');
      return once(socket, 'connect').then(
        () => socket,
        () => false as const,
      );
    };
    (await until(dial, 'the port to open')).resetAndDestroy();
    const reply = (await until(dial, 'a second connection')).end('INCR n\r\n').toArray();
    writeFileSync(project.path('go'), '');
    expect((await reply).join('')).toBe(':1\r\n');

    expect(await ask(port, 'SHUTDOWN SAVE')).toMatch(/^-ERR .*temporary; SHUTDOWN NOSAVE/);
    expect(await ask(port, 'SHUTDOWN ABORT')).toBe('-ERR No shutdown in progress.');
    for (const flags of ['SAVE NOSAVE', 'ABORT NOW', 'LATER'])
      expect(await ask(port, `SHUTDOWN ${flags}`)).toBe('-ERR syntax error');
    expect(await ask(port, 'MULTI\r\nSHUTDOWN\r\nEXEC')).toContain('EXECABORT');
    expect(await ask(port, 'shutdown nosave now')).toBe('');
    expect(readdirSync(project.path('tmp'))).toEqual([]);
    expect((await ended).status).toBe(0);
  });

  it('hides no running server if the system lets its bind succeed, as macOS does', async () => {
    const other = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    const lenient = `const { prototype } = require('net').Server, { listen } = prototype;
      prototype.listen = function (at, ...rest) {
        return listen.call(this, at.port === ${port} ? { ...at, port: 0 } : at, ...rest);
      };`;
    writeFileSync(project.path('lenient.cjs'), lenient);
    const run = () =>
      dev(['--port', String(port), '--dir', 'kept', '--', 'no-such-program'], {
        NODE_OPTIONS: `--require ${project.path('lenient.cjs')}`,
      }).ended;
    const { status } = await run().finally(() => other.close());
    expect([status, existsSync(project.path('kept'))]).toEqual([73, false]);
    // With a free port, it gets as far as the command, and reports it as missing.
    expect((await run()).status).toBe(127);
  });

  it('runs beside another, explains a taken port, and cleans up despite a repeated Ctrl-C', async () => {
    const first = dev(['--port', '0']);
    const second = await server();
    const port = Number(/ready at redis:\/\/127\.0\.0\.1:(\d+)/.exec(await first.line())![1]);
    expect(configIn(second.directory)).toMatch(UNDO_BOUND);
    const hasIpv6 = networkInterfaces().lo?.some(({ address }) => address === '::1');
    expect(await ask(port, 'INCR n', hasIpv6 ? '::1' : undefined)).toBe(':1');
    expect(await ask(second.port, 'INCR n')).toBe(':1');

    const taken = await dev(['--port', String(port), '--', 'echo', 'ran']).ended;
    expect(taken).toMatchObject({ status: 73, stdout: '' });
    expect(taken.stderr).toMatch(/the port is in use[^]*--port 0/);

    const idle = connect(port, '127.0.0.1');
    idle.write('PING\r\n');
    await once(idle, 'data');
    first.child.kill('SIGINT');
    await once(idle, 'close');
    const { stderr } = await first.stop('SIGINT');
    expect(stderr).toMatch(/the data is temporary[^]*Ctrl-C stops the server\n$/);
    expect((await second.stop('SIGINT')).status).toBe(0);
    expect(remains()).toEqual([]);
  });

  it("keeps the data of --dir through SHUTDOWN and SIGKILL, never shares it, and names Redis's dump once", async () => {
    writeFileSync(project.path('dump.rdb'), '');
    const first = await server('--dir', 'kept');
    expect(configIn(first.directory)).not.toMatch(/^(?:sync = "never"|keep_for_undo_bytes)/m);
    expect(await ask(first.port, 'INCR n\r\nSHUTDOWN SAVE\r\nINCR n')).toBe(':1');

    // Each server starts at once, without waiting for the end of the previous one.
    const second = await server('--dir', 'kept', '--port', String(first.port));
    expect((await first.ended).stderr).toMatch(/omnikv import \S*dump\.rdb --dir \S*kept\n/);
    expect((await dev(['--dir', 'kept', '--', 'true']).ended).stderr).toContain(
      'another omnikv process uses',
    );
    expect(await ask(second.port, 'INCR n')).toBe(':2');
    await project.ok('pause', '1', '--dir', 'kept');
    expect((await second.stop('SIGKILL')).stderr).not.toContain('dump.rdb');

    const third = await server('--dir', 'kept');
    expect(await ask(third.port, 'INCR n')).toBe(':3');
    expect((await third.stop()).status).toBe(0);
    await nothingRemains();
    expect((await dev(['--dir', 'kept', '--chaos', '--', 'true']).ended).stderr).toContain(
      'needs a 3-node cluster',
    );

    await project.ok('start', '--dir', 'kept');
    expect((await dev(['--dir', 'kept', '--', 'true']).ended).stderr).toContain(
      'is already running',
    );
    expect((await project.run(['get', 'n', '--dir', 'kept'])).stdout).toBe('3\n');
    await project.ok('destroy', '--yes', '--dir', 'kept');
    expect(existsSync(project.path('kept/config'))).toBe(false);
  });
});

describe('with a command', () => {
  it.each([
    ['status', true],
    ['get missing', false],
    ['get missing --db 1', false],
    ['queues', false],
  ])('after omnikv %s and a crash of the node, warns of no client: %s', async (words, warns) => {
    const { child, line, ended } = dev(shell('echo "$OMNIKV_DIR"; cat'));
    const at = ['--dir', await line()];
    await project.run([...words.split(' '), ...at]);
    await project.ok('crash', '1', ...at);
    // A new node must not take the cluster for unused.
    await project.ok('recover', ...at);
    child.stdin.end();
    const { stderr } = await ended;
    expect(stderr.includes('no client connected'), stderr).toBe(warns);
  });

  it('rejects SHUTDOWN, and remembers a client that has reset the statistics', async () => {
    const { child, line, ended } = dev(shell('echo $REDIS_PORT; cat'));
    expect(await ask(Number(await line()), 'SHUTDOWN\r\nCONFIG RESETSTAT')).toMatch(
      /^-ERR .*end that command.*\r\n\+OK$/,
    );
    child.stdin.end();
    expect((await ended).stderr).not.toContain('no client');
  });

  it.each([
    ['echo; exec cat', true, 'SIGINT'],
    ['trap "exit 130" INT; echo; while :; do sleep 0.1; done', true, 130],
    ['echo; kill -INT $$', false, 130],
  ])('dies of a SIGINT only with its command: %s', async (script, isSignalled, expected) => {
    const { child, line, ended } = dev(shell(script));
    await line();
    if (isSignalled) child.kill('SIGINT');
    await ended;
    expect(child.signalCode ?? child.exitCode).toBe(expected);
    expect(readdirSync(project.path('tmp'))).toEqual([]);
  });

  it('without /proc, ends its workers in a shared process group, and no neighbour', async () => {
    const orphan = (prefix: string) => `${prefix} sleep 600 >/dev/null 2>&1 & echo $!`;
    const neighbour = (prefix: string) => `echo $(${orphan(prefix)})`;
    const awaitGo = 'while [ ! -e go ] && kill -0 $$; do sleep 0.1; done';
    // Within another job, the command shares the group as it does at a terminal. In Vitest's group,
    // omnikv would take the orphans of other tests for its workers.
    const { child, line, ended } = dev(
      shell(`${['', 'env -i', 'setsid'].map(orphan).join('; ')}; cat`),
      { OMNIKV_PLATFORM: 'portable', OMNIKV_LOCK_JOBS: 'outer', HOME: '/a home' },
      `${neighbour('env -i')}; (${awaitGo}; [ -e go ] && ${neighbour('env -u OMNIKV_LOCK_JOBS')}) &`,
    );
    // The shell prints a pid before that process has its final session and environment.
    const sleeper = async () => {
      const osPid = Number(await line());
      await until(
        () => readFileSync(`/proc/${osPid}/comm`, 'utf8') === 'sleep\n',
        'sleep to start',
      );
      return osPid;
    };
    const spared = [await sleeper()];
    stops.push(() => Promise.resolve(spared.map((osPid) => sendSignal(osPid, 'SIGKILL'))));
    const workers = [await sleeper(), await sleeper()];
    spared.push(await sleeper());
    writeFileSync(project.path('go'), '');
    spared.push(await sleeper());
    child.stdin.end();
    await ended;
    const living = machine.processList.list().map(({ osPid }) => osPid);
    expect([...workers, ...spared].filter((osPid) => living.includes(osPid))).toEqual(spared);
  });

  it('passes on arguments, input, output and the status, ends what the command left, and says last that no client has connected', async () => {
    const { child, ended } = dev([
      '--chaos',
      ...shell('sleep 600 & cat; printf "<%s>" "$@"; exit 7'),
      'sh',
      '--help',
      '',
      '--',
      'a b',
      '--json',
    ]);
    child.stdin.end('input');
    expect(await ended).toMatchObject({
      status: 7,
      stdout: 'input<--help><><--><a b><--json>',
      stderr: expect.stringMatching(/no client connected.*tox.*\n$/),
    });
    await nothingRemains();
  });

  it('keeps serving while the command handles its signals', async () => {
    const program = `
      for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => console.log(name));
      process.stdin.resume();
      console.log(process.env.REDIS_PORT);`;
    const { child, line, ended } = dev(['--', process.execPath, '-e', program]);
    const port = Number(await line());
    for (const [at, signal] of (['SIGINT', 'SIGINT', 'SIGTERM'] as const).entries()) {
      child.kill(signal);
      expect(await line()).toBe(signal);
      expect(await ask(port, 'INCR n')).toBe(`:${at + 1}`);
    }
    child.stdin.end();
    expect((await ended).status).toBe(0);
  });

  it('leaves nothing after SIGKILL, not even a paused node that another command started', async () => {
    const { line, stop } = dev(shell('sleep 600 & echo "$OMNIKV_DIR"; wait'));
    const directory = await line();
    const environment = { OMNIKV_TEST_RUN: project.directory };
    await project.ok('crash', 'leader', '--dir', directory);
    expect((await project.run(['recover', '--dir', directory], { environment })).status).toBe(0);
    await project.ok('pause', '1', '--dir', directory);
    expect(remains().length).toBeGreaterThan(4);
    await stop('SIGKILL');
    await nothingRemains();
  });

  it('stops the command and fails if the server is lost', async () => {
    const { line, ended } = dev(shell('trap "exit 0" TERM; sleep 600 & echo "$OMNIKV_DIR"; wait'));
    rmSync(`${await line()}/config/cluster.toml`);
    const { status, stderr } = await ended;
    expect([status, stderr]).toEqual([
      64,
      expect.stringContaining('was moved, removed or replaced'),
    ]);
    await nothingRemains();
  });

  it('fails under --chaos if the faults stop early, although the command passes', async () => {
    const { child, line, ended } = dev(['--chaos', ...shell('echo "$OMNIKV_DIR"; cat')]);
    const directory = await line();
    let notes = '';
    child.stderr.on('data', (chunk: Buffer) => (notes += chunk.toString()));
    for (const pid of [1, 2, 3]) writeFileSync(`${directory}/config/node${pid}.toml`, '=');
    await until(
      () => /PROBLEM|have stopped/.test(notes),
      () => `a problem in ${notes}`,
    );
    child.stdin.end();
    expect((await ended).status).toBe(78);
    await nothingRemains();
  });

  it('never touches or names a cluster that it did not create', async () => {
    await project.ok('init', '--nodes', '1');
    // `init --force` and a restore leave the marker of the cluster that they replace.
    writeFileSync(
      project.path('config', 'cluster.toml.dev'),
      JSON.stringify({ clusterId: '0'.repeat(32) }),
    );
    const files = () => readdirSync(project.directory, { recursive: true });
    const before = files();
    const refused = await dev(['--dir', '.', '--', 'true']).ended;
    expect([refused.status, refused.stderr]).toEqual([
      73,
      expect.stringContaining('did not create'),
    ]);

    const names = [
      'OMNIKV_URL',
      'OMNIKV_TOKEN',
      'OMNIKV_REDIS_PASSWORD',
      'REDISCLI_AUTH',
      'REDIS_URL',
      'REDIS_HOST',
    ];
    const { status, stdout, stderr } = await dev(['--', 'env'], {
      ...Object.fromEntries(names.map((name) => [name, 'of-production'])),
      OMNIKV_DIR: project.directory,
      BROKER: 'redis://:secret@db.invalid',
    }).ended;
    expect(status).toBe(0);
    expect(stdout).not.toContain('of-production');
    expect(stdout).toContain(`OMNIKV_DIR=${project.path('tmp')}/`);
    expect(stderr).toContain('BROKER names another Redis');
    expect(stderr).not.toContain('secret');
    expect(files()).toEqual(before);
  });
});

it.each([
  ['dev pytest', 'omnikv dev -- COMMAND'],
  ['dev --', 'omnikv dev -- COMMAND'],
  ['dev --chaos --nodes 2', 'at least 3 nodes'],
  ['dev --seed 1', 'need --chaos'],
  ['dev --bind localhost', 'development.md'],
  ['dev --appendonly yes', '--dir DIR'],
  ...[
    'serve',
    'server',
    'redis-server',
    'test',
    '--port 6379',
    'start',
    'start --port 6379',
    'start --dev',
    'run',
    'run --init --redis 6379',
    'redis',
    'redis start',
  ].map((guess) => [guess, 'omnikv dev']),
])('omnikv %s creates nothing, and points to %s', async (line, hint) => {
  const { status, stderr } = await project.run(line.split(' '));
  expect([status, stderr]).toEqual([64, expect.stringContaining(hint)]);
  expect(readdirSync(project.directory)).toEqual(['tmp']);
});

it("init names Redis's files, and the Finder's files block no later cluster", async () => {
  mkdirSync(project.path('appendonlydir'));
  const { stderr } = await project.run(['init', '--nodes', '1']);
  expect(stderr).toMatch(/appendonlydir[^]*omnikv import redis:/);
  for (const folder of ['config', 'logs', 'run', 'data', 'data/node1', 'data/node1/log'])
    writeFileSync(project.path(folder, '.DS_Store'), '');
  await project.ok('destroy', '--yes');
  expect(readdirSync(project.directory).sort()).toEqual(['appendonlydir', 'tmp']);
  await project.ok('init', '--nodes', '1');
});

it('run --init serves the first connection that its port accepts', async () => {
  const port = (await freePorts(1))[0]!;
  const node = new RunProcess(['--init', '--redis', String(port), '--no-password'], {
    cwd: project.directory,
  });
  stops.push(() => node.stop('SIGTERM'));
  const first = await until(
    () =>
      ask(port, 'INCR n').then(
        (reply) => ({ reply }),
        (error: NodeJS.ErrnoException) => error.code !== 'ECONNREFUSED' && { reply: error.message },
      ),
    'the port to open',
  );
  expect(first.reply).toBe(':1');
});
