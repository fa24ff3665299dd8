/** Arranges prose and commands in lines, so that each command can be copied up to the end of its line. */

import type { Line } from './command-lines.ts';

/** The shell's operators are the only text that continues a command. */
const OPERATOR = /^ (?:\||&&) /;
const PUNCTUATION = /^[.,;]?\s*/;

/** Each part is prose, or the lines of one action. */
export function flow(parts: readonly (string | readonly Line[])[]): Line[] {
  const lines = [{ lead: '', command: '' }];
  let isPiped = false;
  const write = (text: string): void => {
    const line = lines.at(-1)!;
    isPiped = line.command !== '' && OPERATOR.test(text);
    if (isPiped) line.command += text;
    else if (line.command !== '') lines.push({ lead: text.replace(PUNCTUATION, ''), command: '' });
    else line.lead += line.lead === '' && lines.length > 1 ? text.trimStart() : text;
  };
  const writeStep = (step: Line, at: number): void => {
    const command = commandOf(step);
    if (isPiped) {
      lines.at(-1)!.command += step.text;
      isPiped = false;
      return;
    }
    // A step in prose brings its own conjunction.
    write(at === 0 ? '' : step.isProse ? ' ' : ', and then ');
    const line = lines.at(-1)!;
    line.lead = withPlace(line.lead, step.place) + leadOf(step);
    line.command = command;
  };
  for (const part of parts) {
    if (typeof part === 'string') write(part);
    else part.forEach(writeStep);
  }
  return lines
    .map(({ lead, command }) => ({ text: lead + command, isProse: true, command }))
    .filter(({ text }, at) => at === 0 || text !== '');
}

/** The command with which a line ends, or the empty string. */
export function commandOf({ text, isProse, command = '' }: Line): string {
  return isProse ? command : text;
}

/** The words before a line's command. */
export function leadOf(line: Line): string {
  return line.text.slice(0, line.text.length - commandOf(line).length);
}

function withPlace(lead: string, place: string | undefined): string {
  if (place === undefined) return lead;
  return lead.trim() === '' ? `${lead}${place}: ` : `${lead.replace(/:? *$/, '')} (${place}): `;
}
