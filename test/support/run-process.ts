/** An `omnikv run` process of a test, with the JSON lines that it logs to standard error. */

import { spawn, type ChildProcess } from 'node:child_process';

import { cliEnvironment, RUN_JS } from './cli.ts';
import { until } from './until.ts';

export interface RunOptions {
  readonly cwd: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** The words before `run`. Default: Node.js and bin/run.js. */
  readonly program?: readonly string[];
}

export const OMNIKV = [process.execPath, RUN_JS];

export class RunProcess {
  readonly child: ChildProcess;
  /** The exit status, or the name of the signal. */
  readonly ended: Promise<number | string>;
  stderr = '';
  #hasEnded = false;

  constructor(words: readonly string[], options: RunOptions) {
    const [program = '', ...before] = options.program ?? OMNIKV;
    this.child = spawn(program, [...before, 'run', ...words], {
      cwd: options.cwd,
      env: cliEnvironment(options.environment),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.child.stderr?.on('data', (chunk: Buffer) => (this.stderr += chunk.toString()));
    this.ended = new Promise((resolve) => {
      this.child.on('close', (status, signal) => {
        this.#hasEnded = true;
        resolve(status ?? signal ?? 'unknown');
      });
    });
  }

  get lines(): readonly Readonly<Record<string, unknown>>[] {
    const complete = this.stderr.split('\n').slice(0, -1);
    return complete
      .filter((line) => line.startsWith('{'))
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  /** Waits for the first log line with this event. Throws if the process exits without one. */
  async logged(event: string): Promise<Readonly<Record<string, unknown>>> {
    const describe = (): string => `the event ${event} in:\n${this.stderr}`;
    return await until(() => {
      const line = this.lines.find((each) => each.event === event);
      if (line === undefined && this.#hasEnded) throw new Error(`exited without ${describe()}`);
      return line;
    }, describe);
  }

  /** Requests a path from the node's HTTP server, which must listen on loopback. */
  async fetch(path: string): Promise<{ readonly status: number; readonly text: string }> {
    await this.logged('http-listening');
    const { port } = this.lines.findLast(({ event }) => event === 'http-listening')!;
    const response = await fetch(`http://127.0.0.1:${String(port)}${path}`);
    return { status: response.status, text: await response.text() };
  }

  /** Waits until `/readyz` has this status, and returns its text. */
  async readiness(status: number): Promise<string> {
    const response = await until(
      async () => {
        if (this.#hasEnded) throw new Error(`exited:\n${this.stderr}`);
        // The server is briefly closed between founding and the start of the node.
        const answer = await this.fetch('/readyz').catch(() => undefined);
        return answer?.status === status && answer;
      },
      () => `/readyz to be ${status}:\n${this.stderr}`,
    );
    return response.text;
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | string> {
    this.child.kill(signal);
    return await this.ended;
  }
}
