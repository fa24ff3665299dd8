/** Tracks the user's progress through the `omnikv demo` tour. */

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { TourCard } from './draw/tour-card.tsx';
import type { Act } from './hooks.ts';
import type { DashboardUpdate } from './state/api-types.ts';
import { STEP_COUNT, tourStep, type TourStep } from './draw/tour.ts';

/** The caller keeps the progress, so that it survives a visit to another view. */
export function useTourProgress({ picture }: DashboardUpdate) {
  return useState({ number: 1, before: picture });
}

export interface TourProps {
  readonly progress: ReturnType<typeof useTourProgress>;
  /** The latest state of the cluster, even while the page shows a past one. */
  readonly update: DashboardUpdate;
  readonly canAct: boolean;
  readonly act: Act;
}

export function Tour({ progress, update, canAct, act }: TourProps): JSX.Element | null {
  const [{ number, before }, setStep] = progress;
  const [isActing, setActing] = useState(false);
  if (number > STEP_COUNT) return null;
  const doAll = async (commands: TourStep['commands']) => {
    setActing(true);
    for (const words of commands) await act(words);
    setActing(false);
  };
  return (
    <TourCard
      number={number}
      step={tourStep(number, before, update)}
      canAct={canAct && !isActing}
      onAct={(commands) => void doAll(commands)}
      onNext={() => setStep({ number: number + 1, before: update.picture })}
    />
  );
}
