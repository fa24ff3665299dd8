/**
 * Decides which units may use the reserve of a full store, so that workers can work off a backlog.
 *
 * A worker takes a job with one write and records it with another, often on another connection and
 * nearly always with some growth. An element is therefore handed out only if the reserve has space
 * for its record, and that space is then held for it. A new job never gets any (G25).
 *
 * The state never exceeds its limit by more than the reserve and the credit of one take. The latter
 * lets an element be taken that is larger than the reserve (G26).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import { RESERVE_CREDIT_BYTES } from '../../../../core/base/limits.ts';
import type { Meter } from '../model/command.ts';
import { DiscardError } from '../model/errors.ts';
import {
  footprintOf,
  isHousekeeping,
  stringsOf,
  type Footprint,
  type KeyFacts,
} from './footprint.ts';
import { jobIdsOf } from './job-ids.ts';
import { creditOf, handsOut, takeOf, type Take } from './takes.ts';
import type { NamedWrite } from './older-credits.ts';

/** What the writes without a proven claim have added to the reserve. It outlives a round. */
export interface Spent {
  unnamedBytes: number;
  housekeepingBytes: number;
}

export interface WorkerReserveOptions {
  readonly sizeBytes: number;
  /** How much the state may grow until the reserve is used up. */
  readonly freeBytes: number;
  /** How much the log may grow until the disk accepts no entry. */
  readonly logBytes: () => number;
  /** The size of the largest command that the disk has space for. */
  readonly maxRecordBytes: () => number;
  /** The reply to a pop whose record the log has no space for. */
  readonly diskError: ByteString;
  readonly hasQueues: () => boolean;
  readonly takes: () => Take[];
  /** See `Takes.spendOlder`. */
  readonly spendOlder: (write: NamedWrite) => boolean;
  readonly spent: Spent;
}

/** A unit that has been executed near or beyond a limit, or that has a large reply. */
export interface Claim {
  readonly effects: readonly Effect[];
  readonly replies: readonly ByteString[];
  readonly replyBytes: number;
  readonly keys: KeyFacts;
  readonly meter: Meter;
  readonly growthBytes: number;
  /** The growth of the whole round, including this unit. */
  readonly roundGrowthBytes: number;
  /** Whether the unit is within the limits without the reserve. */
  readonly fits: boolean;
  /** False if the record of whatever the unit hands out would fit too. */
  readonly isNearLimit: boolean;
}

// The following are shares of the reserve.
/** Any client can use the credit of an unnamed write, so the rest stays free for the workers. */
const UNNAMED_SHARE = 1 / 2;
const HOUSEKEEPING_SHARE = 1 / 32;
/** Pops leave this much for the part of their credits that is not held. */
const POP_MARGIN_SHARE = 1 / 8;
/** Units that take and record in one step leave this much for the jobs that are running. */
const MOVE_MARGIN_SHARE = 1 / 4;

/** A unit is compared with every open take, so only this many of its ids count. */
const MAX_MATCHED_IDS = 16;
/** The work of that comparison, which keeps a round of rejected commands short (R8). */
const WORK_PER_TAKE = 4;

/** One instance serves one round. */
export class WorkerReserve {
  readonly #options: WorkerReserveOptions;
  #openTakes: Take[] | undefined;

  constructor(options: WorkerReserveOptions) {
    this.#options = options;
  }

  /** The takes of applied entries, and those of this round. */
  get #takes(): Take[] {
    return (this.#openTakes ??= this.#options.takes());
  }

  /** Throws a `DiscardError` if the disk is too full for the record of a popped element. */
  admits(claim: Claim): boolean {
    const footprint = footprintOf(claim.effects, claim.keys);
    const { takenCount } = footprint;
    const isTake = takenCount > 0 && claim.replies.some(handsOut);
    if (isTake && !footprint.keepsElement) this.#checkLog(claim);
    if (!claim.isNearLimit) return true;
    claim.meter.charge(WORK_PER_TAKE * this.#takes.length);
    if (!isTake) {
      if (claim.fits) this.#releaseHold(claim);
      return claim.fits || this.#spend(claim, footprint, creditOf(0, takenCount));
    }
    const take = takeOf(claim.replies, claim.replyBytes, takenCount);
    if (!this.#mayHandOut(claim, footprint, take)) return false;
    if (!claim.fits && !this.#spend(claim, footprint, take.creditBytes)) return false;
    this.#takes.push(take);
    return true;
  }

  /** The log gets the element once in the stored reply, and the record may have twice its size. */
  #checkLog({ replyBytes, isNearLimit }: Claim): void {
    const neededBytes = 3 * replyBytes + (isNearLimit ? this.#heldBytes() : 0);
    const { logBytes, maxRecordBytes, diskError } = this.#options;
    if (neededBytes <= logBytes() && 2 * replyBytes <= maxRecordBytes()) return;
    throw new DiscardError(diskError);
  }

  #mayHandOut(claim: Claim, { keepsElement }: Footprint, take: Take): boolean {
    const { sizeBytes } = this.#options;
    const freeBytes = this.#options.freeBytes - claim.roundGrowthBytes;
    // The store still has the element, so a rejected later write cannot lose the job.
    if (keepsElement) {
      const allowedBytes = freeBytes + take.creditBytes;
      return claim.growthBytes < 0 || allowedBytes >= MOVE_MARGIN_SHARE * sizeBytes;
    }
    const heldBytes = this.#heldBytes();
    const unnamedBytes = this.#unnamedShareBytes() + this.#freedBytes(freeBytes);
    const usableBytes = take.ids.size > 0 ? freeBytes : Math.min(freeBytes, unnamedBytes);
    const extraBytes = Math.max(take.creditBytes, this.#largestCredit());
    return usableBytes + extraBytes - heldBytes - take.creditBytes >= POP_MARGIN_SHARE * sizeBytes;
  }

  /** `ownBytes` is the credit for what the unit itself takes or finishes. */
  #spend(claim: Claim, footprint: Footprint, ownBytes: number): boolean {
    const extraBytes = Math.max(ownBytes, this.#largestCredit());
    const freeBytes = this.#options.freeBytes - claim.roundGrowthBytes;
    if (claim.growthBytes > 0 && freeBytes + extraBytes < 0) return false;
    const neededBytes = Math.max(0, claim.growthBytes - ownBytes);
    const finishes = footprint.takenCount > 0 && !footprint.lengthensQueue;
    if (finishes && neededBytes === 0) return true;
    // Dramatiq adds its worker's id to every command, which is not an id of the job.
    const ids = jobIdsOf(stringsOf(claim.effects, footprint.lengthensQueue));
    if (this.#spendNamed(ids, neededBytes, footprint)) return true;
    if (footprint.lengthensQueue) return false;
    if (this.#spendOnHousekeeping(claim, freeBytes)) return true;
    // An unknown id in a sorted set is a newly scheduled job.
    if (footprint.isOnlyScored && ids.size > 0) return false;
    const chargedBytes = Math.max(0, neededBytes - this.#freedBytes(freeBytes + claim.growthBytes));
    if (chargedBytes > this.#unnamedShareBytes() + extraBytes) return false;
    // A job's result may be far larger than the job.
    if (!finishes && !this.#spendUnnamed(neededBytes)) return false;
    this.#options.spent.unnamedBytes += chargedBytes;
    return true;
  }

  /**
   * A job that was taken may also return to a queue, as a due or failed job of Sidekiq or Dramatiq
   * does. A new job may share an id with it, such as that of its sender, but not most of them.
   */
  #spendNamed(ids: ReadonlySet<string>, sizeBytes: number, { lengthensQueue }: Footprint): boolean {
    const minCount = lengthensQueue ? ids.size / 2 : 1;
    const take = this.#namedTake(
      ids,
      minCount,
      (each) => each.namedBytes >= sizeBytes && (!lengthensQueue || each.requeueCount > 0),
    );
    if (take === undefined) {
      return this.#options.spendOlder({
        ids: [...ids],
        minCount,
        sizeBytes,
        isRequeue: lengthensQueue,
      });
    }
    take.namedBytes -= sizeBytes;
    take.heldBytes = Math.max(0, take.heldBytes - 2 * sizeBytes);
    if (lengthensQueue) take.requeueCount -= 1;
    return true;
  }

  /** A record that needs no reserve ends the hold of its take too. */
  #releaseHold({ effects, growthBytes }: Claim): void {
    if (growthBytes <= 0) return;
    const take = this.#namedTake(jobIdsOf(stringsOf(effects)), 1, (each) => each.heldBytes > 0);
    if (take !== undefined) take.heldBytes = Math.max(0, take.heldBytes - 2 * growthBytes);
  }

  /** The usable take that has the most of the ids, and at least `minCount`. */
  #namedTake(
    ids: ReadonlySet<string>,
    minCount: number,
    isUsable: (take: Take) => boolean,
  ): Take | undefined {
    if (ids.size === 0) return undefined;
    const searched = [...ids].slice(0, MAX_MATCHED_IDS);
    let best: Take | undefined;
    let bestCount = 0;
    for (const take of this.#takes) {
      let count = 0;
      for (const id of searched) if (take.ids.has(id)) count += 1;
      if (count < minCount || count < bestCount || !isUsable(take)) continue;
      [best, bestCount] = [take, count];
    }
    return best;
  }

  #spendOnHousekeeping(claim: Claim, freeBytes: number): boolean {
    const { spent, sizeBytes, hasQueues } = this.#options;
    const growthBytes = Math.max(0, claim.growthBytes);
    if (growthBytes > RESERVE_CREDIT_BYTES || !isHousekeeping(claim.effects, claim.keys))
      return false;
    if (!hasQueues() && this.#takes.length === 0) return false;
    if (growthBytes === 0) return true;
    if (freeBytes < 0 || spent.housekeepingBytes > HOUSEKEEPING_SHARE * sizeBytes) return false;
    spent.housekeepingBytes += growthBytes;
    return true;
  }

  #spendUnnamed(sizeBytes: number): boolean {
    const takes = this.#takes;
    const creditBytes = takes.reduce((sum, take) => sum + take.unnamedBytes, 0);
    if (creditBytes === 0 || creditBytes < sizeBytes) return false;
    let [leftBytes, recordedBytes] = [sizeBytes, 2 * sizeBytes];
    for (const take of takes) {
      const spentBytes = Math.min(leftBytes, take.unnamedBytes);
      take.unnamedBytes -= spentBytes;
      leftBytes -= spentBytes;
      // Any write may be the record of an element without ids.
      const releasedBytes = take.ids.size === 0 ? Math.min(recordedBytes, take.heldBytes) : 0;
      take.heldBytes -= releasedBytes;
      recordedBytes -= releasedBytes;
    }
    return true;
  }

  #unnamedShareBytes(): number {
    return UNNAMED_SHARE * this.#options.sizeBytes - this.#options.spent.unnamedBytes;
  }

  /** The space that the workers have freed below the start of the reserve. */
  #freedBytes(freeBytes: number): number {
    return Math.max(0, freeBytes - this.#options.sizeBytes);
  }

  #heldBytes(): number {
    return this.#takes.reduce((sum, take) => sum + take.heldBytes, 0);
  }

  #largestCredit(): number {
    return this.#takes.reduce((largest, take) => Math.max(largest, take.creditBytes), 0);
  }
}
