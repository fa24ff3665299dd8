/**
 * The state of `omnikv top` between polls: samples of the decided index, and events.
 *
 * On a terminal each poll redraws the screen. Otherwise each event is printed as a line, or as an
 * object under --json.
 */

import { decidedPerSecond } from '../events/cluster-events.ts';
import type { OmnikvError } from '../../../core/base/errors.ts';
import type { ClusterSample } from '../events/watch-cluster.ts';
import { describePastEvent } from '../events/describe-events.ts';
import type { PastEvents } from '../events/past-events.ts';
import { blockedWritesError } from '../findings/findings.ts';
import { StatusUpdates, type DescribedEvent, type StatusUpdate } from '../events/status-updates.ts';
import { drawTop, type Sample } from './draw-top.ts';
import { timedLine, type TimedLine } from './event-lines.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { Screen } from '../../../cli/terminal/screen.ts';

/** The maximum number of samples and of events that are kept for display. */
const KEPT = 40;
/** The number of events from before the first poll that are shown for context. */
const SHOWN_PAST = 5;
const NO_PAST: PastEvents = { nowEpochMs: 0, events: [] };

export class TopRun {
  readonly #output: Output;
  readonly #screen: Screen;
  readonly #readPast: () => PastEvents;
  readonly #updates: StatusUpdates;
  #first: Sample | undefined;
  #samples: readonly Sample[] = [];
  #events: readonly TimedLine[] = [];
  #eventCount = 0;
  #update: StatusUpdate | undefined;

  /** `readPast` returns the events that the nodes have logged so far. */
  constructor(output: Output, readPast: () => PastEvents = () => NO_PAST) {
    this.#output = output;
    this.#readPast = readPast;
    this.#updates = new StatusUpdates({ startedAtEpochMs: Date.now(), readPast });
    this.#screen = new Screen(output);
  }

  look(clusterSample: ClusterSample): void {
    const { atMs } = clusterSample;
    const isFirst = this.#update === undefined;
    const update = this.#updates.next(clusterSample);
    this.#update = update;
    const sample = { atMs, decidedIdx: update.picture.decidedIdx };
    this.#first ??= sample;
    this.#samples = [...this.#samples, sample].slice(-KEPT);
    if (isFirst && this.#output.canRedraw) this.#events = this.#pastLines(atMs);
    for (const event of update.events) this.#add(atMs, event);
    if (this.#output.canRedraw) this.#draw(update, atMs);
    else if (isFirst) this.#output.line(update.sentence);
  }

  /** The error that sets the exit status, based on the last poll. */
  get problem(): OmnikvError | undefined {
    return blockedWritesError(this.#update?.findings ?? []);
  }

  /** Returns the --json summary of the whole run. */
  answer(): JsonObject {
    const last = this.#samples.at(-1);
    const whole = [this.#first, last].flatMap((sample) => sample ?? []);
    return {
      elapsedMs: Math.round(last?.atMs ?? 0),
      leader: this.#update?.picture.leader ?? null,
      decidedIdx: last?.decidedIdx ?? 0,
      decidedPerSecond: Math.round(decidedPerSecond(whole) ?? 0),
      eventCount: this.#eventCount,
      busyClients:
        this.#update?.picture.busyClients?.map(({ busiest, ...client }) => ({
          ...client,
          busiest: busiest ? { ...busiest } : null,
        })) ?? [],
    };
  }

  #pastLines(atMs: number): readonly TimedLine[] {
    const { nowEpochMs, events } = this.#readPast();
    return events.slice(-SHOWN_PAST).map((event) => {
      return { atMs: atMs - (nowEpochMs - event.atEpochMs), text: describePastEvent(event) };
    });
  }

  #add(atMs: number, event: DescribedEvent): void {
    const line = { atMs, text: event.text };
    if (!isShownElsewhere(event)) this.#events = [...this.#events, line].slice(-KEPT);
    this.#eventCount += 1;
    if (!this.#output.canRedraw) this.#output.line(timedLine(line));
    this.#stream(atMs, { ...event });
  }

  #stream(atMs: number, event: JsonObject): void {
    const line = { atMs: Math.round(atMs), ...event };
    this.#output.streamItem(line);
  }

  #draw({ picture, sentence, writesPerSecond }: StatusUpdate, elapsedMs: number): void {
    const samples = this.#samples;
    const view = {
      elapsedMs,
      samples,
      writesPerSecond,
      picture,
      summary: sentence,
      events: this.#events,
    };
    this.#screen.show(drawTop(view, this.#output.drawing));
  }
}

/**
 * True if the table of nodes or another event already shows this event, whose line would only push
 * its cause off the screen.
 */
function isShownElsewhere(event: DescribedEvent): boolean {
  if (event.kind === 'relay') return true;
  return event.kind === 'leaderLost' && event.reason.kind === 'notRunning';
}
