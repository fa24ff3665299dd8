/** Bounds the number and the lifetime of the connections that have not authenticated. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  MAX_REDIS_CONNECTIONS_BEFORE_AUTH,
  REDIS_AUTH_TIMEOUT_MS,
  MAX_REDIS_BYTES_BEFORE_AUTH,
  MAX_REDIS_COMMANDS_BEFORE_AUTH,
} from '../../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';

interface Pending {
  readonly host: ByteString;
  onLoginDeadline(): void;
  destroy(): void;
}

export class Unauthenticated {
  readonly #scheduler: Scheduler;
  /** The connections of each host, oldest first, with their deadlines. */
  readonly #byHost = new Map<ByteString, Map<Pending, Timer>>();
  #count = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  add(connection: Pending): void {
    if (this.#byHost.get(connection.host)?.has(connection) === true) return;
    if (this.#count >= MAX_REDIS_CONNECTIONS_BEFORE_AUTH) this.evict();
    const timer = this.#scheduler.after(REDIS_AUTH_TIMEOUT_MS, () => connection.onLoginDeadline());
    this.#byHost.getOrInsertComputed(connection.host, () => new Map()).set(connection, timer);
    this.#count++;
  }

  remove(connection: Pending): void {
    const timers = this.#byHost.get(connection.host);
    timers?.get(connection)?.cancel();
    if (timers?.delete(connection) === true) this.#count--;
    if (timers?.size === 0) this.#byHost.delete(connection.host);
  }

  /**
   * Closes the oldest connection of the host that has the most, so that a flood from one host does not
   * displace the clients of another. Returns whether there was a connection.
   */
  evict(): boolean {
    let largest: ReadonlyMap<Pending, Timer> | undefined;
    for (const timers of this.#byHost.values()) {
      if (timers.size > (largest?.size ?? 0)) largest = timers;
    }
    largest?.keys().next().value!.destroy();
    return largest !== undefined;
  }
}

/** Bounds what a client may send, since it connected or reset, while it is not authenticated. */
export class InputBeforeAuth {
  sizeBytes = 0;
  #commandCount = 0;

  get hasTooManyBytes(): boolean {
    return this.sizeBytes > MAX_REDIS_BYTES_BEFORE_AUTH;
  }

  /**
   * Counts one call of the parser, and returns whether the client is within the limits. The bytes
   * count only when all were parsed, because a large pipeline may follow an AUTH.
   */
  admit(hasRequest: boolean): boolean {
    if (!hasRequest) return !this.hasTooManyBytes;
    return ++this.#commandCount <= MAX_REDIS_COMMANDS_BEFORE_AUTH;
  }
}
