/** An example in a process of its own, which prints `ready` and then answers each line of input. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { until } from './until.ts';

export class TypedProgram {
  readonly exited: Promise<unknown[]>;
  errorText = '';
  readonly #child;
  readonly #lines: AsyncIterator<string, undefined>;

  /** The process is killed at the end of the test. */
  constructor(example: string, words: readonly string[], cwd: string) {
    this.#child = spawn(process.execPath, [join(ROOT, 'examples', example), ...words], { cwd });
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.on('data', (bytes: Buffer) => (this.errorText += bytes.toString()));
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.exited = once(this.#child, 'close');
    onTestFinished(() => this.kill());
  }

  async ready(): Promise<this> {
    expect((await this.#lines.next()).value, this.errorText).toBe('ready');
    return this;
  }

  /** Resolves to undefined if the process dies first. */
  async type(line: string): Promise<string | undefined> {
    this.#child.stdin.write(`${line}\n`);
    return (await this.#lines.next()).value;
  }

  /** Repeats a line that is safe to repeat, because a slow machine can exceed a deadline. */
  insist(line: string): Promise<string> {
    return until(async () => {
      const answer = await this.type(line);
      return answer?.startsWith('OMNIKV_') === false && answer;
    }, line);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.exited;
  }

  end(): Promise<unknown[]> {
    this.#child.stdin.end();
    return this.exited;
  }
}
