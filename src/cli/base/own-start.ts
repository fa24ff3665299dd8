/**
 * Gives `omnikv run`, `redis` and `backup --follow` the flags of a spawned process. V8 and malloc read
 * most of them only when a program starts, so the program starts again in the same process. `omnikv run`
 * also does that to replace a damaged or rescued node, so that it needs no help from a supervisor.
 */

import { existsSync } from 'node:fs';

import type { Restart } from '../../core/base/companion.ts';
import { commandLine } from '../../core/base/text.ts';
import {
  flagsFor,
  MALLOC_ENVIRONMENT,
  type Program,
} from '../../core/base/platform/memory/start-flags.ts';
import { otherRuntime } from '../../core/base/platform/node/other-runtime.ts';
import { workingDirectory } from '../../core/base/platform/surroundings.ts';
import { systemKind } from '../../core/base/platform/system.ts';

/** Tells the new program why the node has stopped, which a file on a full disk could not. */
const DAMAGE_VARIABLE = 'OMNIKV_INTERNAL_DAMAGE';

const SHELL = '/bin/sh';
/** A killed child that outlives these tenths of a second must not delay the node any longer (Y64). */
const KILLED_POLLS = 5;

/** Returns only if this process lacks nothing, or cannot start again. */
export function restartWithFlags(program: Program, argv: readonly string[]): void {
  const execve = execveFor(argv);
  if (execve === undefined) return;
  const { words, variables, isComplete } = startOf(program, argv);
  if (!isComplete) execve(process.execPath, words, { ...process.env, ...variables });
}

/** The damage with which this process's node stopped before it started again, if it did. */
export function takeReportedDamage(): string | undefined {
  const damage = process.env[DAMAGE_VARIABLE];
  Reflect.deleteProperty(process.env, DAMAGE_VARIABLE);
  return damage;
}

/**
 * Returns a function that starts the program again with its present arguments, environment and
 * directory, all of which a node changes. Returns undefined if the program cannot start again.
 */
export function prepareRestart(): Restart | undefined {
  const argv = process.argv.slice(1);
  const execve = execveFor(argv);
  // A secret on standard input cannot be read twice.
  if (execve === undefined || argv.some((word) => word.endsWith('/dev/stdin'))) return undefined;
  const [environment, directory] = [{ ...process.env }, workingDirectory()];
  return (damage, children) => {
    // If this installation is gone, the process exits, and its supervisor finds the new one.
    if (![process.execPath, argv[0]!, directory].every((path) => existsSync(path))) return;
    process.chdir(directory);
    let words = [process.execPath, ...process.execArgv, ...argv];
    if (children?.killed !== undefined) words = afterReaping(children.killed, words, KILLED_POLLS);
    if (children?.exiting !== undefined) words = afterReaping(children.exiting, words);
    execve(words[0]!, words, {
      ...environment,
      ...(damage === undefined ? {} : { [DAMAGE_VARIABLE]: damage }),
    });
  };
}

/**
 * Returns a command that waits for a child of this process to exit, reaps it, and becomes `words`.
 *
 * The gateway exits when `execve` closes its channel. It would then stay a zombie, because Node.js
 * reaps only the children that the present program has spawned. Nor can the failed node wait for it
 * first, since its event loop must not run again (D17). A shell reaps any child while it waits for
 * `sleep`. By default it gives up after 15 s, and the new program reports a gateway that still runs.
 */
export function afterReaping(childPid: number, words: readonly string[], maxPolls = 150): string[] {
  // Without a shell, a zombie is better than a node that does not start again.
  if (!existsSync(SHELL)) return [...words];
  const script = `polls=0; while kill -0 "$0" 2>/dev/null && [ $((polls += 1)) -le ${maxPolls} ]; do sleep 0.1; done; exec "$@"`;
  return [SHELL, '-c', script, String(childPid), ...words];
}

function execveFor(argv: readonly string[]): typeof process.execve {
  // The new program would get no descriptors besides the standard streams.
  const needsDescriptor =
    process.channel !== undefined || argv.some((word) => /\/(?:dev|proc\/\w+)\/fd\//.test(word));
  if (needsDescriptor || systemKind() === 'unsupported' || otherRuntime() !== undefined)
    return undefined;
  return process.execve?.bind(process);
}

/** A shell command that starts the program with all its flags, so that it need not start again. */
export function startCommand(program: Program, argv: readonly string[]): string {
  const { words, variables } = startOf(program, argv);
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  return commandLine(['env', ...assignments, ...words]);
}

function startOf(program: Program, argv: readonly string[]) {
  const { env, execArgv, execPath } = process;
  const variables: Record<string, string> = Object.fromEntries(
    Object.entries(MALLOC_ENVIRONMENT).filter(([name]) => env[name] === undefined),
  );
  const { NODE_OPTIONS: own = '', OMNIKV_NODE_OPTIONS: shared = '' } = env;
  // Of two values for one option, the later counts.
  if (!own.includes(shared)) variables.NODE_OPTIONS = `${shared} ${own}`;
  const flags = flagsFor(program, [shared, own, ...execArgv].join(' '));
  return {
    words: [execPath, ...execArgv, ...flags, process.argv[1]!, ...argv],
    variables,
    isComplete: flags.length + Object.keys(variables).length === 0,
  };
}
