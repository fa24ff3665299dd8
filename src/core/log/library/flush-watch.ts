/**
 * Keeps a server from waiting in silence for a flush that its program never starts (Z10).
 *
 * The watch never reports anything as durable. The protocol reads the storage's durable position
 * and failure at its next input, so messages wait for the disk exactly as with an explicit flush.
 */

import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import { PersistentStorage } from '../storage/persistent-storage.ts';
import type { Storage } from '../omnipaxos/model/storage-port.ts';

/** A program that flushes once in each pass of its loop never lets a write see a second tick. */
const FLUSH_TICKS = 2;
const WARNING_ELECTION_TIMEOUTS = 20;

const NEVER_YIELDS =
  'The flush cannot finish, because your loop never yields to the event loop. Call tick() from ' +
  'setInterval, or add this to the loop: server.durable(await storage.flush())';
const NEVER_FLUSHES =
  'Only a PersistentStorage is flushed automatically. Unless your storage is just slow, add this ' +
  'to your loop: server.durable(await storage.flush())';

export class FlushWatch<T> {
  readonly #storage: Storage<T>;
  readonly #warningTicks: number;
  readonly #warn: (message: string) => void;
  #position = 0;
  /** The consecutive ticks that found unflushed writes and the same durable position. */
  #waitedTicks = 0;
  /** Whether the event loop has run since the last flush began. A long wait is then the disk's. */
  #hasYielded = false;
  #hasWarned = false;

  constructor(storage: Storage<T>, electionTickTimeout: number, warn: (message: string) => void) {
    this.#storage = storage;
    this.#warningTicks = WARNING_ELECTION_TIMEOUTS * electionTickTimeout;
    this.#warn = warn;
  }

  tick(hasUnflushed: boolean): void {
    if (!hasUnflushed) {
      this.#waitedTicks = 0;
      return;
    }
    const position = this.#storage.durablePosition;
    this.#waitedTicks = position === this.#position ? this.#waitedTicks + 1 : 1;
    this.#position = position;
    const isAutomatic = this.#storage instanceof PersistentStorage;
    if (isAutomatic && this.#waitedTicks === FLUSH_TICKS) this.#flush();
    if (this.#waitedTicks < this.#warningTicks || this.#hasYielded || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#warn(
      `its writes are not durable after ${this.#waitedTicks} ticks, so its votes cannot count. ` +
        (isAutomatic ? NEVER_YIELDS : NEVER_FLUSHES),
    );
  }

  #flush(): void {
    this.#hasYielded = false;
    nodeScheduler.defer(() => {
      this.#hasYielded = true;
    });
    this.#storage.startFlush(() => undefined);
  }
}
