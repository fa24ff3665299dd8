/**
 * The base class of all commands: --dir and --json, one JSON envelope (the object with `ok` that
 * wraps the result or the error), and omnikv's errors and exit statuses.
 *
 * By default oclif exits with 1 for every error under --json, prints its internals for a bad
 * argument, and prints nothing for a falsy result. Here all of that goes through Output. A command
 * parses its arguments, calls the core and renders the result. It should not write to a stream or
 * call process.exit itself.
 */

import { Command } from '@oclif/core/command';
import { boolean, string } from '@oclif/core/flags';
import { EXIT, OmnikvError } from '../../core/base/errors.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import { givenDirectory, givenUrl, wantsJson } from './arguments.ts';
import { commandBegins } from '../terminal/end-process.ts';
import type { Effect } from '../terminal/end-process.ts';
import { Interruption } from '../terminal/interruption.ts';
import { Output, type JsonObject } from '../terminal/output.ts';
import { runStep } from '../terminal/progress.ts';
import { toOmnikvError } from './to-omnikv-error.ts';
import { checkFlags } from './check-flags.ts';
import { withDevHint } from './other-words.ts';
import { invocationOf } from './invocation.ts';

export abstract class BaseCommand extends Command {
  /**
   * Decides the exit status if the output cannot be written (see end-process.ts). Read-only
   * commands set it to `reads`.
   */
  static readonly effect: Effect = 'changes';

  /** oclif leaves `flags` and `examples` undefined, contrary to its own types. */
  static override flags = {};
  static override examples: string[] = [];

  static override baseFlags = {
    dir: string({
      description: 'the cluster directory (default: the nearest one upwards)',
      env: 'OMNIKV_DIR',
      helpValue: 'DIR',
      helpGroup: 'GLOBAL',
    }),
    json: boolean({ description: 'print the result as one JSON object', helpGroup: 'GLOBAL' }),
  };

  protected readonly output = new Output({
    isJson: wantsJson(this.argv),
    directory: givenDirectory(this.argv),
    url: givenUrl(this.argv),
  });

  /**
   * Between `interruption.begin()` and `end()`, Ctrl-C lets the command clean up before it exits.
   */
  protected readonly interruption = new Interruption();

  /** The name as the user types it, such as `leader move`. */
  protected get commandName(): string {
    return (this.id ?? '').replaceAll(':', ' ');
  }

  override async init(): Promise<void> {
    await super.init();
    const { flags, baseFlags, args } = this.ctor;
    const syntax = { flags: { ...baseFlags, ...flags }, args };
    checkFlags(this.argv, syntax);
    const isAtTerminal = this.output.stderr.isTTY === true && !this.output.isJson;
    this.output.invocation = invocationOf(this.commandName, this.argv, syntax, isAtTerminal);
    commandBegins((this.ctor as typeof BaseCommand).effect);
    process.on('SIGINT', () => {
      if (!this.interruption.interrupt()) this.interrupt();
    });
  }

  /** Handles Ctrl-C by exiting with an error. Commands override this to exit differently. */
  protected interrupt(): void {
    this.output.endLine();
    const message = `${this.commandName} was interrupted`;
    this.output.failure(new OmnikvError('OMNIKV_INTERRUPTED', message));
    process.exit(EXIT.interrupted);
  }

  /**
   * Ends the command with its --json result, which is printed together with `error` if there is
   * one.
   */
  protected conclude(answer: JsonObject, error?: OmnikvError): void {
    if (error !== undefined) throw new AnsweredError(error, answer);
    this.output.success(answer);
  }

  /**
   * Prompts for input if standard input is a terminal; otherwise the command would seem to hang.
   */
  protected askTerminalFor(what: string): void {
    if (process.stdin.isTTY) this.output.note(`type ${what}; Ctrl-D ends`);
  }

  /** Shows `label` on standard error if `work` takes longer than half a second. */
  protected async step<Result>(
    label: string,
    work: (tell: (detail: string) => void) => Promise<Result>,
  ): Promise<Result> {
    return await runStep(this.output, label, work);
  }

  override jsonEnabled(): boolean {
    return this.output.isJson;
  }

  /** Reports any error that a command throws, exactly once. */
  override async catch(thrown: Error): Promise<void> {
    // oclif warns about a command that did not parse its arguments, even if parsing failed.
    this.parsed = true;
    const isAnswered = thrown instanceof AnsweredError;
    const facts = {
      command: this.commandName,
      flags: this.#flagNames(),
      example: this.#firstExample(),
      invocation: this.output.invocation,
    };
    const known = isAnswered ? thrown.error : toOmnikvError(thrown, facts);
    const isNamed = givenDirectory(this.argv) !== undefined;
    const error = isNamed ? known : withDevHint(known, this.commandName);
    this.output.failure(error, isAnswered ? thrown.answer : {});
    this.output.debug(thrown);
    process.exitCode = error.exit;
    await Promise.resolve();
  }

  #firstExample(): string | undefined {
    const [example] = this.ctor.examples;
    return typeof example === 'string' ? example.replace('<%= config.bin %>', 'omnikv') : undefined;
  }

  #flagNames(): string[] {
    const { flags, baseFlags } = this.ctor;
    const own = Object.keys(flags).filter((name) => flags[name]?.hidden !== true);
    return [...own, ...Object.keys(baseFlags), 'help'];
  }
}
