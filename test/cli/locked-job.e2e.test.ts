/** No process of a job that `omnikv lock` has stopped is left when the next holder starts. */

import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';

import { connect, type Kv } from '../../src/client.ts';
import { sendSignal } from '../../src/cli/job/job-processes.ts';
import { machine } from '../../src/core/base/platform/machine.ts';
import { cliEnvironment, RUN_JS } from '../support/cli.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { runningCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const HAS_SCRIPT = spawnSync('script', ['--version']).status === 0;
/** Records its pid in the file that its argument names, and ignores every signal that it can. */
const WORKER = 'trap "" TERM INT HUP QUIT; echo $$ > "$1.pid"; exec sleep 600';
/** Workers that are a child, an orphan, an orphan without an environment, and in another group. */
const TREE = `(sh worker orphan &); (env -i /bin/sh worker bare &)
perl -e 'setpgrp; exec @ARGV' sh worker group &
sh worker child & wait`;
const WORKERS = ['orphan', 'bare', 'group', 'child'];

const cluster = runningCluster(1);
const runs: Run[] = [];
let kv: Kv;

beforeAll(async () => {
  kv = await connect({ dir: cluster.directory, deadlineMs: 60_000 });
  mkdirSync(cluster.path('bin'));
  const launcher = `#!/bin/sh\necho $$ > "\${AS:-omnikv}.pid"\nexec '${process.execPath}' '${RUN_JS}' "$@"\n`;
  writeFileSync(cluster.path('bin', 'omnikv'), launcher, { mode: 0o755 });
});
afterEach(() => runs.at(-1)?.kill());
afterAll(() => kv.close());

/** A shell command in a directory of its own. `$LOCK` is a lock that no other test uses. */
class Run {
  readonly lock = `job${runs.push(this)}`;
  readonly #directory = cluster.path(this.lock);
  readonly child: ChildProcess;
  readonly status: Promise<unknown>;
  output = '';

  constructor(command: string, job: string, isAtTerminal = false) {
    mkdirSync(this.#directory);
    for (const [name, text] of Object.entries({ worker: WORKER, job, command })) {
      writeFileSync(join(this.#directory, name), `${text}\n`);
    }
    const PATH = `${cluster.path('bin')}:${process.env.PATH}`;
    const env = cliEnvironment({
      OMNIKV_DIR: cluster.directory,
      LOCK: this.lock,
      PATH,
      HOME: '/',
      SHELL: '/bin/sh',
    });
    const [file, ...args] = isAtTerminal
      ? ['script', '-qec', 'exec sh command', '/dev/null']
      : ['sh', 'command'];
    this.child = spawn(file, args, { cwd: this.#directory, env });
    for (const stream of [this.child.stdout!, this.child.stderr!]) {
      stream.on('data', (chunk) => (this.output += chunk));
    }
    this.status = once(this.child, 'exit').then(([status]) => status as unknown);
  }

  read(name: string): string {
    const path = join(this.#directory, name);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  }

  async written(name: string): Promise<string> {
    await until(
      () => this.read(name).endsWith('\n'),
      () => `${name}: ${this.output}`,
    );
    return this.read(name).trim();
  }

  async pidsOf(...names: readonly string[]): Promise<readonly number[]> {
    return (await Promise.all(names.map((name) => this.written(`${name}.pid`)))).map(Number);
  }

  async signal(signal: NodeJS.Signals): Promise<void> {
    for (const pid of await this.pidsOf('omnikv')) process.kill(pid, signal);
  }

  /** The processes among `pids` that are alive when the next holder gets the lock. */
  async survivors(pids: readonly number[]): Promise<readonly number[]> {
    const next = await kv.lock(this.lock);
    const alive = living(pids);
    await next.release();
    return alive;
  }

  kill(): void {
    const files = readdirSync(this.#directory).filter((name) => name.endsWith('.pid'));
    for (const pid of living(files.map((name) => Number(this.read(name)))))
      sendSignal(pid, 'SIGKILL');
    this.child.kill('SIGKILL');
  }
}

function living(pids: readonly number[]): readonly number[] {
  const all = machine.processList.list();
  return pids.filter((pid) => all.some(({ osPid }) => osPid === pid));
}

/** A neighbour shares omnikv's process group, and the shell keeps the terminal open. */
const lockWith = (flags: string, command = 'sh job') =>
  `trap : INT; (sh worker neighbour &); omnikv lock $LOCK ${flags} -- ${command}
echo $? > status; exec sh worker shell`;

describe.each([false, true])('at a terminal: %s', (isAtTerminal) => {
  const test = it.runIf(HAS_SCRIPT || !isAtTerminal);

  test.each(['SIGTERM', 'SIGINT', 'SIGKILL'] as const)(
    '%s ends the whole job, and nothing else',
    async (signal) => {
      const run = new Run(lockWith('--ttl 3s --kill-after 50ms'), TREE, isAtTerminal);
      const pids = await run.pidsOf(...WORKERS);
      const neighbour = await run.pidsOf('neighbour');
      await run.signal(signal);
      // A busy machine may start the guard later than a short TTL ends.
      if (signal === 'SIGKILL') await until(() => living(pids).length === 0, 'the guard');
      else expect(await run.survivors(pids)).toEqual([]);
      expect(living(neighbour)).toEqual(neighbour);
    },
  );

  test.each([
    ['dies of', TREE, WORKERS],
    ['ignores', 'sh worker child & exec sh worker job', ['child', 'job']],
  ])('a lost lock ends the whole job, whose command %s SIGTERM', async (_, job, names) => {
    const run = new Run(lockWith('--ttl 1500ms'), job, isAtTerminal);
    const pids = await run.pidsOf(...names);
    await run.signal('SIGSTOP');
    await run.survivors([]);
    await run.signal('SIGCONT');
    expect(await run.written('status')).toBe('69');
    expect(living(pids)).toEqual([]);
    await until(() => run.output.includes('OMNIKV_LOCK_LOST'), 'the error');
  });

  test('a command that ends by itself leaves its background processes running', async () => {
    const run = new Run(lockWith(''), 'sh worker child & exit 7', isAtTerminal);
    const pids = await run.pidsOf('child');
    expect(await run.written('status')).toBe('7');
    expect(await run.survivors(pids)).toEqual(pids);
  });
});

it('keeps the lock while a worker finishes its work, and spares one that has detached', async () => {
  const worker = `trap 'echo > stopping; until [ -s status.go ]; do sleep 0.02; done; exit' TERM
echo $$ > slow.pid; while :; do sleep 0.02; done`;
  const job = `setsid sh worker daemon & cat > slow <<'END'\n${worker}\nEND\nsh slow; :`;
  const run = new Run(lockWith('--kill-after 1h'), job);
  const [slow, daemon] = await run.pidsOf('slow', 'daemon');
  await run.signal('SIGTERM');
  await run.written('stopping');
  expect(await kv.tryLock(run.lock)).toBeUndefined();
  writeFileSync(cluster.path(run.lock, 'status.go'), '\n');
  expect(await run.survivors([slow!, daemon!])).toEqual([daemon]);
  expect(await run.written('status')).toBe('143');
});

it('ends the job of a nested lock', async () => {
  const inner = 'env AS=inner omnikv lock $LOCK.inner --kill-after 1h -- sh job';
  const run = new Run(lockWith('--ttl 3s', inner), TREE);
  const pids = await run.pidsOf(...WORKERS, 'inner');
  await run.signal('SIGKILL');
  await until(() => living(pids).length === 0, 'the guard');
  expect(await run.written('status')).toBe('137');
});

it.each([
  ['echo > ready; exec cat', true, 'SIGINT'],
  ['trap "exit 130" INT; echo > ready; while :; do sleep 0.1; done', true, 130],
  ['echo > ready; kill -INT $$', false, 130],
])(
  'releases the lock, and dies of a SIGINT only with its job: %s',
  async (job, isSignalled, end) => {
    const run = new Run('exec omnikv lock $LOCK --ttl 1h -- sh job', job);
    await run.written('ready');
    if (isSignalled) await run.signal('SIGINT');
    expect((await run.status) ?? run.child.signalCode).toBe(end);
    expect((await cluster.json('lock', 'list', run.lock)).tickets).toEqual([]);
  },
);

it('leaves the queue, and dies of a SIGINT that ends its wait', async () => {
  const held = await kv.lock('taken');
  const tickets = async () => (await cluster.json('lock', 'list', 'taken')).tickets as unknown[];
  const run = new Run('exec omnikv lock taken --ttl 1h -- true', '');
  await until(async () => (await tickets()).length === 2, 'the waiter');
  await run.signal('SIGINT');
  expect((await run.status) ?? run.child.signalCode).toBe('SIGINT');
  expect(await tickets()).toHaveLength(1);
  await held.release();
});

it.runIf(HAS_SCRIPT)(
  'an interactive job reads the terminal, and gets each Ctrl-C once',
  async () => {
    const job = `exec '${process.execPath}' -e '
    const fs = require("node:fs");
    process.on("SIGINT", () => fs.appendFileSync("signals", "INT\\n"));
    process.on("SIGTERM", () => process.exit(3));
    const terminal = new (require("node:tty").ReadStream)(fs.openSync("/dev/tty"));
    terminal.on("data", (line) => fs.writeFileSync("typed", line));'`;
    const run = new Run(lockWith(''), job, true);
    run.child.stdin!.write('hello\n');
    expect(await run.written('typed')).toBe('hello');
    run.child.stdin!.write('\x03');
    await run.written('signals');
    await run.signal('SIGTERM');
    expect(await run.written('status')).toBe('3');
    expect(run.read('signals')).toBe('INT\n');
  },
);

it("the guide's cron recipe runs a short job once, and the other hosts stay silent", async () => {
  const recipe = codeBlocks('docs/node/coordination.md', 'sh').find((block) =>
    block.includes('once'),
  )!;
  const host = 'sh job $LOCK 1h sh -c "echo ran >> trace"; echo $? >> statuses';
  const run = new Run(`(${host}) & (${host}) & wait; ${host}`, recipe);
  await run.status;
  expect([run.read('trace'), run.read('statuses'), run.output]).toEqual(['ran\n', '0\n0\n0\n', '']);
});
