import type { JSX } from 'preact';

import type { Action } from '../state/commands.ts';

export interface ActionsProps {
  readonly actions: readonly Action[];
  /** False while the page shows a past state of the cluster or the server is unreachable. */
  readonly canAct: boolean;
  readonly onAct: (words: readonly string[]) => void;
}

export function ActionButtons({ actions, canAct, onAct }: ActionsProps): JSX.Element {
  return (
    <div class="buttons">
      {actions.map(({ key, label, description, words, tone }, index) => (
        <button
          key={index}
          type="button"
          class={tone}
          disabled={!canAct || words === undefined}
          title={[description, words && `omnikv ${words.join(' ')}`].join('\n').trim()}
          aria-keyshortcuts={key}
          // The second click of a double click would repeat the action, or undo it.
          onClick={({ detail }) => detail < 2 && words !== undefined && onAct(words)}
        >
          {label}
        </button>
      ))}
    </div>
  );
}
