/** Shows one step of the tour: an instruction with its button, and then the result. */

import type { JSX } from 'preact';

import { STEP_COUNT, type TourStep } from './tour.ts';

export interface TourCardProps {
  readonly number: number;
  readonly step: TourStep;
  readonly canAct: boolean;
  readonly onAct: (commands: TourStep['commands']) => void;
  /** Advances to the next step, or closes the tour after the last one. */
  readonly onNext: () => void;
}

export function TourCard({ number, step, canAct, onAct, onNext }: TourCardProps): JSX.Element {
  const { title, text, isDone, label, commands } = step;
  const isLast = number === STEP_COUNT;
  return (
    <section class="card tour" aria-labelledby="tour">
      <h2 id="tour">
        <span class="progress">{`Step ${number} of ${STEP_COUNT}`}</span>
        {title}
      </h2>
      <p aria-live="polite">{text}</p>
      {isDone ? (
        <button type="button" class="primary" onClick={onNext}>
          {isLast ? 'Done' : 'Next'}
        </button>
      ) : (
        <button
          type="button"
          class="primary"
          disabled={!canAct}
          title={commands.map((words) => `omnikv ${words.join(' ')}`).join('; ')}
          onClick={() => onAct(commands)}
        >
          {label}
        </button>
      )}
    </section>
  );
}
