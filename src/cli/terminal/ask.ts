/** Asks the user to confirm a step that cannot be undone. */

import { openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { ReadStream } from 'node:tty';

import type { Output } from './output.ts';

/** A script has no terminal, and passes `--yes` instead. */
export function canAsk(output: Output): boolean {
  return process.stdin.isTTY && process.stderr.isTTY && !output.isJson;
}

/** The end of the input and an interruption count as no. */
export async function ask(
  question: string,
  signal?: AbortSignal,
  input?: Readable,
): Promise<boolean> {
  return /^y(es)?$/i.test(await askForLine(question, signal, input));
}

/** Like `ask`, also if standard input is a pipe. Resolves to undefined without a terminal. */
export async function askAtTerminal(
  output: Output,
  question: string,
  signal?: AbortSignal,
): Promise<boolean | undefined> {
  if (canAsk(output)) return await ask(question, signal);
  const terminal = process.stderr.isTTY && !output.isJson ? openTerminal() : undefined;
  return terminal && (await ask(question, signal, terminal).finally(() => terminal.destroy()));
}

function openTerminal(): ReadStream | undefined {
  try {
    return new ReadStream(openSync('/dev/tty', 'r'));
  } catch {
    return undefined;
  }
}

/** The end of the input and an interruption count as an empty line. */
export async function askForLine(
  question: string,
  signal?: AbortSignal,
  input: Readable = process.stdin,
): Promise<string> {
  process.stderr.write(question);
  // An input that ended at an earlier question emits no further event.
  if (input.readableEnded) return '';
  const lines = createInterface({ input, terminal: false, signal });
  const answer = await new Promise<string>((resolve) => {
    lines.once('line', resolve).once('close', () => resolve(''));
  });
  lines.close();
  return answer.trim();
}
