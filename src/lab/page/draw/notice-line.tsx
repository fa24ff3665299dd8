/** The one-line status of the most recent action. */

import type { JSX } from 'preact';

import type { ActionRecord } from '../state/api-types.ts';
import { escapeInvisible, UserText } from './user-text.tsx';

export interface Notice {
  readonly state: ActionRecord['state'];
  readonly text: string;
}

const SIGNS = { running: '…', done: '✓', failed: '✕' } as const;

export function NoticeLine({ notice }: { readonly notice: Notice }): JSX.Element {
  const { state, text } = notice;
  return (
    <p class={`message ${state}`} role="status" title={escapeInvisible(text)}>
      {SIGNS[state]} <UserText text={text} />
    </p>
  );
}
