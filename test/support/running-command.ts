/** A command in a process of its own, for tests that act while it runs. */

import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';

import { cliEnvironment, RUN_JS, type CliOptions } from './cli.ts';
import { until } from './until.ts';

export class RunningCommand {
  readonly child: ChildProcessWithoutNullStreams;
  /** The exit status, or null after a signal. */
  readonly status: Promise<number | null>;
  stdout = '';
  stderr = '';
  /** Both streams, in the order of their arrival. */
  output = '';

  constructor(args: readonly string[], options: Pick<CliOptions, 'cwd' | 'environment'> = {}) {
    const env = cliEnvironment(options.environment);
    this.child = spawn(process.execPath, [RUN_JS, ...args], { cwd: options.cwd, env });
    // A command may exit without reading its input.
    this.child.stdin.on('error', () => undefined);
    for (const stream of ['stdout', 'stderr'] as const) {
      this.child[stream].setEncoding('utf8').on('data', (text: string) => {
        this[stream] += text;
        this.output += text;
      });
    }
    this.status = new Promise((resolve) => this.child.on('close', resolve));
  }

  async printed(text: string | RegExp, stream: 'stdout' | 'output' = 'stdout'): Promise<void> {
    await until(
      () => (typeof text === 'string' ? this[stream].includes(text) : text.test(this[stream])),
      () => `${text} from a command:\n${this.output}`,
    );
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    this.child.kill(signal);
    return await this.status;
  }
}
