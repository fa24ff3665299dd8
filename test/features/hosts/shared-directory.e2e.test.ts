/**
 * S15: every command that writes runs in a project that is full of an application's files. After each
 * one, all those files must have their content, their mode and their place.
 */

import { execFileSync, spawn } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { cliEnvironment, outputOf, RUN_JS } from '../../support/cli.ts';
import { addForeignFiles, SIMILAR_NAMES, UNNEEDED_NAMES } from '../../support/foreign-files.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

// Each test runs dozens of commands.
vi.setConfig({ testTimeout: 600_000 });

/** These send requests, read files or print, and neither write in the directory nor signal a process. */
const WITHOUT_FILES =
  `access:list access:password access:revoke authority batch bench cas check clusters
  completion config decr del entries expire explain get incr invite leader leader:move lock:list logs
  member:list metrics mget put queues quota scan simulate status token top transaction upgrade
  upgrade:finish usage verify wait watch why`.split(/\s+/);

/** These write only in a temporary directory of their own, or in the user's state directory. */
const ELSEWHERE = ['demo', 'shell'];

/** These replace their process, or pass its streams on. */
const OWN_PROCESS = /^(?:redis|rescue|dev|lock)\b/;

/** The commands that the tests below have run, in oclif's notation. */
const tried = new Set<string>();

class Project {
  readonly cluster = new TempCluster('project');
  readonly #describe: () => Record<string, string>;
  readonly #before: Record<string, string>;

  constructor(
    names: readonly string[],
    onEnd: (end: () => Promise<void>) => void = onTestFinished,
  ) {
    onEnd(() => this.cluster.dispose());
    this.#describe = addForeignFiles(this.cluster.directory, names);
    this.#before = this.#describe();
  }

  /** Runs each line, which must end with `status`. Returns the output of the last one. */
  async run(lines: string, status = 0): Promise<string> {
    let output = '';
    for (const line of lines.trim().split(/\s*[;\n]\s*/)) {
      const result = await this.cluster.run(line.split(' '), {
        process: OWN_PROCESS.test(line) ? 'own' : 'shared',
      });
      output = result.stdout + result.stderr;
      this.#check(line);
      expect(result.status, `${line}\n${output}`).toBe(status);
    }
    return output;
  }

  async runOnceAccepted(line: string): Promise<void> {
    const isAccepted = async () => (await this.cluster.run(line.split(' '))).status === 0;
    await until(async () => (await isAccepted()) || (await sleep(500, false)), line);
    this.#check(line);
  }

  /** Runs a command that serves, calls `work` once it has printed `ready`, and interrupts it. */
  async serve(line: string, ready: RegExp, work?: () => Promise<unknown>): Promise<void> {
    const options = { cwd: this.cluster.directory, env: cliEnvironment() };
    const child = spawn(process.execPath, [RUN_JS, ...line.split(' ')], options);
    let printed = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (printed += chunk.toString()));
    const ended = outputOf(child, 500_000);
    try {
      await until(() => ready.test(printed) || child.exitCode !== null, line);
      expect(printed).toMatch(ready);
      await work?.();
    } finally {
      child.kill('SIGTERM');
      await ended;
    }
    this.#check(line);
  }

  #check(line: string): void {
    expect(this.#describe(), `after ${line}`).toEqual(this.#before);
    const [first, second] = line.split(' ');
    tried.add(first!).add(`${first}:${second}`);
  }
}

const one = new Project(SIMILAR_NAMES, afterAll);

async function invite(words: string): Promise<string> {
  return String((await one.cluster.json('invite', ...words.split(' '))).invitation);
}

it("join refuses an application's client key before it spends the invitation, even with --force", async () => {
  const [port, redis] = await freePorts(2);
  await one.run(
    `init --nodes 1 --listen 127.0.0.1:${port}; start --redis ${redis} --backup archive`,
  );
  const app = new Project(['tls/client.pem']);
  const invitation = await invite('writer app');
  for (const flags of ['', ' --force'])
    expect(await app.run(`join ${invitation}${flags}`, 73)).toMatch(/client\.pem[^]*--dir/);
  await app.run(`join ${invitation} --dir kv; put key 5 --dir kv`);
});

it('the commands of a cluster with ports, a gateway and a backup leave similar names alone', async () => {
  const [port] = await freePorts(1);
  const [two, client] = [new Project(SIMILAR_NAMES), new Project(SIMILAR_NAMES)];
  await two.run(`join ${await invite('node')} --listen 127.0.0.1:${port}; start`);
  await client.run(`join ${await invite('writer shop')}; put key 5`);
  await client.run(`join ${await invite('writer till')} --force; start redis; stop redis`);
  await client.serve('redis', /redis\.sock/);
  await one.run('authority rotate');
  await client.run('authority renew');
  await one.run('authority switch --force --yes; authority finish --yes; authority rotate');
  await client.run('authority renew');
  await one.run('authority replace --save new-tls --force --yes');
  await two.run('destroy --yes');
});

it("a local cluster's commands leave files alone that have omnikv's names", async () => {
  const project = new Project([...SIMILAR_NAMES, ...UNNEEDED_NAMES]);
  await project.run(`init --nodes 3; start; put key 5; crash 2; recover; pause 3; resume
    cut 1-2; link 1-3 --delay 1ms; disk 1 --delay 1ms; heal; scenario chained; heal; restart 1
    member replace 2; member add; member remove 1; chaos --for 1s --seed 1; wait --for synced
    backup saved.omnikv; export --output keys.jsonl; import keys.jsonl; keygen backup.key
    playground page.html --no-open; lock job -- true`);
  await project.serve('dashboard --no-open', /http:/);
  for (const line of ['start redis', 'redis', 'init --redis', 'start --backup archive'])
    expect(await project.run(line, 73)).toContain('does not belong to omnikv');
  await project.run('backup --no-archive; stop; adopt');
  expect(await project.run('init --force --listen 127.0.0.1', 73)).toContain('tls/ca.pem');
  await project.run('restore saved.omnikv --force; init --force --nodes 1');
  await project.serve('run', /leader-ready/);
  const output = await project.run('destroy --yes');
  for (const name of [...SIMILAR_NAMES, ...UNNEEDED_NAMES])
    expect(output).toContain(name.split('/').slice(0, 2).join('/'));
  await project.serve('run --init', /leader-ready/);
});

it('dev and a founding node leave the files alone', async () => {
  const [port] = await freePorts(1);
  const project = new Project(SIMILAR_NAMES);
  await project.run('dev --dir . --port 0 -- true; destroy --yes');
  writeFileSync(project.cluster.path('token'), await project.cluster.ok('token'), { mode: 0o600 });
  const address = `127.0.0.1:${port}`;
  const flags = `--members ${address} --advertise ${address} --listen ${address} --token-file token`;
  await project.serve(`run ${flags}`, /leader-ready/);
});

it("crash, pause and stop reach no other program in the node's process group", async () => {
  const { cluster } = new Project([]);
  await cluster.ok('init', '--nodes', '1');
  for (const verbs of [['crash 1'], ['pause 1', 'stop']]) {
    const script = 'sleep 500 >/dev/null 2>&1 & echo $! >app.pid; exec "$@" run';
    const options = { cwd: cluster.directory, env: cliEnvironment(), detached: true };
    const ended = outputOf(spawn('sh', ['-c', script, 'sh', process.execPath, RUN_JS], options));
    await cluster.ok('wait', '--for', 'leader');
    const osPid = readFileSync(cluster.path('app.pid'), 'utf8').trim();
    try {
      for (const verb of verbs) {
        await cluster.ok(...verb.split(' '));
        expect(execFileSync('ps', ['-o', 'stat=', '-p', osPid]).toString()).toMatch(/^\s*[RS]/);
      }
    } finally {
      process.kill(Number(osPid), 'SIGKILL');
      await ended;
    }
  }
});

// A node agrees to abandon another one only after it has missed it for 30 s, so this test comes late.
it('the commands of a recovery leave similar names alone', async () => {
  await one.runOnceAccepted('member abandon 2 --yes');
  const { version } = await one.cluster.json('put', 'mistake', '1');
  await one.run(`backup saved.omnikv; undo archive --before ${String(version)} --yes`);
  await one.run('replaced; restart; backup --no-archive; stop');
  rmSync(one.cluster.path('data/node1'), { recursive: true });
  await one.run('rescue saved.omnikv --skip-unreadable --yes; get key; destroy --yes');
});

it('every command is either tried above or known to change no file of the directory', () => {
  const manifest = readFileSync(new URL('../../../oclif.manifest.json', import.meta.url), 'utf8');
  const ids = Object.keys((JSON.parse(manifest) as { commands: object }).commands);
  const known = new Set([...tried, ...WITHOUT_FILES, ...ELSEWHERE]);
  expect(ids.filter((id) => !known.has(id))).toEqual([]);
});
