/** Draws the default help, which fits one screen, and the list of `omnikv help --all`. */

import { COMMAND_GROUPS } from '../base/command-groups.ts';
import { renderTable, type Drawing } from '../terminal/output.ts';
import { wrapText } from '../terminal/wrap-text.ts';

const ABOUT =
  'omnikv is a key-value store on the OmniPaxos replicated log, for jobs, locks and configuration. ' +
  'It also serves Redis clients, and a failover loses no data.';

type Example = readonly [line: string, meaning: string];

/** Listed in the order in which a new user would type them. */
const FIRST_STEPS: readonly Example[] = [
  ['omnikv init --nodes 3', 'create a cluster in this directory'],
  ['omnikv start', 'run its nodes'],
  ['omnikv put name alice', 'store a value'],
  ['omnikv crash leader', 'kill the node that leads'],
  ['omnikv get name', 'read the value, which is still there'],
  ['omnikv recover', 'bring the killed node back'],
  ['omnikv playground', 'step through the protocol in a browser'],
];

const EVERYDAY_USE: readonly Example[] = [
  ['omnikv dev', 'replace redis-server, with temporary data'],
  ['omnikv status', 'see who leads, and what is wrong'],
  ['omnikv why', 'see the cause, and what to do'],
  ['omnikv dashboard', 'see the queues, keys and nodes in a browser'],
  ['omnikv start --redis 6379', 'serve Redis clients too'],
  ['omnikv stop', 'stop the nodes, and keep their data'],
];

const DETAILS = 'omnikv COMMAND --help has the details; omnikv explain WORD defines a term.';

type HelpDrawing = Pick<Drawing, 'paint' | 'columns'>;

/** `tutorial` is not wrapped, so that its path can be copied. */
export function drawFirstSteps({ paint, columns }: HelpDrawing, tutorial: string): string[] {
  const rows = renderTable([...FIRST_STEPS, ...EVERYDAY_USE]).map((row) => `  ${row}`);
  const count = COMMAND_GROUPS.flatMap((group) => group.commands).length;
  return [
    ...wrapText(ABOUT, columns),
    '',
    paint('First steps', 'bold'),
    ...rows.slice(0, FIRST_STEPS.length),
    '',
    paint('Everyday use', 'bold'),
    ...rows.slice(FIRST_STEPS.length),
    '',
    `omnikv help --all lists all ${count} commands.`,
    DETAILS,
    tutorial,
  ];
}

/** Lists the commands by group. `summaries` maps each command's typed name to its summary. */
export function drawCommandList(
  summaries: ReadonlyMap<string, string>,
  { paint }: Pick<HelpDrawing, 'paint'>,
): string[] {
  const groups = COMMAND_GROUPS.flatMap(({ title, commands }) => {
    const rows = renderTable(commands.map((name) => [name, summaries.get(name) ?? '']));
    return [paint(title, 'bold'), ...rows.map((row) => `  ${row}`), ''];
  });
  return [...groups, DETAILS];
}
