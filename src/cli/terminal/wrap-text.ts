/**
 * Breaks long lines between words, as a terminal does not.
 */

/** Columns that every terminal has: what people read is made for them. */
export const SCREEN_WIDTH = 80;

/** Words that are longer than the width stay whole. Lines after the first begin with `indent`. */
export function wrapText(text: string, width = SCREEN_WIDTH, indent = ''): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(word);
    else if (last.length + 1 + word.length <= width) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(`${indent}${word}`);
  }
  return lines;
}
