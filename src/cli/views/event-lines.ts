/** Events of a cluster as lines of `top` and `why`, with their times. */

import { describePastEvent } from '../../core/admin/events/describe-events.js';
import type { Past } from '../../core/admin/events/past-events.js';
import { formatDuration } from '../../core/text.js';

/** An event in words, as `top` shows it. */
export interface TimedLine {
  /** From the start of the command; negative for what happened before. */
  readonly atMs: number;
  readonly text: string;
}

/** `   2.5 s ago  node 1 is down`. */
export function agoLine(agoMs: number, text: string): string {
  return `${formatDuration(Math.max(agoMs, 0)).padStart(8)} ago  ${text}`;
}

/** Behind the time of `agoLine`. */
export const AGO_INDENT = ' '.repeat(14);

/** `+  2.5 s  node 1 is down`, for what is never drawn anew. */
export function timedLine({ atMs, text }: TimedLine): string {
  return `+${formatDuration(atMs).padStart(7)}  ${text}`;
}

/** What `why` says below its answer; nothing of a cluster that has logged nothing. */
export function renderPast({ nowEpochMs, events }: Past, maxCount: number): string[] {
  if (events.length === 0) return [];
  const lines = events.slice(-maxCount).map((event) => {
    return agoLine(nowEpochMs - event.atEpochMs, describePastEvent(event));
  });
  const hasMore = events.length > maxCount;
  return ['', `what happened last${hasMore ? ' (omnikv why --all: everything)' : ''}:`, ...lines];
}
