/**
 * Shows the recent outcomes of each writer. A writer is a test client in the dashboard server that
 * writes continuously, always to the same node.
 *
 * An unknown outcome means that the write may have been applied, or may still be.
 */

import type { JSX } from 'preact';

import type { WriterOutcome, WriterStatus } from '../state/api-types.ts';

export interface WritersCardProps {
  readonly writers: readonly WriterStatus[];
  /** The nodes chosen for the writers, running or not: two, or one in a single-node cluster. */
  readonly places: readonly number[];
  readonly pids: readonly number[];
  readonly canAct: boolean;
  /** Runs writers at exactly these nodes. An empty list stops them. */
  readonly onWrite: (nodes: readonly number[]) => void;
  readonly onPlace: (places: readonly number[]) => void;
}

const SHOWN = 30;
const STEP = 8;
const OUTCOME_NAMES = { done: 'written', refused: 'rejected', unknown: 'outcome unknown' } as const;

export function WritersCard(props: WritersCardProps): JSX.Element {
  const { writers, places, canAct, onWrite } = props;
  const isRunning = writers.length > 0;
  return (
    <section class="card writers" aria-labelledby="writers">
      <h2 id="writers">
        Test writers
        <button
          type="button"
          class="small"
          disabled={!canAct}
          onClick={() => onWrite(isRunning ? [] : places)}
        >
          {isRunning ? 'Stop' : 'Start'}
        </button>
      </h2>
      {places.map((place, index) => (
        <div key={index} class="writer">
          <PlaceChoice {...props} index={index} />
          <Outcomes outcomes={writers.find(({ node }) => node === place)?.outcomes ?? []} />
        </div>
      ))}
      <p class="legend">
        {(['done', 'refused', 'unknown'] as const).map((outcome) => (
          <span key={outcome}>
            <svg viewBox="-5 -5 10 10" aria-hidden="true">
              <Outcome outcome={outcome} />
            </svg>
            {OUTCOME_NAMES[outcome]}
          </span>
        ))}
      </p>
    </section>
  );
}

function PlaceChoice(props: WritersCardProps & { readonly index: number }): JSX.Element {
  const { places, pids, writers, canAct, index, onPlace, onWrite } = props;
  // If the other writer already uses the chosen node, the two writers swap nodes.
  const choose = (pid: number) => {
    const next = places.map((place, at) => {
      if (at === index) return pid;
      return place === pid ? places[index]! : place;
    });
    onPlace(next);
    if (writers.length > 0) onWrite(next);
  };
  return (
    <label>
      to node{' '}
      <select
        value={places[index]}
        disabled={!canAct}
        onChange={(event) => choose(Number(event.currentTarget.value))}
      >
        {pids.map((pid) => (
          <option key={pid} value={pid}>
            {pid}
          </option>
        ))}
      </select>
    </label>
  );
}

function Outcomes({ outcomes }: { readonly outcomes: readonly WriterOutcome[] }): JSX.Element {
  const shown = outcomes.slice(-SHOWN);
  const count = (wanted: WriterOutcome) => shown.filter((outcome) => outcome === wanted).length;
  const said = `${count('done')} written, ${count('refused')} rejected, ${count('unknown')} unknown`;
  const width = SHOWN * STEP;
  return (
    <svg class="outcomes" viewBox={`0 -6 ${width} 12`} role="img" aria-label={said}>
      {shown.length === 0 && <line class="nothing" x1="4" y1="0" x2={width - 4} y2="0" />}
      {shown.map((outcome, index) => (
        <g
          key={index}
          transform={`translate(${width - (shown.length - index) * STEP + STEP / 2} 0)`}
        >
          <Outcome outcome={outcome} />
        </g>
      ))}
    </svg>
  );
}

function Outcome({ outcome }: { readonly outcome: WriterOutcome }): JSX.Element {
  switch (outcome) {
    case 'done':
      return <circle class="outcome done" r="3" />;
    case 'refused':
      return <path class="outcome refused" d="M -3-3 3 3M 3-3-3 3" />;
    case 'unknown':
      return <circle class="outcome unknown" r="2.6" />;
  }
}
