/** The small parts that the views of the data share. */

import type { ComponentChildren, JSX } from 'preact';

import type { SurveyState } from '../../dashboard/key-listing.ts';
import { asSentence, countText, timeText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';
import type { Reads } from '../state/server.ts';
import type { Polled } from '../state/use-polled.ts';

export function Problem({ problem, last }: Polled<keyof Reads>): JSX.Element | null {
  if (problem === undefined) return null;
  // A command ends a line of advice, and a full stop after it would be copied with it.
  const lines = problem.includes('\n') ? problem.split('\n') : [asSentence(problem)];
  return (
    <p class="problem" role="status">
      {lines.map((line, at) => [at > 0 && <br />, <UserText key={at} text={line} />])}
      {last && lines.length > 1 && <br />}
      {last && ` The data below is from ${timeText(last.atMs)}.`}
    </p>
  );
}

export function SurveyNote({ atMs, keyCount, isComplete }: SurveyState): JSX.Element {
  return (
    <small>
      {isComplete
        ? `surveyed at ${timeText(atMs)}`
        : `${countText(keyCount)} keys surveyed so far…`}
    </small>
  );
}

interface PagerProps<Query> {
  /** The query of each page, up to the current one. */
  readonly pages: readonly Query[];
  readonly next: Query | undefined;
  readonly onChange: (pages: readonly Query[]) => void;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

export function Pager<Query>({ pages, next, onChange, children }: PagerProps<Query>): JSX.Element {
  return (
    <span class="pager">
      <button
        type="button"
        disabled={pages.length < 2}
        onClick={() => onChange(pages.slice(0, -1))}
      >
        Previous
      </button>
      {`Page ${pages.length}`}
      <button type="button" disabled={!next} onClick={() => next && onChange([...pages, next])}>
        Next
      </button>
      {children}
    </span>
  );
}
