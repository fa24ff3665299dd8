import { commandOf, leadOf, type Line } from '../../core/base/advice/index.ts';

/** The default width of `wrapText`, and the width of the output of `omnikv explain`. */
export const SCREEN_WIDTH = 80;

/**
 * Wraps text between words. A word longer than the width stays whole. Lines after the first begin
 * with `indent`.
 */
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

/** Never wraps a command, because its first half may be a different command. */
export function wrapAdvice(lines: readonly Line[], width = SCREEN_WIDTH, indent = ''): string[] {
  return lines.flatMap((line) => {
    const command = commandOf(line);
    const wrapped = leadOf(line)
      .split('\n')
      .flatMap((text) => wrapText(text, width, indent));
    const last = wrapped.pop()!;
    const fits = command === '' || last.trim() === '' || last.length + command.length <= width;
    return [...wrapped, ...(fits ? [last + command] : [last.trimEnd(), indent + command])];
  });
}
