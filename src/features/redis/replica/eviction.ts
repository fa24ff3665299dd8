/**
 * The eviction of one node: it follows the policies and the use of keys, and makes space for native
 * writes. Redis commands make their own space while they execute.
 *
 * The log decides whether a native write fits the quota (O14), so its victims must precede it. A
 * write that might not fit therefore waits for a round, which sees the whole log (G9). That round
 * ends with an entry of evictions, and the writes that it has cleared follow in the same turn (G38).
 */

import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { maxGrowthOf, NativeGrowth } from '../engine/eviction/native-growth.ts';
import { Recency } from '../engine/eviction/recency.ts';
import { RoundEvictor, type Headroom } from '../engine/eviction/round-evictor.ts';
import type { Draft, DraftMark } from '../engine/execution/draft.ts';
import type { BatchExecutor } from '../engine/execution/batch-executor.ts';
import type { SpaceUse } from '../../../core/store/kv/model/eviction.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Operation } from '../../../core/store/kv/operations/index.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import type { Policies } from '../../../core/store/kv/redis/eviction.ts';
import {
  MAX_REDIS_UNIT_BYTES,
  REDIS_ROUND_BYTES,
  SMALL_OVERWRITE_BYTES,
} from '../../../core/base/limits.ts';
import { ballotsEqual, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type { DiskRoom } from '../../../core/log/storage/directory/disk-reserve.ts';
import type { ClientRequest } from '../../../core/store/wire/client-messages.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import {
  AWAITS_SNAPSHOT,
  type MemoryGuard,
} from '../../../core/node/replica/requests/memory-guard.ts';
import type { Proposal, Refusal } from '../../../core/node/replica/requests/request.ts';
import type { StoredSettings } from './settings.ts';

export interface EvictionOptions {
  readonly settings: () => StoredSettings;
  readonly pid: number;
  readonly consensus: Pick<Consensus, 'getAcceptedIdx' | 'getCurrentLeader'>;
  readonly stateMachine: StateMachine;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly diskRoom: () => DiskRoom;
  /** The native writes that are not proposed yet, in order. */
  readonly waitingWrites: () => readonly Proposal[];
  readonly clock: Clock;
  readonly seed: number;
}

interface Round {
  readonly executor: BatchExecutor;
  readonly draft: Draft;
  /** Where the leader's own effects begin. */
  readonly mark: DraftMark;
}

/**
 * `funded` means that victims in the log have freed the space of a native write, although the applied
 * state does not show that yet. An `admitted` write is left to the quota and the memory guard.
 */
type Clearance = 'admitted' | 'funded' | Refusal;

/**
 * How long a native write waits for a cache above its limit to shrink. The write delays all later ones,
 * even renewals of locks, so it is then rejected, and its client retries it.
 */
const MAX_SHRINK_WAIT_MS = 1_000;
/**
 * The effects of a command, which include its evictions, can be larger than its batch. The second
 * margin is for a cache that cannot free enough for the first.
 */
const COMMAND_MARGINS = [5 / 4, 65 / 64] as const;
/** Memory is kept free for this long after a large command last lacked it. */
const WANTED_MS = 2_000;

/** Clients and gateways repeat a request that gets this code, so the write waits in its sender (G73). */
const AWAITS_EVICTION: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'the leader is still evicting keys to make space for this write',
  leader: 0,
};

export class Eviction {
  readonly #options: EvictionOptions;
  /** The policies from which the next two fields derive. */
  #adopted: Policies | undefined;
  /** One bit for each database with an LRU policy. */
  #lruMask = 0;
  #recency: Recency | undefined;
  /** The evictor of the current round. */
  #evictor: RoundEvictor | undefined;
  /** The writes that the last round has cleared. */
  readonly #cleared = new Map<Proposal, Clearance>();
  /** A bound for the growth by the entries of `#ballot` that are not applied yet. */
  #unappliedBytes = Infinity;
  /**
   * How far the state could grow when `#unappliedBytes` was last computed, or less. That bound is a net
   * growth, so the space that one of those entries frees may already belong to a later one (G57).
   */
  #freeBytes = 0;
  /** `MemoryGuard.isStrained` when the turn began. */
  #isStrained = false;
  #ballot: Ballot | undefined;
  /** The applied index at which an excess over the quota yielded no victim. */
  #stuckAtIdx = -1;
  /** Whether a large write or an exchange has ended the last round before its evictions. */
  #wasCutShort = false;
  /** The largest command that has recently lacked the memory for its copies. */
  #wanted: { readonly commandBytes: number; readonly untilMs: number } | undefined;

  constructor(options: EvictionOptions) {
    this.#options = options;
  }

  /** Whether this node leads and needs a round, for native writes or to shrink the store. */
  get wantsRound(): boolean {
    if (this.#policies().size === 0) return false;
    const { pid, consensus, stateMachine, diskRoom, waitingWrites } = this.#options;
    if (consensus.getCurrentLeader()?.pid !== pid || !stateMachine.isReadable) return false;
    if (diskRoom() !== 'enough') return false;
    if (this.#canShrink()) return true;
    const writes = waitingWrites().map(operationOf);
    const growthBytes = writes.reduce((sum, each) => sum + (each ? maxGrowthOf(each) : 0), 0);
    return growthBytes > 0 && this.#unappliedBytes + growthBytes > this.#freeBytes;
  }

  /** Whether the next round must only evict, so that no command can cut it short again (G38). */
  get isOverdue(): boolean {
    return this.#wasCutShort && this.wantsRound;
  }

  /**
   * Begins to evict if a batch of this size lacks the memory for its copies. Returns a rejection if the
   * batch will fit later, and undefined if it fits now or waiting is futile.
   */
  prepareFor(batchBytes: number): Refusal | undefined {
    const { memoryGuard, clock } = this.#options;
    const ampleBytes = COMMAND_MARGINS[0] * batchBytes;
    if (ampleBytes <= MAX_REDIS_UNIT_BYTES || this.#policies().size === 0) return undefined;
    if (memoryGuard?.isSqueezed === true)
      return ampleBytes > memoryGuard.headroom.commandBytes ? AWAITS_SNAPSHOT : undefined;
    const sizes = COMMAND_MARGINS.map((margin) => margin * batchBytes);
    const commandBytes = sizes.find((each) => this.#freeBytesBeside(each) < Infinity);
    if (commandBytes === undefined || this.#freeBytesBeside(commandBytes) >= 0) return undefined;
    if (commandBytes >= this.#wantedBytes())
      this.#wanted = { commandBytes, untilMs: clock.nowMs() + WANTED_MS };
    return this.#canShrink() ? AWAITS_EVICTION : undefined;
  }

  /** Called before a turn appends anything. */
  beginTurn(): void {
    if (this.#policies().size === 0) return;
    const { consensus, stateMachine } = this.#options;
    const ballot = consensus.getCurrentLeader()?.ballot;
    if (!ballot || !this.#ballot || !ballotsEqual(ballot, this.#ballot)) this.cancelRound();
    this.#ballot = ballot;
    // Under a steady load the bound only grows, until it causes a round that resets it.
    const freeBytes = leastOf(this.#headroom());
    if (stateMachine.appliedIdx === consensus.getAcceptedIdx()) {
      this.#cleared.clear();
      this.#unappliedBytes = 0;
      this.#freeBytes = freeBytes;
    } else this.#freeBytes = Math.min(this.#freeBytes, freeBytes);
    this.#isStrained = this.#options.memoryGuard?.isStrained === true;
  }

  #policies(): Policies {
    const { policies } = this.#options.settings();
    if (policies !== this.#adopted) this.#adopt(policies);
    return policies;
  }

  #adopt(policies: Policies): void {
    this.#adopted = policies;
    this.cancelRound();
    this.#lruMask = 0;
    for (const [db, policy] of policies) if (policy.endsWith('lru')) this.#lruMask |= 1 << db;
    if (this.#lruMask === 0) this.#recency = undefined;
    else this.#recency ??= new Recency(this.#options.seed, () => this.#lruKeyCount());
  }

  readonly noteUse = (db: number, key: ByteString): void => {
    if (this.#policies().size === 0 || db >= REDIS_DATABASES) return;
    if ((this.#lruMask & (1 << db)) !== 0) this.#recency!.noteUse(key);
  };

  noteRead(body: ClientRequest['body']): void {
    if (this.#policies().size === 0) return;
    if (body.kind === 'get') this.noteUse(0, bytesOfText(body.key));
    else if (body.kind === 'getMany')
      for (const key of body.keys) this.noteUse(0, bytesOfText(key));
  }

  /** Called on every node, so that a new leader knows which keys were written recently. */
  onEffect(effect: Effect): void {
    if ('key' in effect && effect.kind !== 'drop') this.noteUse(effect.db, effect.key);
  }

  /** Says whether a native write may be proposed. */
  admit(proposal: Proposal, operation: Operation): Clearance | 'wait' {
    if (this.#policies().size === 0) return 'admitted';
    const clearance = this.#cleared.get(proposal);
    if (clearance !== undefined) return clearance;
    const growthBytes = maxGrowthOf(operation);
    if (growthBytes > 0 && this.#awaitsSnapshot(proposal)) return AWAITS_SNAPSHOT;
    if (growthBytes > 0 && this.#unappliedBytes + growthBytes > this.#freeBytes) return 'wait';
    this.#unappliedBytes += growthBytes;
    return 'admitted';
  }

  /** Returns the evictor for the commands of a new round, if a database has a policy. */
  beginRound(evictedEarlier: SpaceUse | undefined): RoundEvictor | undefined {
    if (this.#policies().size === 0) return (this.#evictor = undefined);
    this.cancelRound();
    const headroom = this.#headroom();
    this.#freeBytes = leastOf(headroom);
    this.#evictor = new RoundEvictor(this.#policies(), this.#recency, headroom, evictedEarlier);
    return this.#evictor;
  }

  /**
   * Ends the round with the evictions that no command has caused, and clears the native writes that
   * may follow it. Returns the effects, which are valid until the draft changes.
   */
  endRound(
    executor: BatchExecutor,
    draft: Draft,
    nowMs: number,
    isLarge: boolean,
  ): Uint8Array | undefined {
    const evictor = this.#evictor;
    this.#wasCutShort = isLarge || draft.overlay.hasExchange;
    if (evictor === undefined || this.#wasCutShort) return undefined;
    const mark = draft.mark();
    if (this.#options.diskRoom() === 'enough') {
      if (evictor.excessOf(draft.overlay) === 'evictable') {
        executor.runOwn((context) => evictor.shrink(context), mark);
        const isStuck = draft.effects.length === mark.effectCount;
        if (isStuck) this.#stuckAtIdx = this.#options.stateMachine.appliedIdx;
      }
      this.#clearWrites(evictor, { executor, draft, mark }, nowMs);
    }
    const takenBytes = evictor.reservedBytes + draft.overlay.stagedBytes;
    this.#unappliedBytes = Math.max(0, draft.overlay.growthBytes) + takenBytes;
    return draft.effects.length > mark.effectCount ? draft.encodedSince(mark) : undefined;
  }

  /** The round's entries were not appended, so no write has its space. */
  cancelRound(): void {
    this.#cleared.clear();
    this.#unappliedBytes = Infinity;
  }

  #clearWrites(evictor: RoundEvictor, { executor, draft, mark }: Round, nowMs: number): void {
    const excess = evictor.excessOf(draft.overlay);
    let growth = new NativeGrowth();
    let hasFunded = false;
    for (const proposal of this.#options.waitingWrites()) {
      const operation = operationOf(proposal);
      if (operation === undefined || maxGrowthOf(operation) === 0) continue;
      // This write is not proposed now, so no key may be evicted for it (G37).
      if (this.#awaitsSnapshot(proposal)) continue;
      if (hasFunded && (evictor.isSpent || evictor.reservedBytes >= REDIS_ROUND_BYTES)) return;
      const growthBytes = growth.measure(operation, draft.overlay);
      const { keys } = growth;
      const hasSpace =
        growthBytes === 0 ||
        (excess === 'none' &&
          executor.runOwn((context) => evictor.reserve(context, growthBytes, keys), mark) === true);
      if (!hasSpace) {
        // The next round can evict the keys of the earlier writes too, or finds a smaller store.
        const isYoung = nowMs - proposal.arrivedAtMs < MAX_SHRINK_WAIT_MS;
        if (hasFunded || (excess === 'evictable' && isYoung)) return;
        growth = new NativeGrowth();
      }
      hasFunded ||= hasSpace;
      this.#cleared.set(proposal, hasSpace ? 'funded' : this.#clearanceWithoutSpace(excess));
    }
  }

  /** While a snapshot strains the process, an eviction frees no memory. */
  #awaitsSnapshot({ sizeBytes }: Proposal): boolean {
    return this.#isStrained && sizeBytes >= SMALL_OVERWRITE_BYTES;
  }

  #clearanceWithoutSpace(excess: ReturnType<RoundEvictor['excessOf']>): Clearance {
    if (excess === 'evictable') return AWAITS_EVICTION;
    return this.#options.memoryGuard?.isSqueezed === true ? AWAITS_SNAPSHOT : 'admitted';
  }

  #canShrink(): boolean {
    const { store, appliedIdx } = this.#options.stateMachine;
    const excessBytes = -this.#freeSizeBytes();
    if (excessBytes <= 0 || appliedIdx === this.#stuckAtIdx) return false;
    return excessBytes <= store.evictable.sizeBytes;
  }

  #headroom(): Headroom {
    const { memoryGuard } = this.#options;
    const { memoryBytes = Infinity, heapBytes = Infinity } = memoryGuard?.headroom ?? {};
    return { sizeBytes: this.#freeSizeBytes(), memoryBytes, heapBytes };
  }

  /** A large command acts as a lower quota, so that the store shrinks and other writes do not refill it. */
  #freeSizeBytes(): number {
    const { quotaBytes = Infinity, usedBytes } = this.#options.stateMachine.store;
    return Math.min(quotaBytes - usedBytes, this.#freeBytesBeside(this.#wantedBytes()));
  }

  #wantedBytes(): number {
    if (this.#wanted !== undefined && this.#wanted.untilMs < this.#options.clock.nowMs())
      this.#wanted = undefined;
    return this.#wanted?.commandBytes ?? 0;
  }

  /** How far the state may grow beside a command, or Infinity if evicting for it is futile (G37). */
  #freeBytesBeside(commandBytes: number): number {
    const { stateMachine, memoryGuard, diskRoom } = this.#options;
    if (commandBytes === 0 || memoryGuard === undefined) return Infinity;
    if (memoryGuard.isSqueezed || diskRoom() !== 'enough') return Infinity;
    const freeBytes = Math.floor(memoryGuard.freeBytesBeside(commandBytes));
    const attainableBytes = freeBytes + stateMachine.store.evictable.sizeBytes;
    return attainableBytes >= commandBytes ? freeBytes : Infinity;
  }

  #lruKeyCount(): number {
    const { store } = this.#options.stateMachine;
    return store.redis.keyCount + ((this.#lruMask & 1) === 0 ? 0 : store.keyCount);
  }
}

function operationOf({ command }: Proposal): Operation | undefined {
  return command.kind === 'register' ? undefined : command.operation;
}

function leastOf({ sizeBytes, memoryBytes, heapBytes }: Headroom): number {
  return Math.min(sizeBytes, memoryBytes, heapBytes);
}
