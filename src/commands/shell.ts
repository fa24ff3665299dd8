/**
 * omnikv shell: runs operations on keys one at a time, from a terminal, a pipe or -c.
 *
 * Prompts appear only on a terminal, and go to standard error; standard output carries the results.
 * Non-interactive input stops at the first unknown outcome, because later operations might overtake
 * it.
 */

import { createInterface } from 'node:readline';
import { boolean, string } from '@oclif/core/flags';
import { timeoutFlag } from '../cli/base/flags.ts';
import { readLines } from '../cli/operations/line-reader.ts';
import { completeLine } from '../cli/operations/shell-completion.ts';
import { MAX_HISTORY_LINES, ShellHistory, historyPath } from '../cli/operations/shell-history.ts';
import { ShellRun } from '../cli/operations/shell-run.ts';
import { StoreCommand, type StoreFlags } from '../cli/operations/store-command.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { ScanCheck } from '../features/transfer/cli/skipped-keys.ts';

const PROMPT = 'omnikv> ';

export default class Shell extends StoreCommand {
  static override summary = 'Type operations on keys one after the other, in one session.';
  static override description =
    'put, get, mget, del, incr, decr, cas, expire, scan, transaction and quota work like the ' +
    'commands, and help lists them. Quotes and # work as in a POSIX shell, and ; separates ' +
    'operations. Ctrl-C abandons a line, and Ctrl-D leaves the shell. The lines are saved in ' +
    '$XDG_STATE_HOME/omnikv/history, except for those that begin with a space. For a script on ' +
    'standard input, the default timeout is 1m.';
  static override examples = [
    "<%= config.bin %> shell -c 'put a 1; get a'",
    "printf 'incr visits\\nget visits\\n' | <%= config.bin %> shell",
  ];
  static override flags = {
    command: string({ char: 'c', description: 'run these operations', helpValue: 'LINE' }),
    'no-history': boolean({ description: 'do not recall earlier lines, or save new ones' }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Shell);
    this.reachCluster(flags);
    const isInteractive = flags.command === undefined && process.stdin.isTTY;
    this.isLong = flags.command === undefined && !isInteractive;
    const shell = this.#newShell(flags, isInteractive);
    try {
      if (isInteractive) {
        await this.#interact(shell, flags['no-history']);
        return;
      }
      this.interruption.begin();
      await this.#runLines(shell, flags.command);
    } finally {
      this.interruption.end();
      shell.close();
    }
    this.#conclude(shell);
  }

  #newShell(flags: StoreFlags, isTyped: boolean): ShellRun {
    return new ShellRun({
      output: this.output,
      deadlineMs: flags.timeout,
      isTyped,
      open: async () => await this.openClient(flags),
      explain: async (error) => {
        const explained = await this.withNextStep(error);
        return explained instanceof OmnikvError ? explained : error;
      },
      newScanCheck: (output) => new ScanCheck(output),
    });
  }

  async #runLines(shell: ShellRun, command: string | undefined): Promise<void> {
    const { signal } = this.interruption;
    signal.addEventListener('abort', () => {
      shell.giveUp();
      if (command === undefined) process.stdin.destroy();
    });
    const texts = command?.split('\n').map((text, at) => ({ number: at + 1, text }));
    for await (const { number, text } of texts ?? inputLines()) {
      if (signal.aborted || !(await shell.line(text, number)) || shell.hasUnknown) break;
    }
  }

  #conclude(shell: ShellRun): void {
    const answer = shell.tally.toJson();
    const interrupted = this.interruption.error(shell.tally.describe());
    const error = shell.tally.error();
    // In text mode each error has already been printed. Under --json the stream ends with an object
    // that summarises the run.
    const isTold = interrupted === undefined && !this.output.isJson;
    if (isTold && error !== undefined) process.exitCode = error.exit;
    else this.conclude(answer, interrupted ?? error);
  }

  async #interact(shell: ShellRun, isWithoutHistory: boolean): Promise<void> {
    const history = isWithoutHistory ? undefined : new ShellHistory(historyPath(process.env));
    if (history?.problem !== undefined)
      this.output.note(`your lines are not saved: ${history.problem}`);
    const terminal = createInterface({
      input: process.stdin,
      output: process.stderr,
      prompt: PROMPT,
      history: [...(history?.lines ?? [])],
      historySize: MAX_HISTORY_LINES,
      removeHistoryDuplicates: true,
      completer: (line: string, done: (error: null, result: [string[], string]) => void) => {
        completeLine(line, async (prefix) => await shell.keys(prefix)).then(
          ([hits, typed]) => done(null, [[...hits], typed]),
          // A failed completion offers nothing instead of reporting an error.
          () => done(null, [[], line]),
        );
      },
    });
    terminal.on('SIGINT', () => {
      if (shell.isBusy) shell.giveUp();
      else {
        for (const name of ['e', 'u']) terminal.write(null, { ctrl: true, name });
        process.stderr.write('^C\n');
        terminal.prompt();
      }
    });
    this.output.note('help lists the operations, Ctrl-D leaves');
    terminal.prompt();
    let number = 0;
    for await (const line of terminal) {
      history?.add(line);
      number += 1;
      if (!(await shell.line(line, number))) break;
      terminal.prompt();
    }
    terminal.close();
  }
}

async function* inputLines(): AsyncGenerator<{ number: number; text: string }, void> {
  try {
    for await (const line of readLines(process.stdin)) {
      if (line.kind === 'text') yield line;
      else throw usageError('shell', `line ${line.number} is too long or not UTF-8`);
    }
  } catch (cause) {
    const isClosed = cause instanceof Error && 'code' in cause;
    if (!isClosed || cause.code !== 'ERR_STREAM_PREMATURE_CLOSE') throw cause;
  }
}
