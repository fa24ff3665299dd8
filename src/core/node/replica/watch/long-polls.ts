/**
 * Passes each long poll to the queue of its kind: watches and lock waiters, or the requests of Redis
 * gateways for events.
 *
 * A node rejects both kinds while it gets no new entries, is not a member, is loading a snapshot, or
 * waits for its disk, because it might report no changes although there are some (W7, E13).
 */

import { DEADLINE_CHECK_TICKS, MAX_LEADERLESS_TICKS } from '../../../base/limits.ts';
import type { DiskRoom } from '../../../log/storage/directory/disk-reserve.ts';
import type { RequestFor, RequestOf } from '../../../store/wire/requests.ts';
import type { Consensus } from '../ports/consensus.ts';
import { refuse, type LongPollQueue, type Refusal, type Waiter } from '../requests/request.ts';
import type { SlowDisks } from '../requests/slow-disks.ts';
import type { NativePolls } from './native-polls.ts';

export interface LongPollsOptions {
  readonly pid: number;
  readonly consensus: Pick<Consensus, 'roundTripTicks' | 'routesToLeader' | 'status'>;
  readonly native: NativePolls;
  readonly redis: LongPollQueue<RequestOf<'redisEvents' | 'redisMessages'>>;
  readonly slowDisks: Pick<SlowDisks, 'isLeftBehind'>;
  readonly node: { readonly isMember: boolean; readonly isLoading: boolean };
  readonly diskRoom: () => DiskRoom;
}

export class LongPolls {
  readonly #options: LongPollsOptions;
  /** For how many ticks this node has been unable to learn of new entries. */
  #leaderlessTicks = 0;

  constructor(options: LongPollsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#options.native.count + this.#options.redis.count;
  }

  submit(waiter: Waiter, body: RequestFor<'longPolls'>, serial: number | undefined): void {
    const refusal = this.#refusal();
    if (refusal !== undefined) refuse(waiter, refusal);
    else if (body.kind === 'redisEvents' || body.kind === 'redisMessages') {
      this.#options.redis.submit(waiter, body, serial);
    } else this.#options.native.submit(waiter, body);
  }

  /**
   * Rejects all long polls if the node has fallen out of step, and otherwise checks the timeouts of
   * the native ones. The replica calls this once in `DEADLINE_CHECK_TICKS` ticks.
   */
  check(nowMs: number): void {
    const { consensus, native, redis, diskRoom } = this.#options;
    const hearsLeader = consensus.routesToLeader() !== undefined || consensus.status().isServing;
    const isInStep = hearsLeader && diskRoom() !== 'none';
    this.#leaderlessTicks = isInStep ? 0 : this.#leaderlessTicks + DEADLINE_CHECK_TICKS;
    const refusal = this.#refusal();
    if (refusal === undefined) native.onTick(nowMs);
    else {
      native.rejectAll(refusal);
      redis.rejectAll(refusal);
    }
  }

  #refusal(): Refusal | undefined {
    const { pid, consensus, slowDisks, node } = this.#options;
    const maxTicks = MAX_LEADERLESS_TICKS + 4 * consensus.roundTripTicks;
    const getsEntries = this.#leaderlessTicks < maxTicks && !slowDisks.isLeftBehind;
    if (getsEntries && node.isMember && !node.isLoading) return undefined;
    const message = `node ${pid} is not in step with a leader`;
    return { code: 'OMNIKV_NOT_LEADER', message, leader: 0 };
  }
}
