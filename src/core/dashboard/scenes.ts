/**
 * From looks at a cluster to scenes: what is going on in a sentence, what has happened since the look
 * before, how fast entries are decided, and how long nobody could write. Pure: times come with the looks.
 *
 * `top` and the dashboard draw scenes and nothing else, so that they cannot disagree.
 */

import { decidedPerSecond, eventsBetween } from '../admin/events/cluster-events.js';
import type { ClusterEvent } from '../admin/events/cluster-events.js';
import type { ClusterOverview } from '../admin/status/cluster-overview.js';
import { describeEvent } from '../admin/events/describe-events.js';
import { describeDiagnosis } from '../admin/diagnosis/describe-diagnosis.js';
import type { Past } from '../admin/events/past-events.js';
import { diagnose, type Diagnosis } from '../admin/diagnosis/diagnosis.js';
import type { Scene, WriterPicture } from './scene.js';

export interface ScenesOptions {
  /** Unix time of the moment from which the looks count. */
  readonly startedAtEpochMs: number;
  /** What the nodes have logged so far. */
  readonly readPast: () => Past;
}

export interface Look {
  readonly overview: ClusterOverview;
  /** From the start of the command. */
  readonly atMs: number;
}

/** An event with all that is known of it. */
export type ToldEvent = ClusterEvent & { readonly text: string };

export interface ToldScene extends Scene {
  readonly events: readonly ToldEvent[];
}

/** A rate over some looks, and over some time: over less it jumps. */
const RATE_LOOKS = 4;
const RATE_MS = 1_600;

export class Scenes {
  readonly #options: ScenesOptions;
  #seq = 0;
  #before: ClusterOverview | undefined;
  #samples: readonly { readonly atMs: number; readonly decidedIdx: number }[] = [];
  /** When somebody led for the last time. */
  #ledAtMs: number | undefined;

  constructor(options: ScenesOptions) {
    this.#options = options;
  }

  next({ overview: picture, atMs }: Look, writers: readonly WriterPicture[] = []): ToldScene {
    const before = this.#before;
    this.#before = picture;
    this.#seq += 1;
    const situation = diagnose(picture);
    const events = before === undefined ? [] : eventsBetween(before, picture);
    if (situation.kind === 'leads') {
      const isNew = events.some(({ kind }) => kind === 'leaderCame');
      const wasLed = before === undefined || diagnose(before).kind === 'leads';
      events.push(...this.#gapBefore(atMs, { isNew, wasLed }));
      this.#ledAtMs = atMs;
    }
    return {
      seq: this.#seq,
      atMs: Math.round(this.#options.startedAtEpochMs + atMs),
      picture,
      health: healthOf(situation),
      sentence: describeDiagnosis(situation),
      events: events.map((event) => ({ ...event, text: describeEvent(event) })),
      writesPerSecond: this.#rateWith({ atMs, decidedIdx: picture.decidedIdx }),
      writers,
    };
  }

  #rateWith(sample: { readonly atMs: number; readonly decidedIdx: number }): number {
    const samples = [...this.#samples, sample];
    this.#samples = samples.filter(({ atMs }, at) => {
      return at >= samples.length - RATE_LOOKS || sample.atMs - atMs <= RATE_MS;
    });
    return decidedPerSecond(this.#samples) ?? 0;
  }

  /** The nodes' logs know it to the millisecond, and know gaps that fell between two looks. */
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

/** Whether writes go on. A node that reaches a quorum takes over by itself. */
function healthOf(situation: Diagnosis): Scene['health'] {
  switch (situation.kind) {
    case 'leads': {
      const areRefused = situation.remarks.some(({ kind }) => kind === 'writesRefused');
      return areRefused ? 'unavailable' : 'serving';
    }
    case 'takingOver':
      return 'changing';
    case 'leaderWithoutQuorum':
    case 'noLeader':
      return situation.candidates.length > 0 ? 'changing' : 'unavailable';
    case 'tooFewRun':
      return 'unavailable';
    case 'stopped':
      return 'stopped';
  }
}
