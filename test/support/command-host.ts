/**
 * A long-lived process for commands that the shared one of warm-cli.ts cannot run: those of another
 * release, in a network namespace, or under a preload.
 */

import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { cliEnvironment, type CliOptions, type CliResult } from './cli.ts';

export const HOST_PROGRAM = fileURLToPath(new URL('warm-cli-host.js', import.meta.url));

export class CommandHost {
  readonly #child: ChildProcess;
  readonly #exit = new AbortController();
  /** The process runs one command at a time. */
  #turn: Promise<unknown>;

  /** `child` runs `HOST_PROGRAM`, and has an IPC channel. */
  constructor(child: ChildProcess) {
    this.#child = child;
    child.once('exit', () => this.#exit.abort('the host of commands has exited'));
    this.#turn = this.#answer().catch(() => undefined);
  }

  /** `root` is the directory of a built checkout, by default this one. */
  static start(options: { root?: string; environment?: CliOptions['environment'] }): CommandHost {
    const { root, environment } = options;
    return new CommandHost(
      fork(HOST_PROGRAM, root === undefined ? [] : [root], {
        env: cliEnvironment(environment),
        execArgv: [],
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
        // Ctrl-C must reach only the caller, which may need this process to clean up.
        detached: true,
      }),
    );
  }

  run(args: readonly string[], cwd: string, variables?: CliOptions['environment']) {
    const result = this.#turn.then(async (): Promise<CliResult> => {
      this.#child.send({ args, cwd, input: '', environment: cliEnvironment(variables) });
      const [{ status, stdout, stderr }] = await this.#answer();
      const stdoutBytes = Buffer.from(stdout, 'base64');
      const texts = { stdout: String(stdoutBytes), stderr: String(Buffer.from(stderr, 'base64')) };
      return { status, signal: null, stdoutBytes, ...texts };
    });
    this.#turn = result.catch(() => undefined);
    return result;
  }

  close(): void {
    if (this.#child.connected) this.#child.disconnect();
  }

  #answer() {
    return once(this.#child, 'message', { signal: this.#exit.signal });
  }
}
