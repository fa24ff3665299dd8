/**
 * Draws the output of `omnikv` without arguments and of `omnikv help`: the first steps, and all
 * commands by group.
 */

import { COMMAND_GROUPS } from '../base/command-groups.js';
import { renderTable, type Drawing } from '../terminal/output.js';
import { wrapText } from '../terminal/wrap-text.js';

const ABOUT = 'omnikv keeps keys and values on several nodes: break one, and nothing is lost.';

/** Listed in the order in which a new user would type them. */
const FIRST_COMMANDS: readonly (readonly [line: string, meaning: string])[] = [
  ['omnikv start', 'in an empty directory: a cluster of three nodes'],
  ['omnikv put name alice', 'store a value'],
  ['omnikv crash leader', 'kill the node that leads'],
  ['omnikv get name', 'the value is still there'],
  ['omnikv status', 'who leads now, and what is wrong'],
  ['omnikv recover', 'bring the node back'],
];

type HelpDrawing = Pick<Drawing, 'paint' | 'columns' | 'rows'>;

export function drawFirstSteps({ paint, columns }: Omit<HelpDrawing, 'rows'>): string[] {
  const groups = COMMAND_GROUPS.map(({ title, commands }) => [title, commands.join(', ')]);
  return [
    ...wrapText(ABOUT, columns),
    '',
    paint('Try', 'bold'),
    ...indented(renderTable(FIRST_COMMANDS)),
    '',
    paint('All commands', 'bold'),
    ...indented(renderTable(groups)),
    'omnikv help summarises each command; omnikv COMMAND --help has the details.',
  ];
}

/**
 * Lists the commands by group. `summaries` maps each command's typed name to its summary. If the
 * list is longer than the screen, only its end stays visible, so the groups are reversed to put the
 * first steps last.
 */
export function drawCommandList(
  summaries: ReadonlyMap<string, string>,
  { paint, rows }: HelpDrawing,
): string[] {
  const names = COMMAND_GROUPS.flatMap((group) => group.commands);
  const width = Math.max(...names.map((name) => name.length));
  const groups = COMMAND_GROUPS.map(({ title, commands }) => [
    paint(title, 'bold'),
    ...commands.map((name) => `  ${name.padEnd(width)}  ${summaries.get(name) ?? ''}`),
    '',
  ]);
  const fitsScreen = groups.flat().length + 1 < rows;
  return [
    ...(fitsScreen ? groups : groups.reverse()).flat(),
    'omnikv COMMAND --help has the details; omnikv explain WORD defines a term.',
  ];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
