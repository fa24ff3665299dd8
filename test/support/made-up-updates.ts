/**
 * Updates of synthetic clusters, built by the same code as real ones, so that the page's tests
 * cannot drift from what nodes report.
 */

import { StatusUpdates } from '../../src/features/monitor/events/status-updates.ts';
import type {
  ActionRecord,
  DashboardUpdate,
  WriterOutcome,
  WriterStatus,
} from '../../src/lab/dashboard/api-types.ts';
import { labPicture, labStatus, type Lab } from './lab-status.ts';

/** A cluster state and how long it lasted. */
export interface Chapter {
  readonly lab: Lab;
  readonly seconds: number;
  readonly writesPerSecond?: number;
  /** Node → its last answers, as `done*20 refused unknown*4`. */
  readonly writers?: Readonly<Record<number, string>>;
}

/** 16:04:30 in UTC. */
const END_MS = Date.UTC(2026, 11, 20, 16, 4, 30);
const POLL_MS = 200;

/** Five updates per second, of which the last is at 16:04:30. */
export function tell(chapters: readonly Chapter[]): readonly DashboardUpdate[] {
  const looks = chapters.flatMap((chapter) => {
    const count = Math.max(Math.round((chapter.seconds * 1_000) / POLL_MS), 1);
    const [status, picture] = [labStatus(chapter.lab), labPicture(chapter.lab)];
    return Array.from({ length: count }, () => ({ ...chapter, status, picture }));
  });
  const startedAtEpochMs = END_MS - (looks.length - 1) * POLL_MS;
  const updates = new StatusUpdates({
    startedAtEpochMs,
    readPast: () => ({ nowEpochMs: 0, events: [] }),
  });
  return looks.map(({ status, picture, writesPerSecond = 0, writers = {} }, index) => {
    const made = Object.entries(writers).map(([node, text]) => writerOf(Number(node), text));
    const update = updates.next({ status, overview: picture, atMs: index * POLL_MS });
    // A wave, because real rates are never flat.
    const wave = 1 + Math.sin(index / 9) * 0.12 + Math.sin(index / 23) * 0.08;
    return { ...update, writers: made, writesPerSecond: writesPerSecond * wave };
  });
}

export function updateOf(lab: Lab, more: Omit<Chapter, 'lab' | 'seconds'> = {}): DashboardUpdate {
  return tell([{ lab, seconds: 0, ...more }])[0]!;
}

function writerOf(node: number, text: string): WriterStatus {
  const outcomes = text.split(' ').flatMap((part) => {
    const [outcome = '', count = '1'] = part.split('*');
    return Array.from({ length: Number(count) }, () => outcome as WriterOutcome);
  });
  return { node, outcomes };
}

export function actionOf(
  id: number,
  words: readonly string[],
  rest: Partial<ActionRecord> = {},
): ActionRecord {
  const quoted = words.map((word) => (word.includes('>') ? `'${word}'` : word));
  const command = ['omnikv', ...quoted].join(' ');
  const atMs = END_MS - 60_000 + id * 4_000;
  return { id, atMs, words, command, state: 'done', answer: undefined, ...rest };
}
