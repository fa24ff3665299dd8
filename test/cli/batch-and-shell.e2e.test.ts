/** `omnikv batch` and `omnikv shell` on real nodes: results, exit statuses, streams and faults. */

import { spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cliEnvironment, outputOf, RUN_JS, withoutProgress } from '../support/cli.ts';
import { sweep } from '../support/sweep.ts';
import { runningCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const cluster = runningCluster(3);

interface Answered {
  readonly line: number;
  readonly column?: number;
  readonly ok: boolean;
  readonly outcome: string;
  readonly value?: { readonly kind: string; readonly value: string };
  readonly error?: { readonly code: string; readonly exit: number };
  readonly [field: string]: unknown;
}

async function batch(input: string | Uint8Array, ...args: readonly string[]) {
  const result = await cluster.run(['batch', ...args], { input });
  const answers = result.stdout.split('\n').slice(0, -1);
  return { ...result, answers: answers.map((line) => JSON.parse(line) as Answered) };
}

describe('omnikv batch', () => {
  it('prints a result for every operation in input order, for both words and JSON objects', async () => {
    const lines = [
      'put b1 18446744073709551615',
      '# a comment, and a blank line',
      '',
      `put 'b 2' 'hello world' --text`,
      '{"op":"put","key":"b3","value":{"kind":"bytes","value":"aGVsbG8="}}',
      'incr b4 41',
      'incr b4',
      'cas b4 42 43',
      'get b1',
      'get "b 2"',
      'get b3',
      'scan b --keys --limit 2',
      'del b1 "b 2" none',
      'get b1 --default X',
    ];
    const { status, answers, stderr } = await batch(lines.join('\n'));
    expect([status, stderr]).toEqual([0, '']);
    expect(answers.map(({ line }) => line)).toEqual([1, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
    expect(answers.every(({ ok, outcome }) => ok && outcome === 'ok')).toBe(true);
    expect(answers.map(({ value }) => value?.value)).toEqual([
      ...[undefined, undefined, undefined, '41', '42', '43'],
      ...['18446744073709551615', 'hello world', 'aGVsbG8=', undefined, undefined, undefined],
    ]);
    expect(answers[9]).toMatchObject({ items: [{ key: 'b 2' }, { key: 'b1' }] });
    expect(answers[10]).toMatchObject({ op: 'del', keys: ['b1', 'b 2', 'none'], count: 2 });
    expect(answers[11]).toMatchObject({ value: null, default: 'X' });
  });

  it('continues after a failed operation, and exits with its status', async () => {
    const missing = await batch('get none\nput c 1\nget nothing\n');
    expect(missing.status).toBe(4);
    expect(missing.answers.map(({ ok }) => ok)).toEqual([false, true, false]);
    expect(missing.stderr).toContain('OMNIKV_KEY_NOT_FOUND 1 of 3 operations done, 2 failed');
    const bad = await batch(`put c 1\nput c 'x\nput c 1 --if-absent\n`);
    expect(bad.status).toBe(1);
    expect(bad.answers[1]).toMatchObject({ line: 2, column: 7, error: { exit: 64 } });
    expect(bad.answers[2]).toMatchObject({ error: { exit: 5 }, actual: { value: '1' } });
    expect((await batch(Buffer.from([0x67, 0xff, 0x0a]))).status).toBe(64);
  });

  it('under --json ends with the envelope', async () => {
    const { status, answers } = await batch('put d 1\nget none\n', '--json');
    expect(status).toBe(4);
    expect(answers[2]).toMatchObject({ ok: false, operations: 2, done: 1, failed: 1 });
    const good = await batch('put d 1\n', '-', '--json');
    expect(good.answers[1]).toEqual({ ok: true, operations: 1, done: 1, failed: 0, unknown: 0 });
  });

  it('reads a file, and reports a missing one', async () => {
    writeFileSync(cluster.path('many.txt'), 'incr many\n'.repeat(300));
    expect((await cluster.run(['batch', 'many.txt', '--concurrency', '256'])).status).toBe(0);
    expect(await cluster.ok('get', 'many')).toBe('300');
    const missing = await cluster.run(['batch', 'nowhere.txt']);
    expect([missing.status, missing.stdout]).toEqual([64, '']);
    expect(missing.stderr).toContain('there is no such file');
    const wrong = await cluster.run(['batch', 'many.txt', '--concurrency', '0']);
    expect(wrong.status).toBe(64);
    expect(wrong.stderr).toContain('omnikv batch --concurrency 64');
  });

  it('keeps order per key and loses nothing while the leader is killed', async () => {
    const running = cluster.begin('batch', '--timeout', '20s');
    const count = sweep({ part: 200, whole: 1_000 });
    const lines = Array.from({ length: count }, (_, at) => `put k${at % 50} ${at}\nincr sum\n`);
    running.child.stdin.write(lines.slice(0, count / 2).join(''));
    await cluster.ok('crash', 'leader');
    running.child.stdin.end(lines.slice(count / 2).join(''));
    expect(await running.status).toBe(0);
    const answers = running.stdout.split('\n').slice(0, -1);
    expect(answers).toHaveLength(2 * count);
    expect(await cluster.ok('get', 'sum')).toBe(String(count));
    for (const key of [0, 49])
      expect(await cluster.ok('get', `k${key}`)).toBe(`${count - 50 + key}`);
    await cluster.ok('recover');
  });

  it("handles values whose total size exceeds a connection's buffer", async () => {
    const keys = Array.from({ length: 12 }, (_, at) => `large${at}`);
    const value = 'x'.repeat(1_000_000);
    const puts = keys.map((key) => `put ${key} ${value} --text\n`);
    const gets = keys.map((key) => `get ${key}\n`);
    const { status, answers } = await batch([...puts, ...gets].join(''), '--concurrency', '256');
    expect(status).toBe(0);
    expect(answers).toHaveLength(24);
    expect(answers.at(-1)?.value?.value).toBe(value);
    await cluster.ok('del', ...keys);
  });

  it('stops between operations on Ctrl-C, and says what was done', async () => {
    const running = cluster.begin('batch');
    running.child.stdin.write('put e 1\n');
    await running.printed('\n');
    // Standard input stays open, so only the signal can end the command.
    expect(await running.stop('SIGINT')).toBe(130);
    expect(running.stderr).toContain('OMNIKV_INTERRUPTED 1 of 1 operations done');
    expect(running.stdout).toContain('"ok":true');
  });

  it('stops when its output is closed, and does not report success', async () => {
    writeFileSync(cluster.path('long.txt'), 'get e\n'.repeat(200_000));
    const script = `"${process.execPath}" "${RUN_JS}" batch long.txt | head -1`;
    const child = spawn('bash', ['-o', 'pipefail', '-c', script], {
      cwd: cluster.directory,
      env: cliEnvironment(),
    });
    const { status, stderr } = await outputOf(child);
    expect(status).toBe(130);
    expect(stderr).toMatch(/OMNIKV_INTERRUPTED \d+ of \d+ operations done/);
  });
});

describe('omnikv shell without a terminal', () => {
  it('runs what -c says, and prints what the commands print', async () => {
    const line = `put a 1; incr a 4; get a; put t 'hello world' --text; get t; del a none`;
    expect(await cluster.ok('shell', '-c', line)).toBe('5\n5\nhello world\n1');
    expect(await cluster.ok('get', 't')).toBe('hello world');
  });

  it('reads a pipe without prompts, and skips comments and blank lines', async () => {
    const input = '# a comment\n\nput p 7\nget p # the same\nhelp get\nexit\nput p 8\n';
    const { status, stdout, stderr } = await cluster.run(['shell'], { input });
    expect([status, withoutProgress(stderr)]).toEqual([0, '']);
    expect(stdout).toMatch(/^7\nget KEY/);
    expect(await cluster.ok('get', 'p')).toBe('7');
  });

  it('reports where a line is wrong, continues, and exits with that status', async () => {
    const input = `put q 1\nput q "open\nfrobnicate q\nget none\nget q\n`;
    const { status, stdout, stderr } = await cluster.run(['shell'], { input });
    expect(stdout).toBe('1\n');
    expect(stderr).toContain('line 2, column 7');
    expect(stderr).toContain('line 3, column 1');
    expect(stderr).toContain('OMNIKV_KEY_NOT_FOUND');
    expect(status).not.toBe(0);
  });

  it('writes one object per operation under --json, and the envelope last', async () => {
    const { stdout, status } = await cluster.run(['shell', '--json', '-c', 'put j 1; get j']);
    const lines = stdout.trim().split('\n');
    const objects = lines.map((line) => JSON.parse(line) as Record<string, unknown>);
    expect(status).toBe(0);
    expect(objects).toHaveLength(3);
    expect(objects[1]).toMatchObject({ line: 1, ok: true, value: { kind: 'u64', value: '1' } });
    expect(objects[2]).toMatchObject({ ok: true });
  });
});

/** A shell on a pseudo-terminal that `script` provides. */
class Terminal {
  readonly #child;
  #seen = '';

  constructor(state: string) {
    const command = `"${process.execPath}" "${RUN_JS}" shell --dir "${cluster.directory}"`;
    this.#child = spawn('script', ['-qec', command, '/dev/null'], {
      env: { ...cliEnvironment({ XDG_STATE_HOME: state }), TERM: 'xterm' },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    this.#child.stdout.on('data', (chunk: Buffer) => (this.#seen += chunk.toString()));
    onTestFinished(() => void this.#child.kill('SIGKILL'));
  }

  /** Waits for the text in the output since the last wait. */
  async shows(text: string): Promise<void> {
    await until(
      () => this.#seen.includes(text),
      () => `${text} in ${this.#seen}`,
    );
    this.#seen = this.#seen.slice(this.#seen.indexOf(text) + text.length);
  }

  types(text: string): void {
    this.#child.stdin.write(text);
  }

  async status(): Promise<number | null> {
    if (this.#child.exitCode !== null) return this.#child.exitCode;
    return await new Promise((resolve) => this.#child.on('close', resolve));
  }
}

describe.skipIf(!existsSync('/usr/bin/script'))('omnikv shell at a terminal', () => {
  const state = cluster.path('state');
  it('responds, completes, cancels a line, keeps its history private, and exits', async () => {
    rmSync(state, { recursive: true, force: true });
    const terminal = new Terminal(state);
    await terminal.shows('omnikv> ');
    terminal.types('put typed-key 41\r');
    await terminal.shows('omnikv> ');
    terminal.types('inc\t');
    await terminal.shows('incr ');
    terminal.types('typed\t');
    await terminal.shows('typed-key');
    terminal.types('\r');
    await terminal.shows('42');
    terminal.types('put typed-key 0');
    await terminal.shows('put typed-key 0');
    terminal.types('\x03');
    await terminal.shows('^C');
    await terminal.shows('omnikv> ');
    terminal.types(' get typed-key\r');
    await terminal.shows('42');
    await terminal.shows('omnikv> ');
    terminal.types('\x04');
    expect(await terminal.status()).toBe(0);
    const path = `${state}/omnikv/history`;
    expect(readFileSync(path, 'utf8')).toBe('put typed-key 41\nincr typed-key \n');
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('outlives a restart of the whole cluster', async () => {
    const terminal = new Terminal(state);
    await terminal.shows('omnikv> ');
    terminal.types('put lasting 5\r');
    await terminal.shows('omnikv> ');
    await cluster.ok('restart');
    terminal.types('get lasting\r');
    await terminal.shows('5');
    await terminal.shows('omnikv> ');
    terminal.types('exit\r');
    expect(await terminal.status()).toBe(0);
  });
});

it('batch gives up early on a long input if the cluster does not respond', async () => {
  await cluster.ok('stop');
  const input = 'get e\n'.repeat(50_000);
  const { status, stdout, stderr } = await cluster.runAsTyped(['batch'], {
    input,
    process: 'own',
  });
  expect(status).toBe(69);
  expect(stdout.split('\n').length).toBeLessThan(5_000);
  expect(stderr).toContain('did not answer');
  expect(stderr).toContain('omnikv start');
});
