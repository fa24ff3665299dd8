/**
 * The eviction of one node: it follows the policies and the use of keys, and makes space for native
 * writes. Redis commands make their own space while they execute.
 *
 * The log decides whether a native write fits the quota (O14), so its victims must precede it. A
 * write that might not fit therefore waits for a round, which sees the whole log (G9). That round
 * ends with an entry of evictions, and the writes that it has cleared follow in the same turn (G38).
 */

import { bytesOfText, type ByteString } from '../../../base/codec/byte-string.js';
import { maxGrowthOf, NativeGrowth } from '../../../logic/redis-commands/eviction/native-growth.js';
import { Recency } from '../../../logic/redis-commands/eviction/recency.js';
import {
  RoundEvictor,
  type Headroom,
} from '../../../logic/redis-commands/eviction/round-evictor.js';
import type { Draft, DraftMark } from '../../../logic/redis-commands/execution/draft.js';
import type { BatchExecutor } from '../../../logic/redis-commands/execution/batch-executor.js';
import type { SpaceUse } from '../../../logic/kv/model/eviction.js';
import { REDIS_DATABASES } from '../../../logic/kv/model/format-constants.js';
import type { Operation } from '../../../logic/kv/operations/index.js';
import type { Effect } from '../../../logic/kv/redis/model/effect.js';
import type { Policies } from '../../../logic/kv/redis/eviction.js';
import { REDIS_ROUND_BYTES, SMALL_OVERWRITE_BYTES } from '../../../base/limits.js';
import { ballotsEqual, type Ballot } from '../../../logic/omnipaxos/model/ballot.js';
import type { DiskRoom } from '../../../io/storage/directory/disk-reserve.js';
import type { ClientRequest } from '../../../logic/wire/client-messages.js';
import type { Consensus } from '../ports/consensus.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { MemoryGuard } from '../requests/memory-guard.js';
import type { Proposal } from '../requests/request.js';
import type { Settings } from './settings.js';

export interface EvictionOptions {
  readonly settings: () => Settings;
  readonly pid: number;
  readonly consensus: Pick<Consensus, 'getAcceptedIdx' | 'getCurrentLeader'>;
  readonly stateMachine: StateMachine;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly diskRoom: () => DiskRoom;
  /** The native writes that are not proposed yet, in order. */
  readonly waitingWrites: () => readonly Proposal[];
  readonly seed: number;
}

interface Round {
  readonly executor: BatchExecutor;
  readonly draft: Draft;
  /** Where the leader's own effects begin. */
  readonly mark: DraftMark;
}

/** A waiting write delays all later ones, even renewals of locks, so its wait for a smaller store ends. */
const MAX_SHRINK_WAIT_MS = 1_000;

export class Eviction {
  readonly #options: EvictionOptions;
  /** The policies from which the next two fields derive. */
  #adopted: Policies | undefined;
  /** One bit for each database with an LRU policy. */
  #lruMask = 0;
  #recency: Recency | undefined;
  /** The evictor of the current round. */
  #evictor: RoundEvictor | undefined;
  /** The writes that the last round has cleared, and whether each has its space. */
  readonly #cleared = new Map<Proposal, boolean>();
  /** A bound for the growth by the entries of `#ballot` that are not applied yet. */
  #unappliedBytes = Infinity;
  /** How far the applied state could grow when the turn began. */
  #freeBytes = 0;
  #ballot: Ballot | undefined;
  /** The applied index at which an excess over the quota yielded no victim. */
  #stuckAtIdx = -1;
  /** Whether a large write or an exchange has ended the last round before its evictions. */
  #wasCutShort = false;

  constructor(options: EvictionOptions) {
    this.#options = options;
  }

  /** Whether this node leads and needs a round, for native writes or for an excess over the quota. */
  get wantsRound(): boolean {
    if (this.#policies.size === 0) return false;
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

  /** Called before a turn appends anything. */
  beginTurn(): void {
    if (this.#policies.size === 0) return;
    const { consensus, stateMachine } = this.#options;
    const ballot = consensus.getCurrentLeader()?.ballot;
    if (!ballot || !this.#ballot || !ballotsEqual(ballot, this.#ballot)) this.cancelRound();
    this.#ballot = ballot;
    // Under a steady load the bound only grows, until it causes a round that resets it.
    if (stateMachine.appliedIdx === consensus.getAcceptedIdx()) {
      this.#cleared.clear();
      this.#unappliedBytes = 0;
    }
    const { sizeBytes, memoryBytes, heapBytes } = this.#headroom();
    this.#freeBytes = Math.min(sizeBytes, memoryBytes, heapBytes);
  }

  get #policies(): Policies {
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
    if (this.#policies.size === 0 || db >= REDIS_DATABASES) return;
    if ((this.#lruMask & (1 << db)) !== 0) this.#recency!.noteUse(key);
  };

  noteRead(body: ClientRequest['body']): void {
    if (this.#policies.size === 0) return;
    if (body.kind === 'get') this.noteUse(0, bytesOfText(body.key));
    else if (body.kind === 'getMany')
      for (const key of body.keys) this.noteUse(0, bytesOfText(key));
  }

  /** Called on every node, so that a new leader knows which keys were written recently. */
  onEffect(effect: Effect): void {
    if ('key' in effect && effect.kind !== 'drop') this.noteUse(effect.db, effect.key);
  }

  /**
   * Says whether a native write may be proposed. `funded` means that victims in the log have freed
   * its space, although the applied state does not show that yet.
   */
  admit(proposal: Proposal, operation: Operation): 'admitted' | 'funded' | 'wait' {
    if (this.#policies.size === 0) return 'admitted';
    const hasSpace = this.#cleared.get(proposal);
    if (hasSpace !== undefined) return hasSpace ? 'funded' : 'admitted';
    const growthBytes = maxGrowthOf(operation);
    if (growthBytes > 0 && this.#unappliedBytes + growthBytes > this.#freeBytes) return 'wait';
    this.#unappliedBytes += growthBytes;
    return 'admitted';
  }

  /** Returns the evictor for the commands of a new round, if a database has a policy. */
  beginRound(evictedEarlier: SpaceUse | undefined): RoundEvictor | undefined {
    if (this.#policies.size === 0) return (this.#evictor = undefined);
    this.cancelRound();
    const headroom = this.#headroom();
    this.#evictor = new RoundEvictor(this.#policies, this.#recency, headroom, evictedEarlier);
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
    // The bound must still hold when the space that the earlier round frees has become visible (G57).
    const growthBytes = draft.overlay.growthBytes - Math.min(0, draft.earlierGrowthBytes);
    this.#unappliedBytes = Math.max(0, growthBytes) + evictor.reservedBytes;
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
    const isStrained = this.#options.memoryGuard?.isStrained === true;
    for (const proposal of this.#options.waitingWrites()) {
      const operation = operationOf(proposal);
      if (operation === undefined || maxGrowthOf(operation) === 0) continue;
      // The memory guard will reject this write, so no key may be evicted for it (G37).
      if (isStrained && proposal.sizeBytes >= SMALL_OVERWRITE_BYTES) {
        this.#cleared.set(proposal, false);
        continue;
      }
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
      this.#cleared.set(proposal, hasSpace);
    }
  }

  #canShrink(): boolean {
    const { store, appliedIdx } = this.#options.stateMachine;
    const excessBytes = store.usedBytes - (store.quotaBytes ?? Infinity);
    if (excessBytes <= 0 || appliedIdx === this.#stuckAtIdx) return false;
    return excessBytes <= store.evictable.sizeBytes;
  }

  #headroom(): Headroom {
    const { stateMachine, memoryGuard } = this.#options;
    const { quotaBytes = Infinity, usedBytes } = stateMachine.store;
    const { memoryBytes = Infinity, heapBytes = Infinity } = memoryGuard?.headroom ?? {};
    return { sizeBytes: quotaBytes - usedBytes, memoryBytes, heapBytes };
  }

  #lruKeyCount(): number {
    const { store } = this.#options.stateMachine;
    return store.redis.keyCount + ((this.#lruMask & 1) === 0 ? 0 : store.keyCount);
  }
}

function operationOf({ command }: Proposal): Operation | undefined {
  return command.kind === 'register' ? undefined : command.operation;
}
