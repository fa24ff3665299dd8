/** The overview of the workload: its rates, its queues, its slow commands, the gateways and the backup. */

import type { JSX } from 'preact';

import type {
  CollectionTrend,
  KeyPageQuery,
  Point,
  WorkloadFigures,
} from '../../core/services/dashboard/key-listing.js';
import { bytesText, countdownText, countText, timeText } from '../draw/format.js';
import { Problem, SurveyNote } from '../keys/parts.js';
import { Preview } from '../keys/previews.js';
import type { Scene } from '../state/scene.js';
import type { Server } from '../state/server.js';
import { usePolled } from '../state/use-polled.js';
import { Chart, type ChartProps } from './chart.js';
import { BackupCard, GatewaysCard, ZonesCard } from './status-cards.js';

interface OverviewProps {
  readonly server: Server;
  readonly scenes: readonly Scene[];
  readonly onOpen: (key: KeyPageQuery) => void;
}

const NO_QUERY = {};
const TREND_MS = 60_000;

export function Overview({ server, scenes, onOpen }: OverviewProps): JSX.Element {
  const polled = usePolled(server, 'workload', NO_QUERY);
  const figures = polled.last?.answer;
  const latest = scenes.at(-1)!;
  const series = (valueOf: (scene: Scene) => number | undefined) => ({
    value: valueOf(latest),
    points: scenes
      .map((scene) => [scene.atMs, valueOf(scene)] as const)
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
        {...series((scene) => fullestMemory(scene)?.usedBytes)}
      />
      <div class="column wide">
        <section class="card longest">
          <h2>
            Longest lists, sorted sets and streams {figures && <SurveyNote {...figures.survey} />}
          </h2>
          {figures?.longest.length === 0 && <p class="empty">None has been found.</p>}
          <ol>{figures?.longest.map((collection) => collectionRow(collection, onOpen))}</ol>
        </section>
        <section class="card slow-log">
          <h2>Slow log</h2>
          {figures?.slowLog.length === 0 && (
            <p class="empty">The leader has logged no slow command.</p>
          )}
          <ol>{figures?.slowLog.map(slowRow)}</ol>
        </section>
      </div>
      <div class="column">
        <GatewaysCard {...latest} />
        <BackupCard {...latest} />
        <ZonesCard {...latest} />
      </div>
    </main>
  );
}

interface FigureProps extends Required<ChartProps> {
  readonly title: string;
  readonly note: string | undefined;
  readonly value: number | undefined;
}

function Figure({ title, note, value, points, format }: FigureProps): JSX.Element {
  return (
    <section class="card figure" aria-label={title}>
      <h2>{title}</h2>
      <b>{value === undefined ? '–' : format(value)}</b> <small>{note}</small>
      <Chart points={points} format={format} />
    </section>
  );
}

function collectionRow(
  { db, key, name, type, length, trend }: CollectionTrend,
  onOpen: OverviewProps['onOpen'],
) {
  const [nowMs] = trend.at(-1)!;
  const [thenMs, earlier] = trend.find(([atMs]) => atMs >= nowMs - TREND_MS)!;
  const change = `${length > earlier ? '▲' : '▼'} ${countText(Math.abs(length - earlier))} in ${countdownText(nowMs - thenMs)}`;
  return (
    <li key={`${db} ${key}`}>
      <span class="tag">{type}</span>
      <button type="button" class="opener" onClick={() => onOpen({ db, key })}>
        <Preview value={name} isQuoted={false} /> {db > 0 && <small>{`database ${db}`}</small>}
      </button>
      <b>{countText(length)}</b>
      <Chart points={trend} />
      <small>{length === earlier ? 'unchanged' : change}</small>
    </li>
  );
}

function slowRow({ id, atMs, durationMs, args }: WorkloadFigures['slowLog'][number]) {
  return (
    <li key={id}>
      <small>{timeText(atMs)}</small>
      <details>
        <summary>
          {args.map((value, at) => [<Preview key={at} value={value} isQuoted={false} />, ' '])}
        </summary>
      </details>
      <b>{millisecondsText(durationMs)}</b>
    </li>
  );
}

function commandRate({ picture: { gateways = [] } }: Scene): number | undefined {
  const rates = gateways.flatMap(({ commandsPerSecond }) => commandsPerSecond ?? []);
  return rates.length === 0 ? undefined : rates.reduce((sum, rate) => sum + rate);
}

/** The node that is closest to its budget limits the cluster. */
function fullestMemory({ picture }: Scene) {
  const all = picture.nodes.flatMap(({ memory }) => memory ?? []);
  return all.sort((a, b) => b.usedBytes / b.budgetBytes - a.usedBytes / a.budgetBytes)[0];
}

function budgetText(scene: Scene): string | undefined {
  const memory = fullestMemory(scene);
  if (memory === undefined) return undefined;
  const percent = countText((100 * memory.usedBytes) / memory.budgetBytes);
  return `${percent} % of the budget of ${bytesText(memory.budgetBytes)}`;
}

function numberText(value: number): string {
  return value < 10 ? String(Number(value.toFixed(1))) : countText(value);
}

function millisecondsText(durationMs: number): string {
  return `${numberText(durationMs)} ms`;
}
