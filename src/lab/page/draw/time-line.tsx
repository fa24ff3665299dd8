/**
 * Plots the write rate, the leaders and the events, with a slider that selects a past update (the
 * cluster's state at one poll).
 *
 * The plot is drawn at its measured width, so that text is not stretched.
 */

import type { JSX } from 'preact';

import type { DashboardUpdate } from '../state/api-types.ts';
import {
  curveOf,
  eventsOf,
  latestEventOf,
  leadershipPeriodsOf,
  spanOf,
  type LeadershipPeriod,
} from './timeline-data.ts';
import { asSentence, countText, timeText } from './format.ts';

export interface TimeLineProps {
  readonly updates: readonly DashboardUpdate[];
  /** The update that the page shows. */
  readonly shown: DashboardUpdate;
  readonly isLive: boolean;
  /** The width of the plot in pixels. */
  readonly width: number;
  /** Shows the update at this time. Undefined returns to the live view. */
  readonly onSeek: (atMs: number | undefined) => void;
}

const HEIGHT = 36;
/** The centre of the slider's thumb stops this many pixels before each end. */
const INSET = 8;

export function TimeLine(props: TimeLineProps): JSX.Element {
  const { updates, shown, isLive, onSeek } = props;
  const { fromMs, toMs } = spanOf(updates);
  const reason = latestEventOf(updates, shown.atMs);
  const seconds = Math.round((toMs - fromMs) / 1_000);
  const seek = (value: number) => onSeek(value >= seconds ? undefined : fromMs + value * 1_000);
  return (
    <section class="card time-line" aria-label="Timeline">
      <p class="reason" title={reason?.text}>
        {reason === undefined ? (
          'No events yet. Drag the slider to see an earlier state.'
        ) : (
          <>
            <time>{timeText(reason.atMs)}</time> {asSentence(reason.text)}
          </>
        )}
      </p>
      <p class="axis">
        writes/s <b>{countText(shown.writesPerSecond)}</b>
      </p>
      <div class="plot">
        <Plot {...props} />
        <input
          type="range"
          min={0}
          max={seconds}
          value={isLive ? seconds : Math.round((shown.atMs - fromMs) / 1_000)}
          aria-label="Time shown"
          aria-valuetext={isLive ? 'now' : timeText(shown.atMs)}
          onInput={(event) => seek(Number(event.currentTarget.value))}
        />
      </div>
      <button
        type="button"
        class={isLive ? 'live' : 'live primary'}
        disabled={isLive}
        onClick={() => onSeek(undefined)}
      >
        Live
      </button>
    </section>
  );
}

function Plot({ updates, shown, isLive, width }: TimeLineProps): JSX.Element {
  const span = spanOf(updates);
  const inner = Math.max(width - 2 * INSET, 1);
  const xOf = (atMs: number) => INSET + ((atMs - span.fromMs) / (span.toMs - span.fromMs)) * inner;
  const runs = curveOf(updates, span, inner / 3).map((run) => {
    return run.map(({ x, y }) => [INSET + x * inner, HEIGHT - 1 - y * (HEIGHT - 8)].map(tenth));
  });
  const now = tenth(xOf(shown.atMs));
  return (
    <svg
      viewBox={`0 0 ${width} ${HEIGHT + 24}`}
      width={width}
      height={HEIGHT + 24}
      aria-hidden="true"
    >
      {runs.map((run, index) => {
        const line = run.map((point) => point.join(' ')).join('L');
        const [first, last] = [run[0]?.[0], run.at(-1)?.[0]];
        return (
          <g key={index}>
            <path class="area" d={`M${line}L${last} ${HEIGHT}L${first} ${HEIGHT}Z`} />
            <path class="curve" d={`M${line}`} />
          </g>
        );
      })}
      {eventsOf(updates).map(({ atMs, text }) => (
        <path key={atMs} class="mark" d={`M${tenth(xOf(atMs))} 0v6`}>
          <title>{`${timeText(atMs)} ${text}`}</title>
        </path>
      ))}
      {leadershipPeriodsOf(updates).map((period) => (
        <Band
          key={period.fromMs}
          period={period}
          from={xOf(period.fromMs)}
          to={xOf(period.toMs)}
          isShown={period.leader === shown.picture.leader}
        />
      ))}
      {!isLive && <path class="now" d={`M${now} 0V${HEIGHT + 24}`} />}
    </svg>
  );
}

interface BandProps {
  readonly period: LeadershipPeriod;
  readonly from: number;
  readonly to: number;
  /** The band's node is the leader in the update that the page shows. */
  readonly isShown: boolean;
}

/** Uses the longest label that fits, assuming about 7 pixels per character. */
function Band({ period: { leader }, from, to, isShown }: BandProps): JSX.Element {
  const width = Math.max(to - from - 2, 1);
  const texts =
    leader === undefined
      ? ['no leader']
      : [`node ${leader} leads`, `node ${leader}`, String(leader)];
  const text = texts.find((candidate) => candidate.length * 7 + 14 <= width);
  const kind = leader === undefined ? 'none' : isShown ? 'shown' : 'other';
  return (
    <g class={`band ${kind}`} transform={`translate(${tenth(from + 1)} ${HEIGHT + 4})`}>
      <rect x="0.5" y="0.5" width={tenth(width)} height="19" rx={Math.min(4, width / 2)} />
      {text !== undefined && (
        <text x="8" y="14">
          {text}
        </text>
      )}
    </g>
  );
}

function tenth(value: number): string {
  return String(Math.round(value * 10) / 10);
}
