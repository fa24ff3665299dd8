/**
 * Runs `bin/run.js` as a user does: in its own process, with real files and real sockets.
 *
 * If a test asks for a `shared` process, the same `main` runs in a long-lived one (warm-cli.ts). A
 * command with Node options or with most environment variables always gets its own process.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { sweep } from './sweep.ts';
import { runWarm } from './warm-cli.ts';

export const RUN_JS = fileURLToPath(new URL('../../bin/run.js', import.meta.url));

export interface CliResult {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stdoutBytes: Buffer;
  readonly stderr: string;
}

export interface CliOptions {
  readonly cwd?: string | undefined;
  readonly input?: string | Uint8Array | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** Options of node itself. */
  readonly nodeOptions?: readonly string[] | undefined;
  readonly timeoutMs?: number | undefined;
  readonly process?: 'own' | 'shared' | undefined;
}

/** This only catches a hang, a little before the test's own timeout in vitest.config.ts does. */
const DEFAULT_TIMEOUT_MS = sweep({ part: 100_000, whole: 1_000_000 });

/** Without NODE_ENV and the variables that would change what omnikv does. */
export function cliEnvironment(extra: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const environment = { ...process.env, NO_COLOR: '1', ...extra };
  for (const name of [
    'NODE_ENV',
    'OMNIKV_DIR',
    'OMNIKV_URL',
    'FORCE_COLOR',
    'VITEST',
    'NODE_OPTIONS',
  ]) {
    if (!(name in extra)) Reflect.deleteProperty(environment, name);
  }
  return environment;
}

/**
 * Removes the progress lines that a command prints after half a second, as it often does on a slow
 * machine.
 */
export function withoutProgress(stderr: string): string {
  return stderr.replace(/^(?:[✓✗] | {2}|.* …$).*\n/gm, '');
}

export async function runCli(
  args: readonly string[],
  options: CliOptions = {},
): Promise<CliResult> {
  if (mayShare(options)) {
    const cwd = options.cwd ?? process.cwd();
    const input = Buffer.from(options.input ?? '').toString('base64');
    const request = { args, cwd, input, environment: cliEnvironment(options.environment) };
    return await runWarm(request, options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  }
  const child = spawn(process.execPath, [...(options.nodeOptions ?? []), RUN_JS, ...args], {
    cwd: options.cwd,
    env: cliEnvironment(options.environment),
    stdio: [options.input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
  });
  return await resultOf(child, options);
}

/** Feeds a child process its input, and collects its output until it exits. */
export async function resultOf(
  child: ChildProcess,
  options: Pick<CliOptions, 'input' | 'timeoutMs'>,
): Promise<CliResult> {
  // A command may exit without reading its input.
  child.stdin?.on('error', () => undefined);
  child.stdin?.end(options.input);
  return await outputOf(child, options.timeoutMs);
}

/** Collects the output of a child process until it exits, and kills it after `timeoutMs`. */
export async function outputOf(
  child: ChildProcess,
  timeoutMs = DEFAULT_TIMEOUT_MS,
): Promise<CliResult> {
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout?.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr?.on('data', (chunk: Buffer) => stderr.push(chunk));
  return await new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (status, signal) => {
      clearTimeout(timer);
      const stdoutBytes = Buffer.concat(stdout);
      const text = { stdout: stdoutBytes.toString(), stderr: Buffer.concat(stderr).toString() };
      resolve({ status, signal, stdoutBytes, ...text });
    });
  });
}

/** Other variables may be read only once, when the process starts. */
const READ_BY_EACH_COMMAND = new Set(['OMNIKV_DIR', 'OMNIKV_URL', 'OMNIKV_NODE_OPTIONS']);

function mayShare(options: CliOptions): boolean {
  const { process: wanted, nodeOptions, environment } = options;
  const isPlain = Object.keys(environment ?? {}).every((name) => READ_BY_EACH_COMMAND.has(name));
  return wanted === 'shared' && isPlain && nodeOptions === undefined;
}

export interface Envelope {
  readonly ok: boolean;
  readonly error?: {
    readonly code: string;
    readonly message: string;
    readonly exit: number;
    readonly suggestions: readonly string[];
  };
  readonly [field: string]: unknown;
}

/** Parses the envelope of --json, which must be the only line on standard output. */
export function envelopeOf(result: CliResult): Envelope {
  const lines = result.stdout.split('\n');
  if (lines.length !== 2 || lines[1] !== '') {
    throw new Error(`no single line of JSON: ${result.stdout}${result.stderr}`);
  }
  return JSON.parse(lines[0] ?? '') as Envelope;
}
