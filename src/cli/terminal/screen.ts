/** Redraws a view in place on a terminal. */

import type { Output } from './output.ts';

const HOME = '\u001b[H';
/** Turns off line wrapping, so that a long line cannot push the first line off the screen. */
const NO_WRAP = '\u001b[?7l';
const WRAP = '\u001b[?7h';
const CLEAR_TO_END_OF_LINE = '\u001b[K';
const CLEAR_BELOW = '\u001b[J';

export class Screen {
  readonly #output: Output;
  #isDrawn = false;

  constructor(output: Output) {
    this.#output = output;
  }

  show(lines: readonly string[]): void {
    // Overwrite the old frame line by line, because clearing the screen would flicker.
    const text = lines.map((line) => `${line}${CLEAR_TO_END_OF_LINE}\n`).join('');
    const first = this.#isDrawn ? '' : '\u001b[2J';
    this.#isDrawn = true;
    this.#output.bytes(Buffer.from(`${first}${HOME}${NO_WRAP}${text}${WRAP}${CLEAR_BELOW}`));
  }
}
