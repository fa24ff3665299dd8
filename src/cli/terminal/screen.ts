/**
 * A picture that is drawn over and over in its place, on a terminal that can.
 */

import type { Output } from './output.js';

const HOME = '\u001b[H';
/** A line that is too long must not push the first one off the screen. */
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
    // Line by line over the old picture: a cleared screen would flicker.
    const text = lines.map((line) => `${line}${CLEAR_TO_END_OF_LINE}\n`).join('');
    const first = this.#isDrawn ? '' : '\u001b[2J';
    this.#isDrawn = true;
    this.#output.bytes(Buffer.from(`${first}${HOME}${NO_WRAP}${text}${WRAP}${CLEAR_BELOW}`));
  }
}
