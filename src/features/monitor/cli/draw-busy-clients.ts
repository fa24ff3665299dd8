/** The table of the busiest Redis clients in `omnikv top`. */

import { formatByteRate, formatConnection, printableLine } from '../../../core/base/text.ts';
import type { FullOverview } from '../findings/readings/full-overview.ts';

const HEADINGS = [
  'busiest clients',
  'user',
  'host',
  'top connection',
  'conns',
  'cmds/s',
  'in',
  'out',
];
/** The first columns hold text, which is cut if the screen is narrow. The others hold numbers. */
const TEXT_COLUMNS = 4;
const MIN_TEXT_WIDTH = 4;
const GAP = '  ';

/** Returns a blank line and the table, or nothing if no client is active or none would fit. */
export function busyClientLines(
  { busyClients = [] }: FullOverview,
  { columns, rows }: { readonly columns: number; readonly rows: number },
): string[] {
  const cells = busyClients
    .slice(0, Math.max(0, rows - 2))
    .map((client) => [
      ...[client.label === '' ? '-' : client.label, client.user, client.host].map(printableLine),
      client.busiest ? printableLine(formatConnection(client.busiest)) : '-',
      String(client.connectionCount),
      String(client.commandsPerSecond),
      formatByteRate(client.inputBytesPerSecond),
      formatByteRate(client.outputBytesPerSecond),
    ]);
  if (cells.length === 0) return [];
  const table = [HEADINGS, ...cells];
  const widths = fittingWidths(table, columns);
  const draw = (cell: string, at: number): string => {
    const width = widths[at]!;
    if (at >= TEXT_COLUMNS) return cell.padStart(width);
    return cell.length > width ? `${cell.slice(0, width - 1)}…` : cell.padEnd(width);
  };
  return ['', ...table.map((row) => row.map(draw).join(GAP).slice(0, columns))];
}

/** Narrows the widest column of text until the table fits. */
function fittingWidths(table: readonly (readonly string[])[], columns: number): number[] {
  const widths = HEADINGS.map((_, at) => Math.max(...table.map((row) => row[at]!.length)));
  const total = widths.reduce((sum, width) => sum + GAP.length + width);
  for (let excess = total - columns; excess > 0; excess--) {
    const widest = Math.max(...widths.slice(0, TEXT_COLUMNS));
    if (widest > MIN_TEXT_WIDTH) widths[widths.indexOf(widest)] = widest - 1;
  }
  return widths;
}
