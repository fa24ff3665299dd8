/** An `omnikv backup --follow` process of a test. */

import { onTestFinished } from 'vitest';

import { openCatalog } from '../../src/features/backup/archive/index.ts';
import { RunningCommand } from './running-command.ts';
import { until } from './until.ts';

export class ArchiverProcess extends RunningCommand {
  readonly #directory: string;

  constructor(directory: string, flags: readonly string[]) {
    super(['backup', directory, '--follow', ...flags]);
    this.#directory = directory;
  }

  get osPid(): number {
    return this.child.pid!;
  }

  async upToDate(): Promise<void> {
    await this.printed('is up to date');
  }

  override printed(text: string | RegExp): Promise<void> {
    return super.printed(text, 'output');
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
