/** An `omnikv backup --follow` process of a test. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';

import { openCatalog } from '../../src/features/backup/archive/index.ts';
import { cliEnvironment, RUN_JS } from './cli.ts';
import { until } from './until.ts';

export class ArchiverProcess {
  output = '';
  readonly #directory: string;
  readonly #child;
  readonly #ended: Promise<unknown[]>;

  constructor(directory: string, flags: readonly string[]) {
    this.#directory = directory;
    const words = [RUN_JS, 'backup', directory, '--follow', ...flags];
    this.#child = spawn(process.execPath, words, { env: cliEnvironment() });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.on('data', (chunk: Buffer) => (this.output += chunk.toString()));
    }
    this.#ended = once(this.#child, 'close');
  }

  get osPid(): number {
    return this.#child.pid!;
  }

  async upToDate(): Promise<void> {
    await this.printed('is up to date');
  }

  async printed(text: string): Promise<void> {
    await until(
      () => this.output.includes(text),
      () => `"${text}" from the archiver:\n${this.output}`,
    );
  }

  /** Waits until the archive reaches beyond the time, and returns its end. */
  async passed(timeMs: number): Promise<number> {
    const endMs = async () =>
      (await openCatalog(this.#directory)).contents.ranges.at(-1)?.toMs ?? 0;
    await until(
      async () => (await endMs()) > timeMs,
      () => `the archive to pass ${timeMs}:\n${this.output}`,
    );
    return await endMs();
  }

  /** Returns the exit status, or null after a signal. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<unknown> {
    this.#child.kill(signal);
    return (await this.#ended)[0];
  }
}

/** Starts an archiver for the cluster's directory until the test ends, and waits until it is up to date. */
export async function followInTest(
  archive: string,
  { directory }: { readonly directory: string },
  ...flags: readonly string[]
): Promise<ArchiverProcess> {
  const archiver = new ArchiverProcess(archive, [
    '--dir',
    directory,
    '--interval',
    '100ms',
    ...flags,
  ]);
  onTestFinished(async () => void (await archiver.stop()));
  await archiver.upToDate();
  return archiver;
}
