/**
 * A client that only reads, and confirms its reads itself as a gateway does. It never writes, so it stays
 * with a deposed leader for as long as that answers.
 *
 * Each answer must reflect all that was decided when its read began (invariant 10). Few wrong
 * confirmations lead to a stale answer, so the reader also checks the quorum itself (invariant 61).
 */

import { encodeBatch, ownUnit } from '../../../features/redis/engine/batch/batch.ts';
import { decodeResults } from '../../../features/redis/engine/batch/results.ts';
import { ConfirmedReads } from '../../../features/redis/client/confirmed-reads.ts';
import type { MarkCounter } from '../base/marks.ts';
import type { Prng } from '../base/prng.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import type { Invariants } from '../invariants/invariants.ts';
import type { ReadQuorumCheck } from '../invariants/read-quorums.ts';
import type { Actor, ClientProcess } from './simulated-client.ts';

export interface ConfirmingReaderOptions {
  readonly process: ClientProcess;
  readonly prng: Prng;
  readonly invariants: Invariants;
  readonly quorums: ReadQuorumCheck;
  readonly marks: MarkCounter;
}

export class ConfirmingReader implements Actor {
  readonly #options: ConfirmingReaderOptions;
  readonly #sender: ConfirmedReads;
  readonly #thinkMs: number;
  #callerCount = 0;
  #isStopping = false;

  constructor(options: ConfirmingReaderOptions) {
    this.#options = options;
    this.#sender = new ConfirmedReads(options.process.sender, options.process.ports);
    this.#thinkMs = options.prng.pick([20, 50]);
  }

  get isIdle(): boolean {
    return this.#callerCount === 0;
  }

  start(): void {
    this.#callerCount = this.#options.prng.int(1, 3);
    for (let at = 0; at < this.#callerCount; at++) this.#readLater();
  }

  stopNew(): void {
    this.#isStopping = true;
  }

  #readLater(): void {
    const { process, prng } = this.#options;
    process.ports.scheduler.after(prng.exponential(this.#thinkMs), () => {
      if (this.#isStopping) this.#callerCount--;
      else this.#read();
    });
  }

  #read(): void {
    const { invariants, quorums, marks } = this.#options;
    const floorIdx = invariants.decided.length;
    const moment = quorums.nextMoment();
    const batch = encodeBatch([ownUnit([['GET', `read${moment}`]])]);
    this.#sender.send(
      { kind: 'redisRead', batch, isShort: true },
      { deadlineMs: 1_000 },
      {
        resolve: ({ bytes, isUnconfirmed }) => {
          const { sinceIdx } = decodeResults(bytes);
          if (sinceIdx < floorIdx) {
            const message = `a read saw ${sinceIdx} entries, but ${floorIdx} were decided before it began`;
            throw new InvariantViolation(10, message);
          }
          marks.hit(quorums.onDelivered(batch, moment, isUnconfirmed === true));
          this.#readLater();
        },
        reject: () => this.#readLater(),
      },
    );
  }
}
