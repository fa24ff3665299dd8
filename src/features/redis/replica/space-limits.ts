/** Tells each round how far the state may grow under the quota, the memory guard and the disk guard. */

import {
  arrayOfBytes,
  bytesOfText,
  type ByteString,
} from '../../../core/base/codec/byte-string.ts';
import type { Capacity } from '../engine/execution/size-limits.ts';
import type { Evictor, FreeSpace } from '../engine/execution/space-check.ts';
import { takenCountOf } from '../engine/space/footprint.ts';
import { SEARCHED_BYTES } from '../engine/space/job-ids.ts';
import { WorkerReserve, type Spent } from '../engine/space/reserve.ts';
import { Takes, type Taken } from '../engine/space/takes.ts';
import { REPLIES_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import type { CommandReply } from '../../../core/store/kv/operations/command.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import {
  MAX_REDIS_UNIT_BYTES,
  MAX_RESERVE_BYTES,
  MIN_RESERVE_BYTES,
  RESERVE_CREDIT_MS,
} from '../../../core/base/limits.ts';
import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type { DiskRoom } from '../../../core/log/storage/directory/disk-reserve.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import type { MemoryHeadroom } from '../../../core/node/replica/requests/headroom.ts';
import type { MemoryGuard } from '../../../core/node/replica/requests/memory-guard.ts';
import { DISK_FULL } from '../../../core/node/replica/requests/proposer.ts';
import { hashKey } from '../../../core/store/kv/table/key-hash.ts';

export interface SpaceLimitsOptions {
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly capacity: () => Capacity;
  readonly diskRoom: () => DiskRoom;
  /** See `ReplicaOptions.freeLogBytes`. */
  readonly freeLogBytes: (() => number) | undefined;
}

interface Allowance {
  readonly sizeBytes: number;
  readonly freeBytes: number;
}

const QUOTA_USED_UP = "OOM command not allowed when used memory > 'maxmemory'.";
const DISK_ERROR = `MISCONF ${DISK_FULL.message}`;
const NO_MEMORY_FOR_STAGING = 'MISCONF the leader has no memory for both the old and the new keys';
const STAGING_MARGIN_SHARE = 1 / 16;
/** The reserve is this share of the quota or of the memory budget. */
const RESERVE_SHARE = 1 / 8;
const MIN_MEMORY_RESERVE_BYTES = 1_024 * 1_024;
/** Most records of earlier takes are written by the time that the store fills up. */
const SHORT_HOLD_MS = 5_000;

export class SpaceLimits {
  readonly #options: SpaceLimitsOptions;
  readonly #takes = new Takes();
  readonly #spent: Spent = { unnamedBytes: 0, housekeepingBytes: 0 };
  readonly #quota = new Limit();
  readonly #memory = new Limit();
  /** The usage when the disk guard began to reject writes. */
  #usedAtDiskGuard: number | undefined;
  /** Whether the last round of this node had no free space. */
  #wasFull = false;
  /** How many elements the entry that is being applied has taken. */
  #takenCount = 0;
  /** The key from which it has taken them. Of several, a list is the most likely to hold jobs. */
  #takenKey = '';
  /** The pieces of a reply that this entry stores in the hidden database, because it is large. */
  #largeReply: ByteString[] = [];

  constructor(options: SpaceLimitsOptions) {
    this.#options = options;
  }

  onEffect(effect: Effect): void {
    if (effect.kind === 'content' && effect.takenCount > 0) {
      if (this.#takenCount === 0 || effect.type === 'list') this.#takenKey = effect.key;
      this.#takenCount += effect.takenCount;
    }
    if (effect.kind !== 'edit' || effect.db > REPLIES_DATABASE) return;
    const { db, edit } = effect;
    if (this.#takenCount === 0 || edit.kind === 'listRemove') this.#takenKey = effect.key;
    if (db !== REPLIES_DATABASE) this.#takenCount += takenCountOf(edit);
    else if (edit.kind === 'listInsert' && this.#takenCount > 0) this.#largeReply.push(edit.value);
  }

  /** Called on every node after the effects of an entry. */
  onApplied(answer: CommandReply): void {
    // A follower must know the excess too, or each new leader would open another reserve (G26).
    this.#quotaAllowance();
    if (this.#takenCount === 0) return;
    const holdMs = this.#wasFull ? RESERVE_CREDIT_MS : SHORT_HOLD_MS;
    if (answer.kind === 'executed' && answer.reply.kind === 'redisResults') {
      const { replies, sizeBytes } = repliesOf(answer.reply.results, this.#largeReply);
      const atMs = this.#options.clock.nowMs();
      const source = hashKey(this.#takenKey);
      this.#takes.note({ replies, sizeBytes, count: this.#takenCount, source, atMs, holdMs });
    }
    this.#takenCount = 0;
    if (this.#largeReply.length > 0) this.#largeReply = [];
  }

  /** The tightest of the disk, the quota and the memory, for the next round. */
  freeSpace(evictor: Evictor | undefined): FreeSpace {
    const { stateMachine, memoryGuard, diskRoom } = this.#options;
    const { quotaBytes = Infinity, usedBytes } = stateMachine.store;
    const memory = memoryGuard?.headroom;
    const isOnlyForDeletes = diskRoom() !== 'enough';
    let sizeBytes = quotaBytes - usedBytes;
    let error: FreeSpace['error'] = QUOTA_USED_UP;
    let onRejected: (() => void) | undefined;
    const isStrained = memoryGuard?.isStrained === true;
    const memoryBytes = Math.min(memory?.freeBytes ?? Infinity, isStrained ? 0 : Infinity);
    if (memoryGuard !== undefined && memoryBytes < sizeBytes) {
      sizeBytes = memoryBytes;
      error = () => `MISCONF ${bytesOfText(memoryGuard.message)}`;
      onRejected = memoryGuard.noteRejection;
    }
    if (isOnlyForDeletes) [sizeBytes, error] = [Math.min(0, sizeBytes), DISK_ERROR];
    this.#usedAtDiskGuard = isOnlyForDeletes ? (this.#usedAtDiskGuard ?? usedBytes) : undefined;
    this.#wasFull = sizeBytes <= 0;
    // Evicting a key frees no disk space until the next snapshot.
    const mayEvict = evictor !== undefined && !isOnlyForDeletes;
    return {
      sizeBytes,
      isOnlyForDeletes,
      error,
      reserve: this.#reserve(memory),
      staging: isOnlyForDeletes
        ? { sizeBytes, marginBytes: 0, error: DISK_ERROR }
        : this.#stagingSpace(memory),
      exhausted: memory?.exhausted,
      isStrained,
      onRejected: isOnlyForDeletes ? undefined : onRejected,
      awaitsSnapshot: mayEvict && memoryGuard?.isSqueezed === true,
      evictor: mayEvict && !isStrained ? evictor : undefined,
    };
  }

  /** Staging stops short of the guard, so that it makes no client's write fail (G51). */
  #stagingSpace(memory: MemoryHeadroom | undefined): FreeSpace['staging'] {
    if (memory === undefined) return undefined;
    const shareBytes = STAGING_MARGIN_SHARE * memory.budgetBytes;
    const marginBytes = Math.min(shareBytes, MAX_RESERVE_BYTES);
    return { sizeBytes: memory.freeBytes, marginBytes, error: NO_MEMORY_FOR_STAGING };
  }

  #reserve(memory: MemoryHeadroom | undefined): WorkerReserve {
    const { stateMachine, clock, capacity, freeLogBytes = () => Infinity } = this.#options;
    const { store } = stateMachine;
    const diskGrowthBytes = store.usedBytes - (this.#usedAtDiskGuard ?? Infinity);
    const { sizeBytes, freeBytes } = [
      this.#quotaAllowance(),
      this.#memoryAllowance(memory),
      { sizeBytes: MIN_RESERVE_BYTES, freeBytes: MIN_RESERVE_BYTES - diskGrowthBytes },
    ].reduce((a, b) => (b.freeBytes < a.freeBytes ? b : a));
    // Space that the reserve has got back counts as spent by none.
    const spent = this.#spent;
    const usedBytes = Math.max(0, sizeBytes - freeBytes);
    spent.unnamedBytes = Math.min(spent.unnamedBytes, usedBytes);
    spent.housekeepingBytes = Math.min(spent.housekeepingBytes, usedBytes);
    return new WorkerReserve({
      sizeBytes,
      freeBytes,
      spent,
      diskError: DISK_ERROR,
      logBytes: freeLogBytes,
      maxRecordBytes: () => Math.max(MAX_REDIS_UNIT_BYTES, capacity().diskBytes),
      hasQueues: () => store.redis.hasQueues,
      takes: () => this.#takes.open(clock.nowMs()),
      spendOlder: (write) => this.#takes.spendOlder(write, clock.nowMs()),
    });
  }

  #quotaAllowance(): Allowance {
    const { store } = this.#options.stateMachine;
    const { quotaBytes = Infinity } = store;
    // The usage is a sum over all databases, which a store without a quota need not compute.
    const usedBytes = quotaBytes === Infinity ? 0 : store.usedBytes;
    const sizeBytes = Math.min(
      Math.max(RESERVE_SHARE * quotaBytes, MIN_RESERVE_BYTES),
      MAX_RESERVE_BYTES,
    );
    return this.#quota.allowanceOf(quotaBytes, quotaBytes - usedBytes, sizeBytes);
  }

  #memoryAllowance(memory: MemoryHeadroom | undefined): Allowance {
    const { budgetBytes = Infinity, unusedBytes = Infinity } = memory ?? {};
    const sizeBytes = Math.min(
      Math.max(RESERVE_SHARE * budgetBytes, MIN_MEMORY_RESERVE_BYTES),
      MAX_RESERVE_BYTES,
    );
    return this.#memory.allowanceOf(budgetBytes, unusedBytes, sizeBytes);
  }
}

function repliesOf(
  results: Uint8Array,
  pieces: readonly ByteString[],
): Pick<Taken, 'replies' | 'sizeBytes'> {
  const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  if (sizeBytes <= results.length) return { replies: results, sizeBytes: results.length };
  const ends = pieces[0]!.slice(0, SEARCHED_BYTES) + pieces.at(-1)!.slice(-SEARCHED_BYTES);
  return { replies: arrayOfBytes(ends), sizeBytes };
}

/** The reserve begins at its limit, or at the size of the state if the limit was set below that. */
class Limit {
  #limitBytes: number | undefined;
  #excessBytes = 0;

  allowanceOf(limitBytes: number, freeBytes: number, sizeBytes: number): Allowance {
    if (freeBytes >= 0) this.#excessBytes = 0;
    else if (limitBytes !== this.#limitBytes) {
      // After a start, an excess that the reserve can explain is taken to be its use.
      const isExplained = this.#limitBytes === undefined && -freeBytes <= sizeBytes;
      this.#excessBytes = isExplained ? 0 : -freeBytes;
    }
    this.#limitBytes = limitBytes;
    return { sizeBytes, freeBytes: freeBytes + this.#excessBytes + sizeBytes };
  }
}
