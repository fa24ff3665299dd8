/** Hosts for the tests of `omnikv rescue`. Each is a directory with a port on loopback. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { cliEnvironment, resultOf, RUN_JS, type CliResult } from './cli.ts';
import type { TempCluster } from './temp-cluster.ts';
import { until } from './until.ts';

const STEPWISE = fileURLToPath(new URL('stepwise-rescue.js', import.meta.url));
/** The options of Node.js with which `omnikv rescue` waits for only a second of silence. */
export const SHORT_SILENCE = [
  '--require',
  fileURLToPath(new URL('short-silence.cjs', import.meta.url)),
];

/** No other test may use the loopback address `ip`, because the probes must find its ports closed. */
export async function startHosts(hosts: readonly TempCluster[], ip: string): Promise<string[]> {
  const addresses = (await freePorts(hosts.length)).map((port) => `${ip}:${port}`);
  const [first] = hosts as [TempCluster];
  for (const [at, host] of hosts.entries()) {
    const listen = ['--listen', addresses[at]!, '--zone', `zone${at + 1}`];
    if (host === first) await host.ok('init', '--nodes', '1', ...listen);
    else await host.ok('join', String((await first.json('invite', 'node')).invitation), ...listen);
    await host.ok('start');
  }
  return addresses;
}

export function clusterIdOf(host: TempCluster): string {
  return /[0-9a-f]{32}/.exec(readFileSync(host.path('config', 'cluster.toml'), 'utf8'))![0];
}

/** A process whose output is collected. */
export class Watched {
  output = '';
  isOver = false;
  readonly ended: Promise<unknown>;
  readonly #child;

  constructor(host: TempCluster, words: readonly string[], variables: Record<string, string> = {}) {
    const options = { cwd: host.directory, env: cliEnvironment(variables) };
    this.#child = spawn(process.execPath, words, options);
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream.on('data', (chunk: Buffer) => (this.output += chunk.toString()));
    this.ended = once(this.#child, 'close').then(() => (this.isOver = true));
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }

  /** Ends the process's input, and returns the last line that it prints. */
  async finish(): Promise<string> {
    this.#child.stdin.on('error', () => undefined).end();
    await this.ended;
    return this.output.trim().split('\n').at(-1)!;
  }
}

/** Starts `stepwise-rescue.js`, and resolves when it waits at the step or has ended. */
export async function rescueUntil(host: TempCluster, step: string, options = {}): Promise<Watched> {
  const rescue = new Watched(host, [STEPWISE, step, JSON.stringify(options)]);
  await until(
    () => rescue.isOver || rescue.output.endsWith('reached\n'),
    () => `the step ${step}:\n${rescue.output}`,
    100_000,
  ).catch(async (error: unknown) => {
    // A process that went on would hold the directory, and fail every later test too.
    await rescue.kill();
    throw error;
  });
  return rescue;
}

/** Runs a whole rescue with a short silence, and returns its outcome or its error. */
export async function rescueQuickly(host: TempCluster, options = {}): Promise<string> {
  return await (await rescueUntil(host, 'none', options)).finish();
}

/** Runs a command line with `rescue` in it, with a short silence. */
export function rescueSoon(host: TempCluster, words: readonly string[], input?: string) {
  return host.run(words, { input, nodeOptions: SHORT_SILENCE, timeoutMs: 200_000 });
}

/** Runs a line in a shell on the host, and requires this exit status. */
export async function paste(
  host: TempCluster,
  line: string,
  status = 0,
  input = '',
): Promise<CliResult> {
  const script = `node=$0; program=$1; omnikv() { "$node" "$program" "$@"; }; ${line}`;
  const options = { cwd: host.directory, env: cliEnvironment() };
  const child = spawn('sh', ['-c', script, process.execPath, RUN_JS], options);
  const result = await resultOf(child, { input, timeoutMs: 300_000 });
  expect(result.status, `${line}\n${result.stdout}${result.stderr}`).toBe(status);
  return result;
}

/** The first advised command that contains this text, up to the end of its line. */
export function advised({ stderr }: Pick<CliResult, 'stderr'>, text: string): string {
  const commands = stderr.match(/(?<=^ *|: +|[*•›-] +)(?:omnikv|ssh) .*/gm) ?? [];
  const command = commands.find((each) => each.includes(text));
  expect(command, `a command with ${text} in:\n${stderr}`).toBeDefined();
  return command!;
}
