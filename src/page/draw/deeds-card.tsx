/** The action history, newest first. Each entry is a command line that can be copied. */

import type { JSX } from 'preact';

import type { Deed } from '../state/scene.js';
import { timeText } from './words.js';

export interface DeedsCardProps {
  readonly deeds: readonly Deed[];
  /** The id of the action that was copied last. */
  readonly copied: number | undefined;
  readonly canSave: boolean;
  readonly onCopy: (deed: Deed) => void;
  readonly onSave: () => void;
}

export function DeedsCard({ deeds, copied, canSave, onCopy, onSave }: DeedsCardProps): JSX.Element {
  return (
    <section class="card deeds" aria-labelledby="deeds">
      <h2 id="deeds">
        What was done
        <button
          type="button"
          class="small"
          disabled={!canSave || deeds.length === 0}
          title="A test for omnikv/testing that does the same again"
          onClick={onSave}
        >
          Save as test
        </button>
      </h2>
      {deeds.length === 0 && (
        <p class="empty">Nothing yet. Each thing you do here stands here as its command.</p>
      )}
      <ol>
        {[...deeds].reverse().map((deed) => (
          <DeedLine key={deed.id} deed={deed} isCopied={copied === deed.id} onCopy={onCopy} />
        ))}
      </ol>
    </section>
  );
}

interface DeedLineProps {
  readonly deed: Deed;
  readonly isCopied: boolean;
  readonly onCopy: (deed: Deed) => void;
}

function DeedLine({ deed, isCopied, onCopy }: DeedLineProps): JSX.Element {
  const { atMs, words, command, state, answer } = deed;
  return (
    <li class={state}>
      <time>{timeText(atMs)}</time>
      <code title={answer}>{command}</code>
      <button
        type="button"
        class="copy"
        aria-label={`Copy ${command}`}
        title="Copy"
        onClick={() => onCopy(deed)}
      >
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <path d={isCopied ? 'M 3 8.5 6.5 12 13 4.5' : 'M 6 5.5h7.5v8H6zM 3.5 10.5h-1v-8H10v1'} />
        </svg>
      </button>
      {state === 'running' && <p>…</p>}
      {state === 'failed' && <p>✕ {answer ?? 'failed'}</p>}
      {state === 'done' && words[0] === 'get' && <p>{answer}</p>}
    </li>
  );
}
