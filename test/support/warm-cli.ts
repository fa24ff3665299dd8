/**
 * Runs the commands of a test file in one or two long-lived processes (warm-cli-host.js).
 *
 * This suits tests of what a command does and prints. Signals, real pipes, locks against other
 * processes and start-up need a separate process.
 */

import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { CliResult } from './cli.ts';

const HOST = fileURLToPath(new URL('warm-cli-host.js', import.meta.url));
/** As many as there are cores to use. */
const MAX_HOSTS = 2;
const LAST_WORDS_MS = 5_000;

export interface WarmRequest {
  readonly args: readonly string[];
  readonly cwd: string;
  /** Standard input, in base64. */
  readonly input: string;
  readonly environment: NodeJS.ProcessEnv;
}

interface Answer {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface Host {
  readonly child: ChildProcess;
  readonly isReady: Promise<void>;
}

const idle: Host[] = [];
const waiting: ((host: Host) => void)[] = [];
let hostCount = 0;

function startHost(): Host {
  hostCount += 1;
  const child = fork(HOST, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const isReady = new Promise<void>((resolve, reject) => {
    child.once('message', () => resolve());
    child.once('exit', () => reject(new Error('the host of commands did not start')));
  });
  return { child, isReady };
}

async function takeHost(): Promise<Host> {
  const host = idle.pop();
  if (host !== undefined) return host;
  if (hostCount < MAX_HOSTS) return startHost();
  return await new Promise((resolve) => waiting.push(resolve));
}

function giveBack(host: Host): void {
  const next = waiting.shift();
  if (next === undefined) idle.push(host);
  else next(host);
}

/** A command that takes too long is interrupted, so that it reports what it was waiting for. */
async function ask(host: Host, request: WarmRequest, timeoutMs: number): Promise<Answer> {
  const command = `omnikv ${request.args.join(' ')}`;
  const tooLong = `${command} took longer than ${timeoutMs} ms`;
  let isLate = false;
  const interrupt = setTimeout(() => {
    isLate = true;
    host.child.kill('SIGTERM');
  }, timeoutMs);
  const kill = setTimeout(() => host.child.kill('SIGKILL'), timeoutMs + LAST_WORDS_MS);
  try {
    return await new Promise((resolve, reject) => {
      const lost = (status: number | null, signal: string | null): void => {
        hostCount -= 1;
        waiting.shift()?.(startHost());
        reject(
          new Error(
            isLate ? tooLong : `${command} ended its host with ${signal ?? `status ${status}`}`,
          ),
        );
      };
      host.child.once('exit', lost);
      host.child.once('message', (answer: Answer) => {
        host.child.off('exit', lost);
        if (!isLate) return resolve(answer);
        giveBack(host);
        reject(new Error(`${tooLong}: ${textOf(answer.stderr)}${textOf(answer.stdout)}`));
      });
      host.child.send(request);
    });
  } finally {
    clearTimeout(interrupt);
    clearTimeout(kill);
  }
}

function textOf(encoded: string): string {
  return Buffer.from(encoded, 'base64').toString();
}

export async function runWarm(request: WarmRequest, timeoutMs: number): Promise<CliResult> {
  const host = await takeHost();
  await host.isReady;
  const { status, stdout, stderr } = await ask(host, request, timeoutMs);
  giveBack(host);
  const stdoutBytes = Buffer.from(stdout, 'base64');
  const texts = { stdout: stdoutBytes.toString(), stderr: textOf(stderr) };
  return { status, signal: null, stdoutBytes, ...texts };
}
