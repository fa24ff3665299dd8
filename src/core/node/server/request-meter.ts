/**
 * Counts and times clients' requests.
 *
 * Reading the clock for every request would cost throughput. The reads that arrive in one turn of
 * the event loop are confirmed together, and its writes are appended together. So only the first
 * read and the first write of a turn are timed, and each counts for all of its kind in that turn.
 */

import type { ErrorId } from '../../base/errors.ts';
import type { Clock } from '../../base/platform/ports/index.ts';
import type { ReplySink } from '../replica/requests/request.ts';
import { Histogram } from './exposition.ts';

export class RequestTimer {
  readonly durations = new Histogram();
  count = 0;
  readonly #clock: Clock;
  /** The requests for which this turn's timed request counts. */
  #group: { size: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a request, and returns the sink that must receive its response. */
  begin(sink: ReplySink): ReplySink {
    this.count += 1;
    if (this.#group === undefined) return this.#timed(sink);
    this.#group.size += 1;
    return sink;
  }

  endTurn(): void {
    this.#group = undefined;
  }

  #timed(sink: ReplySink): ReplySink {
    const group = { size: 1 };
    const beganAtMs = this.#clock.nowMs();
    this.#group = group;
    return {
      actor: sink.actor,
      reply: (requestId, body) => {
        // A request that is answered at once says nothing about the later ones of its turn.
        if (this.#group === group) this.#group = undefined;
        this.durations.record(this.#clock.nowMs() - beganAtMs, group.size);
        sink.reply(requestId, body);
      },
    };
  }
}

export class RequestMeter {
  readonly reads: RequestTimer;
  readonly writes: RequestTimer;
  readonly rejections = new Map<ErrorId, number>();
  /** Writes that were answered without knowing whether they will take effect. */
  unknownCount = 0;

  constructor(clock: Clock) {
    this.reads = new RequestTimer(clock);
    this.writes = new RequestTimer(clock);
  }

  countRejection(code: ErrorId): void {
    this.rejections.set(code, (this.rejections.get(code) ?? 0) + 1);
  }

  endTurn(): void {
    this.reads.endTurn();
    this.writes.endTurn();
  }
}
