/**
 * The entry point of the CLI.
 *
 * It passes the arguments to oclif, and adds what oclif does not guarantee: one JSON result object
 * under --json, even for errors outside a command, no stack trace, and an omnikv exit status that
 * stays correct if the output cannot be written (end-process.ts).
 */

import { homedir } from 'node:os';

import type { Program } from '../core/base/platform/memory/start-flags.ts';
import { prepareArguments, wantsJson } from './base/arguments.ts';
import { endOnSignalsAsProcessOne, endProcess, watchStreams } from './terminal/end-process.ts';
import { Output } from './terminal/output.ts';
import { toOmnikvError } from './base/to-omnikv-error.ts';

export async function main(argv: readonly string[], rootPath: string): Promise<void> {
  watchStreams();
  endOnSignalsAsProcessOne();
  // Without a listener, SIGUSR1 makes Node open a debugger to every user of the machine.
  process.on('SIGUSR1', () => undefined);
  completeEnvironment();
  if (argv[0] === 'complete') {
    const { completeCommandLine } = await import('./complete.ts');
    const words = await completeCommandLine(argv[1] ?? '');
    process.stdout.write(words.map((word) => `${word}\n`).join(''));
    await endProcess();
  }
  try {
    const words = prepareArguments(argv);
    const program = programOf(words);
    if (program !== undefined) {
      const { restartWithFlags } = await import('./base/own-start.ts');
      restartWithFlags(program, argv);
    }
    // Otherwise oclif loads TypeScript, or warns that it is missing, if NODE_ENV is test or
    // development.
    Object.assign(globalThis, { oclif: { enableAutoTranspile: false } });
    // oclif reads the home directory while it loads, so the import must follow completeEnvironment.
    const { run } = await import('@oclif/core/run');
    await run([...words], rootPath);
  } catch (error) {
    reportOutsideCommand(error, argv);
  }
  await endProcess();
}

/**
 * A container may run under a uid without a passwd entry, and so without a home directory or a
 * shell.
 */
function completeEnvironment(): void {
  process.env.SHELL ??= '/bin/sh';
  try {
    homedir();
  } catch {
    process.env.HOME = '/';
  }
}

function reportOutsideCommand(error: unknown, argv: readonly string[]): void {
  // The command has already reported its error and set the exit status (base-command.ts).
  if (error instanceof Error && 'code' in error && error.code === 'EEXIT') return;
  const output = new Output({ isJson: wantsJson(argv) });
  const known = toOmnikvError(error);
  output.failure(known);
  if (error instanceof Error) output.debug(error);
  process.exitCode = known.exit;
}

/** Returns the program whose V8 flags the command needs, if it becomes one. */
function programOf([command, ...rest]: readonly string[]): Program | undefined {
  if (rest.includes('--print-command')) return undefined;
  // A rescue holds as much data as a node, so it needs the same heap.
  if (command === 'run' || command === 'rescue') return 'node';
  if (command === 'redis') return 'gateway';
  return command === 'backup' && rest.includes('--follow') ? 'archiver' : undefined;
}
