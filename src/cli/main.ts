/**
 * Where the command line begins and ends.
 *
 * It hands the arguments to oclif, and makes sure of what oclif does not promise: one envelope
 * also for errors outside a command, no stack trace, an exit status that is ours, and one that is
 * still true when the answer cannot be written (end-process.ts).
 */

import { homedir } from 'node:os';

import { prepareArguments, wantsJson } from './base/arguments.js';
import { endOnSignalsAsProcessOne, endProcess, watchStreams } from './terminal/end-process.js';
import { Output } from './terminal/output.js';
import { toOmnikvError } from './base/to-omnikv-error.js';

export async function main(argv: readonly string[], binUrl: string): Promise<void> {
  watchStreams();
  endOnSignalsAsProcessOne();
  // Without a listener it opens a debugger to every user of the machine.
  process.on('SIGUSR1', () => undefined);
  completeEnvironment();
  if (argv[0] === 'complete') {
    const { completeCommandLine } = await import('./complete.js');
    const words = await completeCommandLine(argv[1] ?? '');
    process.stdout.write(words.map((word) => `${word}\n`).join(''));
    await endProcess();
  }
  try {
    // Otherwise oclif loads TypeScript, or warns that it is missing, if NODE_ENV is test or development.
    Object.assign(globalThis, { oclif: { enableAutoTranspile: false } });
    // Not before: it asks for the home directory while it loads.
    const { run } = await import('@oclif/core/run');
    await run([...prepareArguments(argv)], binUrl);
  } catch (error) {
    reportOutsideCommand(error, argv);
  }
  await endProcess();
}

/** A container may run under a uid without a name, of which the system knows no home and no shell. */
function completeEnvironment(): void {
  process.env.SHELL ??= '/bin/sh';
  try {
    homedir();
  } catch {
    process.env.HOME = '/';
  }
}

function reportOutsideCommand(error: unknown, argv: readonly string[]): void {
  // A command has reported its own error and left its status (base-command.ts).
  if (error instanceof Error && 'code' in error && error.code === 'EEXIT') return;
  const output = new Output({ isJson: wantsJson(argv) });
  const known = toOmnikvError(error);
  output.failure(known);
  if (error instanceof Error) output.debug(error);
  process.exitCode = known.exit;
}
