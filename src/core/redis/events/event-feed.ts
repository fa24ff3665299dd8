/** Follows one kind of the log's events with long polls, each event once and in order. */

import { persistentPoll } from '../../client/coordination/persistent.js';
import { Cancellation } from '../../client/dispatch/cancellation.js';
import { decodeEvents, type RedisEvent } from '../../keyspace/batch/events.js';
import type { Timer } from '../../platform/ports/index.js';
import type { Cluster } from '../requests/cluster.js';
import { isUnavailable } from '../requests/failures.js';

export interface FeedReader {
  /** Receives the events of one response. The feed is idle until `poll` is called again. */
  onEvents(events: readonly RedisEvent[], nextIdx: number): void;
  /** The events of a response are held back until the returned promise has resolved. */
  beforeEvents?(): Promise<unknown> | undefined;
  /** The events from the cursor on can no longer be read. */
  onGap(): void;
}

/** A node that is cut off from the others delays the events by at most this long. */
const POLL_MS = 2_000;
const RETRY_MS = 100;

export class EventFeed {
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
    this.#cluster.submit(
      { kind: 'redisEvents', since, waitMs, wantsKeys, wantsMessages: !wantsKeys },
      {
        resolve: ({ changes, next }) => {
          const deliver = (): void => {
            if (cancellation.aborted) return;
            this.#cancellation = undefined;
            const events = decodeEvents(changes);
            if (events.ok) this.#reader.onEvents(events.value, Math.max(next, since));
            else this.#reader.onGap();
          };
          const ready = changes.length > 0 ? this.#reader.beforeEvents?.() : undefined;
          if (ready === undefined) deliver();
          else void ready.then(deliver);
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

  stop(): void {
    this.#cancellation?.abort();
    this.#retryTimer?.cancel();
    this.#cancellation = this.#retryTimer = undefined;
  }
}
