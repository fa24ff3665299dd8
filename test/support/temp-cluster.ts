/**
 * A cluster in a temporary directory that leaves nothing behind, however a test ends.
 *
 * `dispose` first lets omnikv clean up. It then kills any process that still has this directory in
 * its command line, by pid and never by name.
 */

import { mkdtempSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { processesOf } from '../../scripts/support/processes.js';
import { envelopeOf, runCli } from './cli.ts';
import type { CliOptions, CliResult, Envelope } from './cli.ts';
import { patiently } from './patient-timeout.ts';
import { RunningCommand } from './running-command.ts';
import { until } from './until.ts';

export class TempCluster {
  readonly root: string;
  readonly directory: string;

  readonly #process: 'own' | 'shared';

  /**
   * `name` is the directory's path inside a temporary one. `process` selects how commands run
   * (cli.ts).
   */
  constructor(name = '', options: { readonly process?: 'own' | 'shared' } = {}) {
    this.#process = options.process ?? 'shared';
    this.root = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
    this.directory = join(this.root, name);
    mkdirSync(this.directory, { recursive: true });
  }

  /** Runs a command with the patient timeout, unless it has a timeout of its own. */
  async run(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
    return await this.runAsTyped(patiently(args), options);
  }

  /** For tests of the command line's syntax, its default timeouts, and its short path. */
  async runAsTyped(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
    return await runCli(args, { cwd: this.directory, process: this.#process, ...options });
  }

  /** Starts a command as typed, and kills it if it still runs when the test ends. */
  begin(...args: readonly string[]): RunningCommand {
    const command = new RunningCommand(args, { cwd: this.directory });
    onTestFinished(() => void command.child.kill('SIGKILL'));
    return command;
  }

  /**
   * Creates and starts a cluster for tests that need the leader to stay. Its heartbeat rounds last a
   * second, so a leader is replaced only after three or four seconds of silence, which a busy machine
   * does not cause. A failover takes that long as well.
   */
  async startWithSteadyLeader(nodeCount: number, ...initFlags: string[]): Promise<void> {
    await this.ok('init', '--nodes', String(nodeCount), ...initFlags);
    for (let pid = 1; pid <= nodeCount; pid++) {
      const path = this.path('config', `node${pid}.toml`);
      const text = readFileSync(path, 'utf8');
      const setting = /^# election_tick_timeout = .*$/m;
      expect(text).toMatch(setting);
      writeFileSync(path, text.replace(setting, 'election_tick_timeout = 100'));
    }
    await this.ok('start');
  }

  /**
   * Polls `status` until it exits with `exit`, because a busy machine may hold an election at any
   * time.
   */
  async statusOnce(exit: number): Promise<Envelope> {
    return await until(async () => {
      const answer = await this.json('status');
      return answer.status === exit && answer;
    }, `status ${exit}`);
  }

  /**
   * Like `ok`, for `status` and `upgrade`. They do not wait, so they fail during an election, and
   * `status` also while the links of a new node are still connecting.
   */
  async okOnce(...args: readonly string[]): Promise<string> {
    let last = '';
    return await until(
      async () => {
        const { status, stdout, stderr } = await this.run(args);
        last = stdout + stderr;
        return status === 0 && stdout.replace(/\n$/, '');
      },
      () => `omnikv ${args.join(' ')} to succeed:\n${last}`,
    );
  }

  /** Runs a command that must succeed, and returns its standard output without the last newline. */
  async ok(...args: readonly string[]): Promise<string> {
    const result = await this.run(args);
    expect(result.status, `omnikv ${args.join(' ')}\n${result.stdout}${result.stderr}`).toBe(0);
    return result.stdout.replace(/\n$/, '');
  }

  /** The envelope of a command under --json, whose `ok` agrees with the exit status. */
  async json(...args: readonly string[]): Promise<Envelope & { readonly status: number | null }> {
    const dashes = args.indexOf('--');
    const at = dashes === -1 ? args.length : dashes;
    const result = await this.run([...args.slice(0, at), '--json', ...args.slice(at)]);
    const envelope = envelopeOf(result);
    expect(result.stderr).toBe('');
    expect(envelope.ok).toBe(result.status === 0);
    if (!envelope.ok) expect(envelope.error?.exit).toBe(result.status);
    return { ...envelope, status: result.status };
  }

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  async dispose(): Promise<void> {
    // While the nodes run, `destroy` waits for their archive, and for 15 s if its archiver has gone.
    await this.runAsTyped(['stop', '--force']);
    await this.run(['destroy', '--yes']);
    for (const osPid of this.livingProcesses()) process.kill(osPid, 'SIGKILL');
    rmSync(this.root, { recursive: true, force: true });
  }

  /** Processes that name this directory in their command line. */
  livingProcesses(): number[] {
    return processesOf(this.root)
      .filter(({ command }) => command.includes('server/main'))
      .map(({ osPid }) => osPid);
  }
}

/** An empty directory for a test or its `beforeEach`. */
export function testCluster(name = ''): TempCluster {
  const cluster = new TempCluster(name);
  onTestFinished(() => cluster.dispose());
  return cluster;
}

/** A cluster that runs during all tests of a file or a `describe` block. */
export function runningCluster(nodeCount: number): TempCluster {
  const cluster = new TempCluster();
  beforeAll(async () => {
    await cluster.ok('init', '--nodes', String(nodeCount));
    await cluster.ok('start');
  });
  afterAll(() => cluster.dispose());
  return cluster;
}
