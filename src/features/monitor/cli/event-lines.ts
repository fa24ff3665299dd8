/** Formats cluster events with their times, for `top` and `why`. */

import { describePastEvent } from '../events/describe-events.ts';
import type { PastEvents } from '../events/past-events.ts';
import { formatDuration } from '../../../core/base/text.ts';

/** An event in words, as `top` shows it. */
export interface TimedLine {
  /** The time since the command started; negative for earlier events. */
  readonly atMs: number;
  readonly text: string;
}

/** Formats an event as `2.5 s ago  node 1 is down`. */
export function agoLine(agoMs: number, text: string): string {
  return `${formatDuration(Math.max(agoMs, 0)).padStart(8)} ago  ${text}`;
}

/** Indents a continuation line to the text column of `agoLine`. */
export const AGO_INDENT = ' '.repeat(14);

/** Formats an event as `+  2.5 s  node 1 is down`, for output that is never redrawn. */
export function timedLine({ atMs, text }: TimedLine): string {
  return `+${formatDuration(atMs).padStart(7)}  ${text}`;
}

/** Renders the recent events that `why` prints below its explanation, if there are any. */
export function renderPast({ nowEpochMs, events }: PastEvents, maxCount: number): string[] {
  if (events.length === 0) return [];
  const lines = events.slice(-maxCount).map((event) => {
    return agoLine(nowEpochMs - event.atEpochMs, describePastEvent(event));
  });
  const hasMore = events.length > maxCount;
  return ['', `what happened last${hasMore ? ' (omnikv why --all: everything)' : ''}:`, ...lines];
}
