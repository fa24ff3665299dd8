/** Asks the user to confirm a step that cannot be undone. */

import { createInterface } from 'node:readline';

import type { Output } from './output.js';

/** A script has no terminal, and passes `--yes` instead. */
export function canAsk(output: Output): boolean {
  return process.stdin.isTTY && process.stderr.isTTY && !output.isJson;
}

/** The end of the input and an interruption count as no. */
export async function ask(question: string, signal?: AbortSignal): Promise<boolean> {
  return /^y(es)?$/i.test(await askForLine(question, signal));
}

/** The end of the input and an interruption count as an empty line. */
export async function askForLine(question: string, signal?: AbortSignal): Promise<string> {
  process.stderr.write(question);
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  const answer = await new Promise<string>((resolve) => {
    lines.once('line', resolve).once('close', () => resolve(''));
  });
  lines.close();
  return answer.trim();
}
