/** The action history, newest first. Each entry is a command line that can be copied. */

import type { JSX } from 'preact';

import type { ActionRecord } from '../state/api-types.ts';
import { timeText } from './format.ts';
import { escapeInvisible, UserText } from './user-text.tsx';

export interface ActionsCardProps {
  readonly actions: readonly ActionRecord[];
  /** The id of the action that was copied last. */
  readonly copied: number | undefined;
  readonly canSave: boolean;
  readonly onCopy: (action: ActionRecord) => void;
  readonly onSave: () => void;
}

export function ActionsCard({
  actions,
  copied,
  canSave,
  onCopy,
  onSave,
}: ActionsCardProps): JSX.Element {
  return (
    <section class="card actions" aria-labelledby="actions">
      <h2 id="actions">
        Actions
        <button
          type="button"
          class="small"
          disabled={!canSave || actions.length === 0}
          title="Download a Vitest file that replays these actions"
          onClick={onSave}
        >
          Save as test
        </button>
      </h2>
      {actions.length === 0 && <p class="empty">Your actions appear here as omnikv commands.</p>}
      <ol>
        {[...actions].reverse().map((action) => (
          <ActionLine
            key={action.id}
            action={action}
            isCopied={copied === action.id}
            onCopy={onCopy}
          />
        ))}
      </ol>
    </section>
  );
}

interface ActionLineProps {
  readonly action: ActionRecord;
  readonly isCopied: boolean;
  readonly onCopy: (action: ActionRecord) => void;
}

function ActionLine({ action, isCopied, onCopy }: ActionLineProps): JSX.Element {
  const { atMs, words, command, state, answer } = action;
  return (
    <li class={state}>
      <time>{timeText(atMs)}</time>
      <code title={answer && escapeInvisible(answer)}>
        <UserText text={command} />
      </code>
      <button
        type="button"
        class="copy"
        aria-label={`Copy ${escapeInvisible(command)}`}
        title="Copy"
        onClick={() => onCopy(action)}
      >
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <path d={isCopied ? 'M 3 8.5 6.5 12 13 4.5' : 'M 6 5.5h7.5v8H6zM 3.5 10.5h-1v-8H10v1'} />
        </svg>
      </button>
      {state === 'running' && <p>…</p>}
      {state === 'failed' && (
        <p>
          ✕ <UserText text={answer ?? 'failed'} />
        </p>
      )}
      {state === 'done' && words[0] === 'get' && (
        <p>
          <UserText text={answer ?? ''} />
        </p>
      )}
    </li>
  );
}
