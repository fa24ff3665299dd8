/** Follows one kind of the log's events with long polls, each event once and in order. */

import { persistentPoll } from '../../../../core/client/coordination/persistent.ts';
import { Cancellation } from '../../../../core/client/dispatch/cancellation.ts';
import { decodeEvents, type RedisEvent } from '../../engine/batch/events.ts';
import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import type { Cluster } from '../requests/cluster.ts';
import { isUnavailable } from '../requests/failures.ts';

export interface FeedReader {
  /** Receives the events of one response. The feed is idle until `poll` is called again. */
  onEvents(events: readonly RedisEvent[], nextIdx: number, sinceIdx: number): void;
  /** The events of a response are held back until the returned promise has resolved. */
  beforeEvents?(): Promise<unknown> | undefined;
  /** Whether the next poll asks for all changes of keys, or for notifications among the messages. */
  isExtended?(): boolean;
  /** The events from the cursor on can no longer be read. */
  onGap(): void;
}

/** A node that is cut off from the others delays the events by at most this long. */
const POLL_MS = 2_000;
const RETRY_MS = 100;

export class EventPoller {
  readonly #cluster: Cluster;
  readonly #wants: 'keys' | 'messages';
  readonly #reader: FeedReader;
  #cancellation: Cancellation | undefined;
  #retryTimer: Timer | undefined;

  constructor(cluster: Cluster, wants: 'keys' | 'messages', reader: FeedReader) {
    this.#cluster = cluster;
    this.#wants = wants;
    this.#reader = reader;
  }

  /** Asks for the events from index `since` on, instead of any earlier poll. */
  poll(since: number, waitMs = POLL_MS): void {
    this.stop();
    const cancellation = (this.#cancellation = new Cancellation());
    const wantsKeys = this.#wants === 'keys';
    const request = {
      kind: 'redisEvents',
      since,
      waitMs,
      wantsKeys,
      wantsMessages: !wantsKeys,
    } as const;
    this.#cluster.submit(
      this.#reader.isExtended?.() === true ? { ...request, isExtended: true } : request,
      {
        resolve: ({ changes, next }) => {
          const deliver = (events: readonly RedisEvent[] | undefined): void => {
            if (cancellation.aborted) return;
            this.#cancellation = undefined;
            if (events === undefined) this.#reader.onGap();
            else this.#reader.onEvents(events, Math.max(next, since), since);
          };
          this.#complete([], changes, cancellation, (events) => {
            const ready = changes.length > 0 ? this.#reader.beforeEvents?.() : undefined;
            if (ready === undefined) deliver(events);
            else void ready.then(() => deliver(events));
          });
        },
        reject: (error) => {
          if (cancellation.aborted) return;
          this.#cancellation = undefined;
          const isTransient = isUnavailable(error) || error.code === 'OMNIKV_OVERLOADED';
          const delayMs = error.code === 'OMNIKV_HISTORY_GONE' ? 0 : RETRY_MS;
          this.#retryTimer = this.#cluster.ports.scheduler.after(delayMs, () => {
            if (isTransient) this.poll(since, waitMs);
            else this.#reader.onGap();
          });
        },
      },
      persistentPoll(cancellation, waitMs),
    );
  }

  /**
   * Adds a response to `events`, and fetches the rest if it ends within the messages of an entry.
   * `done` gets undefined if some cannot be read.
   */
  #complete(
    events: RedisEvent[],
    response: Uint8Array,
    cancellation: Cancellation,
    done: (events: readonly RedisEvent[] | undefined) => void,
    isContinued = false,
  ): void {
    const decoded = decodeEvents(response);
    if (!decoded.ok) {
      done(undefined);
      return;
    }
    for (const [at, event] of decoded.value.entries()) {
      if (event.kind === 'more') {
        this.#cluster.submit(
          { ...event, kind: 'redisMessages' },
          {
            resolve: ({ changes }) =>
              this.#complete(events, changes, cancellation, done, event.offset > 0),
            reject: () => done(undefined),
          },
          persistentPoll(cancellation, POLL_MS),
        );
        return;
      }
      const start = at === 0 && isContinued ? events.pop() : undefined;
      if (start?.kind !== 'message' || event.kind !== 'message') events.push(event);
      else events.push({ ...start, message: start.message + event.message });
    }
    done(events);
  }

  stop(): void {
    this.#cancellation?.abort();
    this.#retryTimer?.cancel();
    this.#cancellation = this.#retryTimer = undefined;
  }
}
