/** The overview of the workload: its rates, its queues, slow commands, clients, gateways and the backup. */

import type { JSX } from 'preact';

import type { Point } from '../../dashboard/key-listing.ts';
import { bytesText, millisecondsText, numberText } from '../draw/format.ts';
import { Problem } from '../keys/parts.tsx';
import type { DashboardUpdate } from '../state/api-types.ts';
import type { Server } from '../state/server.ts';
import { usePolled } from '../state/use-polled.ts';
import { Chart, type ChartProps } from './chart.tsx';
import { ClientsCard, BackupCard, GatewaysCard, ZonesCard } from './status-cards.tsx';
import { QueuesCard } from './queues-card.tsx';
import { SlowLogCard } from './slow-log-card.tsx';

interface OverviewProps {
  readonly server: Server;
  readonly updates: readonly DashboardUpdate[];
}

const NO_QUERY = {};

export function Overview({ server, updates }: OverviewProps): JSX.Element {
  const polled = usePolled(server, 'overview', NO_QUERY);
  const figures = polled.last?.answer;
  const latest = updates.at(-1)!;
  const series = (valueOf: (update: DashboardUpdate) => number | undefined) => ({
    value: valueOf(latest),
    points: updates
      .map((update) => [update.atMs, valueOf(update)] as const)
      .filter((point): point is Point => point[1] !== undefined),
  });
  const latencies = figures?.latencies ?? [];
  const latencyMs = polled.problem === undefined ? latencies.at(-1)?.[1] : undefined;
  return (
    <main class="overview">
      <Problem {...polled} />
      <Figure
        title="Commands per second"
        note="through all gateways"
        format={numberText}
        {...series(commandRate)}
      />
      <Figure
        title="Latency"
        note="of a linearizable read"
        format={millisecondsText}
        value={latencyMs}
        points={latencies}
      />
      <Figure
        title="Memory"
        note={budgetText(latest)}
        format={bytesText}
        isBinary
        {...series((update) => fullestMemory(update)?.usedBytes)}
      />
      <div class="column wide">
        <QueuesCard figures={figures} />
        <SlowLogCard entries={figures?.slowLog} />
      </div>
      <div class="column">
        <ClientsCard {...latest} />
        <GatewaysCard {...latest} />
        <BackupCard {...latest} />
        <ZonesCard {...latest} />
      </div>
    </main>
  );
}

interface FigureProps extends ChartProps {
  readonly format: (value: number) => string;
  readonly title: string;
  readonly note: string | undefined;
  readonly value: number | undefined;
}

function Figure({ title, note, value, points, format, isBinary }: FigureProps): JSX.Element {
  return (
    <section class="card figure" aria-label={title}>
      <h2>{title}</h2>
      <b>{value === undefined ? '–' : format(value)}</b> <small>{note}</small>
      <Chart points={points} format={format} isBinary={isBinary} />
    </section>
  );
}

function commandRate({ picture: { gateways = [] } }: DashboardUpdate): number | undefined {
  const rates = gateways.flatMap(({ commandsPerSecond }) => commandsPerSecond ?? []);
  return rates.length === 0 ? undefined : rates.reduce((sum, rate) => sum + rate);
}

/** The node that is closest to its budget limits the cluster. */
function fullestMemory({ picture }: DashboardUpdate) {
  const all = picture.nodes.flatMap(({ memory }) => memory ?? []);
  return all.sort((a, b) => b.usedBytes / b.budgetBytes - a.usedBytes / a.budgetBytes)[0];
}

function budgetText(update: DashboardUpdate): string | undefined {
  const memory = fullestMemory(update);
  if (memory === undefined) return undefined;
  const percent = Math.floor((100 * memory.usedBytes) / memory.budgetBytes);
  return `of ${bytesText(memory.budgetBytes)} (${percent}%)`;
}
