/**
 * Draws the screen of `omnikv top`: throughput, the cluster, and the latest events.
 *
 * The table of nodes and the summary are always shown. The remaining rows go first to the link
 * matrix (the state of each link, by sender and receiver) if a link is faulty, then to the busiest
 * clients and to events, and then to the matrix even if all links work.
 */

import { decidedPerSecond } from '../events/cluster-events.ts';
import type { FullOverview } from '../findings/readings/full-overview.ts';
import { describeGateway } from '../../redis/admin/gateway-overview.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import { AGO_INDENT, agoLine, type TimedLine } from './event-lines.ts';
import { drawCluster, hasOddLink } from '../../../cli/views/draw-cluster.ts';
import { busyClientLines } from './draw-busy-clients.ts';
import { workloadLines } from '../../queues/cli/render-workload.ts';
import { formatDuration, printable } from '../../../core/base/text.ts';
import type { Drawing } from '../../../cli/terminal/output.ts';
import { wrapText } from '../../../cli/terminal/wrap-text.ts';

export interface Sample {
  readonly atMs: number;
  readonly decidedIdx: number;
}

const SHOWN_EVENTS = 10;
/** The busiest clients leave this many rows to the events. */
const MIN_EVENT_ROWS = 3;
const SHOWN_GATEWAYS = 3;
const SHOWN_BARS = 30;
const BARS = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'] as const;

export interface TopView {
  readonly elapsedMs: number;
  /** One sample per poll, oldest first. */
  readonly samples: readonly Sample[];
  readonly writesPerSecond: number;
  readonly picture: FullOverview;
  readonly summary: string;
  /** Oldest first. */
  readonly events: readonly TimedLine[];
}

export function drawTop(view: TopView, drawing: Drawing): string[] {
  const { picture, summary } = view;
  const { columns, rows } = drawing;
  const head = [headLine(view, columns), ''];
  const workload = [
    ...workloadLines(picture, columns),
    ...serviceLines(picture).map((line) => printable(line).slice(0, columns)),
  ];
  const bare = [...drawCluster(picture, summary, { ...drawing, hasLinks: false }), ...workload];
  const whole = [...drawCluster(picture, summary, { ...drawing, hasLinks: true }), ...workload];
  // The last row is reserved for the cursor.
  const rowsLeftBy = (cluster: readonly string[]) => rows - 1 - head.length - cluster.length - 1;
  const wantedRows = busyClientLines(picture, drawing).length;
  const hasLinks = rowsLeftBy(whole) >= (hasOddLink(picture) ? -1 : SHOWN_EVENTS + wantedRows);
  const nodes = hasLinks ? whole : bare;
  const clientRows = rowsLeftBy(nodes) - MIN_EVENT_ROWS;
  const cluster = [...nodes, ...busyClientLines(picture, { columns, rows: clientRows })];
  const eventRows = Math.min(rowsLeftBy(cluster), Math.max(SHOWN_EVENTS, rows - 30));
  return [...head, ...cluster, ...lastEvents(view, { columns, rows: eventRows })];
}

/** Returns the age of the archive, and a few gateways, of which those with a problem come first. */
function serviceLines({ archive, gateways = [] }: FullOverview): string[] {
  const lines = gateways
    .toSorted((a, b) => Number(a.state === 'ready') - Number(b.state === 'ready'))
    .slice(0, SHOWN_GATEWAYS)
    .map(describeGateway);
  if (gateways.length > SHOWN_GATEWAYS)
    lines.push(`and ${gateways.length - SHOWN_GATEWAYS} more of ${gateways.length} gateways`);
  if (typeof archive?.ageMs === 'number')
    lines.push(`archive: had every write ${formatDuration(archive.ageMs)} ago`);
  return lines;
}

/** Returns a blank line, followed by as many of the latest events as fit completely. */
function lastEvents(
  { events, elapsedMs }: TopView,
  { columns, rows }: { readonly columns: number; readonly rows: number },
): readonly string[] {
  if (events.length === 0) return rows < 1 ? [] : ['', 'no events yet'];
  let shown: readonly string[] = [];
  for (const event of events.toReversed()) {
    const line = agoLine(elapsedMs - event.atMs, event.text);
    const more = [...wrapText(line, columns, AGO_INDENT), ...shown];
    if (more.length > rows) break;
    shown = more;
  }
  return shown.length === 0 ? [] : ['', ...shown];
}

function headLine(view: TopView, columns: number): string {
  const { elapsedMs, samples, writesPerSecond } = view;
  const rate = counted(Math.round(writesPerSecond), 'entry', 'entries');
  const speed = samples.length < 2 ? '- entries' : rate;
  const time = formatDuration(elapsedMs);
  const text = `watching for ${time}, Ctrl-C ends  ${speed} decided a second  `;
  const maxBars = Math.min(SHOWN_BARS, columns - text.length);
  return `${text}${sparkline(samples, maxBars)}`.slice(0, columns).trimEnd();
}

/** Draws one bar for the throughput between each pair of samples, scaled to the highest rate. */
export function sparkline(samples: readonly Sample[], maxBars = SHOWN_BARS): string {
  const rates = samples.slice(1).map((sample, index) => {
    return decidedPerSecond([samples[index] ?? sample, sample]) ?? 0;
  });
  const shown = maxBars < 1 ? [] : rates.slice(-maxBars);
  const highest = Math.max(...shown, 0);
  if (highest === 0) return '';
  return shown.map((rate) => BARS[Math.round((rate / highest) * (BARS.length - 1))] ?? '').join('');
}
