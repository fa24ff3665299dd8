/**
 * Draws the output of `omnikv` without arguments and of `omnikv help`: five examples, and all
 * commands by group.
 */

import { COMMAND_GROUPS, type CommandGroup } from '../base/command-groups.js';
import { renderTable, type Drawing } from '../terminal/output.js';
import { wrapText } from '../terminal/wrap-text.js';

const ABOUT =
  'omnikv is a replicated key-value store for jobs, locks, sessions and configuration. ' +
  'It also serves Redis clients, and a failover loses no data.';

/** Listed in the order in which a new user would type them. */
const EXAMPLES: readonly (readonly [line: string, meaning: string])[] = [
  ['omnikv start --redis 6379', 'run three nodes here, and serve Redis clients'],
  ['omnikv put name alice', 'store a value'],
  ['omnikv get name', 'read it'],
  ['omnikv status', 'see who leads, and what is wrong'],
  ['omnikv dashboard', 'see the queues, keys and nodes in a browser'],
];

const MORE_HELP = 'omnikv COMMAND --help has the details; omnikv help | less summarises them all.';

type HelpDrawing = Pick<Drawing, 'paint' | 'columns' | 'rows'>;

export function drawFirstSteps({ paint, columns }: Omit<HelpDrawing, 'rows'>): string[] {
  return [
    ...drawOpening({ paint, columns }),
    paint('All commands', 'bold'),
    ...drawNames(COMMAND_GROUPS, columns),
    MORE_HELP,
  ];
}

/**
 * Lists the commands by group. `summaries` maps each command's typed name to its summary. If the
 * list would scroll off the screen, only the commands for everyday use get their summaries.
 */
export function drawCommandList(
  summaries: ReadonlyMap<string, string>,
  { paint, columns, rows }: HelpDrawing,
): string[] {
  const drawSummaries = (groups: readonly CommandGroup[]): string[] => {
    const width = Math.max(...groups.flatMap((group) => group.commands).map((name) => name.length));
    return groups.flatMap(({ title, commands }) => [
      paint(title, 'bold'),
      ...commands.map((name) => `  ${name.padEnd(width)}  ${summaries.get(name) ?? ''}`),
      '',
    ]);
  };
  const opening = drawOpening({ paint, columns });
  const whole = [
    ...opening,
    ...drawSummaries(COMMAND_GROUPS),
    'omnikv COMMAND --help has the details; omnikv explain WORD defines a term.',
  ];
  if (whole.length < rows) return whole;
  return [
    ...opening,
    ...drawSummaries(COMMAND_GROUPS.slice(0, 1)),
    ...drawNames(COMMAND_GROUPS.slice(1), columns),
    MORE_HELP,
  ];
}

function drawOpening({ paint, columns }: Omit<HelpDrawing, 'rows'>): string[] {
  return [
    ...wrapText(ABOUT, columns),
    paint('Examples', 'bold'),
    ...indented(renderTable(EXAMPLES)),
    '',
  ];
}

function drawNames(groups: readonly CommandGroup[], columns: number): string[] {
  const width = Math.max(...groups.map(({ title }) => title.length));
  return groups.flatMap(({ title, commands }) => {
    const label = `  ${title.padEnd(width)}  `;
    // A line breaks only between commands, and a name such as `access list` has a space of its own.
    const names = namesOf(commands).replaceAll(/(?<!,) /g, '_');
    return wrapText(names, columns - label.length).map(
      (line, at) => (at === 0 ? label : ' '.repeat(label.length)) + line.replaceAll('_', ' '),
    );
  });
}

/** The commands of a single topic are listed as `member list|add`, so that they fit one line. */
function namesOf(commands: readonly string[]): string {
  const [topic] = commands[0]!.split(' ');
  if (!commands.every((name) => name.startsWith(`${topic} `))) return commands.join(', ');
  return `${topic} ${commands.map((name) => name.split(' ')[1]).join('|')}`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
