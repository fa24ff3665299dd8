/**
 * Turns each poll of the cluster's status into an update for a display. An update adds a summary,
 * the events since the previous poll, the write rate and the length of any outage. Times come from
 * the samples, so this module reads no clock.
 *
 * `omnikv top` and the dashboard both draw these updates, so they cannot disagree.
 */

import { renderAll, type Audience } from '../../../core/base/advice/index.ts';
import { archiveErrors } from '../../backup/admin/archive-health.ts';
import { backupNotes } from '../../backup/admin/backup-overview.ts';
import { decidedPerSecond, eventsBetween, NO_HISTORY, historyAfter } from './cluster-events.ts';
import type { ClusterEvent } from './cluster-events.ts';
import type { FullOverview } from '../findings/readings/full-overview.ts';
import { describeEvent } from './describe-events.ts';
import type { PastEvents } from './past-events.ts';
import { diagnose } from '../../../core/admin/diagnosis/diagnosis.ts';
import { findingsOf, summaryOf, withImpact, type Finding } from '../findings/findings.ts';
import type { ClusterSample } from './watch-cluster.ts';

/** The page shows a note's advice on a line of its own. The time names its zone, because the browser may have another. */
const NOTE_STYLE = {
  separator: '\n',
  formatTime: (time: Date): string =>
    time.toLocaleString('en-US', { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' }),
};

export interface StatusUpdatesOptions {
  /** The Unix time to which the samples' `atMs` is relative. */
  readonly startedAtEpochMs: number;
  /** Reads the events that the nodes have logged so far. */
  readonly readPast: () => PastEvents;
  readonly audience?: Audience | undefined;
}

/** An event with its details and its description. */
export type DescribedEvent = ClusterEvent & { readonly text: string };

export interface StatusUpdate {
  /** Counts from 1 in each run of the command. */
  readonly seq: number;
  /** Unix time in milliseconds. */
  readonly atMs: number;
  readonly picture: FullOverview;
  /** Whether the cluster accepts writes. `changing` means that an election is under way. */
  readonly health: 'serving' | 'changing' | 'unavailable' | 'stopped';
  /** A one-sentence summary of the cluster's state. */
  readonly sentence: string;
  readonly findings: readonly Finding[];
  /** The notes of `status` about the backup and a recent flush. A command ends its line. */
  readonly backupNotes?: readonly string[];
  /** The causes of an archive's problem, as `status` prints them. */
  readonly archiveErrors?: readonly string[];
  /** The events since the previous update. */
  readonly events: readonly DescribedEvent[];
  readonly writesPerSecond: number;
}

/** The write rate is averaged over at least this many samples, and over `RATE_MS`. */
const RATE_SAMPLES = 4;
const RATE_MS = 1_600;

export class StatusUpdates {
  readonly #options: StatusUpdatesOptions;
  #seq = 0;
  #before: FullOverview | undefined;
  #history = NO_HISTORY;
  #samples: readonly { readonly atMs: number; readonly decidedIdx: number }[] = [];
  /** The time of the last sample in which the cluster had a working leader. */
  #ledAtMs: number | undefined;

  constructor(options: StatusUpdatesOptions) {
    this.#options = options;
  }

  next({ status, overview, atMs }: ClusterSample): StatusUpdate {
    const before = this.#before;
    this.#before = overview;
    this.#seq += 1;
    const findings = findingsOf(status, overview);
    const events = before === undefined ? [] : eventsBetween(before, overview, this.#history);
    this.#history = historyAfter(this.#history, overview);
    if (diagnose(overview).kind === 'leads') {
      const isNew = events.some(({ kind }) => kind === 'leaderCame');
      const wasLed = before === undefined || diagnose(before).kind === 'leads';
      events.push(...this.#gapBefore(atMs, { isNew, wasLed }));
      this.#ledAtMs = atMs;
    }
    return {
      seq: this.#seq,
      atMs: Math.round(this.#options.startedAtEpochMs + atMs),
      picture: overview,
      health: healthOf(findings),
      sentence: summaryOf(overview, findings),
      findings,
      backupNotes: renderAll(backupNotes(status, NOTE_STYLE), this.#options.audience),
      archiveErrors: archiveErrors(status),
      events: events.map((event) => ({ ...event, text: describeEvent(event) })),
      writesPerSecond: this.#rateWith({ atMs, decidedIdx: overview.decidedIdx }),
    };
  }

  #rateWith(sample: { readonly atMs: number; readonly decidedIdx: number }): number {
    const samples = [...this.#samples, sample];
    this.#samples = samples.filter(({ atMs }, at) => {
      return at >= samples.length - RATE_SAMPLES || sample.atMs - atMs <= RATE_MS;
    });
    return decidedPerSecond(this.#samples) ?? 0;
  }

  /**
   * Reports how long writes were unavailable. The nodes' logs are preferred, because they are exact
   * and include outages that fell between two samples.
   */
  #gapBefore(
    atMs: number,
    now: { readonly isNew: boolean; readonly wasLed: boolean },
  ): readonly ClusterEvent[] {
    const ledAtMs = this.#ledAtMs;
    if (ledAtMs === undefined || (now.wasLed && !now.isNew)) return [];
    const { nowEpochMs, events } = this.#options.readPast();
    const past = events.findLast((event) => {
      return 'gapMs' in event && nowEpochMs - event.atEpochMs <= atMs - ledAtMs;
    });
    const gapMs = past !== undefined && 'gapMs' in past ? past.gapMs : undefined;
    if (gapMs !== undefined) return [{ kind: 'writesBack', gapMs, isAtMost: false }];
    return now.wasLed ? [] : [{ kind: 'writesBack', gapMs: atMs - ledAtMs, isAtMost: true }];
  }
}

function healthOf(findings: readonly Finding[]): StatusUpdate['health'] {
  const [blocking] = withImpact(findings, 'outage', 'noWrites');
  if (blocking === undefined) return 'serving';
  if (blocking.id === 'stopped') return 'stopped';
  return blocking.id === 'electing' ? 'changing' : 'unavailable';
}
