/**
 * Lets a round of Redis commands run while the previous round is still being replicated. Otherwise a
 * batch that arrives in that time would wait for two round trips between the nodes.
 *
 * The new round runs on the applied state with the previous round's effects on top. That equals the
 * state at the end of the log only if nothing else in between can change it (G9). So the unapplied log
 * may hold only that round, stamps, and clock entries that remove no key.
 */

import { setsFieldTtl } from '../../../core/store/kv/redis/model/values.ts';
import type { Draft, EarlierEffects } from '../engine/execution/draft.ts';
import type { FreeSpace } from '../engine/execution/space-check.ts';
import type { SpaceUse } from '../../../core/store/kv/model/eviction.ts';
import { SETTINGS_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { REDIS_ROUND_BYTES } from '../../../core/base/limits.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import type { LogClock } from '../../../core/node/replica/time/log-clock.ts';

/** What a round must know of the entries between the applied state and its own. */
export interface EarlierRound extends Effects {
  /** The index up to which the log has been examined. The new round's effects count only there (G7). */
  readonly nextIdx: number;
}

interface Effects extends EarlierEffects {
  readonly sessions: ReadonlySet<number>;
  /** The size of the replies that the sessions will store. */
  readonly replyBytes: number;
  readonly evicted?: SpaceUse | undefined;
}

export interface AppendedRound extends Pick<Effects, 'sessions' | 'replyBytes'> {
  /** The indices of the round's entries. */
  readonly firstIdx: number;
  readonly endIdx: number;
  readonly draft: Draft;
  readonly freeSpace: FreeSpace;
}

export interface OverlapOptions {
  readonly consensus: Pick<Consensus, 'getAcceptedIdx' | 'readEntries'>;
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'nowMs'>;
  /** Rounds overlap only while eviction could free this much. Default: `MIN_FREE_BYTES`. */
  readonly overlapMarginBytes?: number | undefined;
}

/** The next round repeats the effects, which must take less time than waiting for them would. */
const MAX_EFFECTS = 4_096;
/** Near a limit that eviction cannot keep, the reserve needs to see what each round has applied. */
const MIN_FREE_BYTES = 2 * REDIS_ROUND_BYTES;
const MAX_OTHER_ENTRIES = 8;
/** No clock entry or stamp is larger. */
const MAX_TIME_ENTRY_BYTES = 32;

const NOTHING: Effects = { effects: [], sessions: new Set(), replyBytes: 0 };

interface LastRound extends Effects, Pick<AppendedRound, 'firstIdx' | 'endIdx'> {
  readonly minTtlMs: number;
}

export class Overlap {
  readonly #options: OverlapOptions;
  #last: LastRound | undefined;

  constructor(options: OverlapOptions) {
    this.#options = options;
  }

  /** The caller must call `clear` when its ballot ends, because the entries may then be replaced. */
  onAppended({ firstIdx, endIdx, sessions, replyBytes, draft, freeSpace }: AppendedRound): void {
    const effects = draft.ownEffects;
    const { evictor } = freeSpace;
    const { overlapMarginBytes = MIN_FREE_BYTES } = this.#options;
    const freeBytes = evictor?.attainableBytes(draft.overlay) ?? freeSpace.sizeBytes;
    const isNearLimit =
      evictor?.isSpent === true ||
      draft.overlay.growthBytes + overlapMarginBytes > freeBytes ||
      freeSpace.isOnlyForDeletes;
    this.clear();
    if (isNearLimit || effects.length > MAX_EFFECTS || draft.sizeBytes > REDIS_ROUND_BYTES) return;
    if (draft.overlay.hasExchange) return;
    let minTtlMs = Infinity;
    for (const effect of effects) {
      // A stored setting, such as an eviction policy, takes effect when it is applied.
      if ('db' in effect && effect.db === SETTINGS_DATABASE) return;
      // The overlay does not start the TTLs of fields.
      if (setsFieldTtl(effect)) return;
      if (effect.kind === 'expire') minTtlMs = Math.min(minTtlMs, effect.ttlMs ?? Infinity);
    }
    const evicted = evictor?.evicted;
    this.#last = { firstIdx, endIdx, effects, sessions, replyBytes, evicted, minTtlMs };
  }

  clear(): void {
    this.#last = undefined;
  }

  /** Returns undefined if the next round must wait until more of the log is applied. */
  find(): EarlierRound | undefined {
    const { consensus, stateMachine, logClock } = this.#options;
    const { appliedIdx } = stateMachine;
    const nextIdx = consensus.getAcceptedIdx();
    const last = this.#last;
    if (last === undefined || !stateMachine.isReadable || stateMachine.hasUnstartedTtls)
      return undefined;
    const isUnapplied = appliedIdx <= last.firstIdx;
    if (!isUnapplied && appliedIdx < last.endIdx) return undefined;
    const before = isUnapplied ? this.#clockTimesIn(appliedIdx, last.firstIdx) : [];
    const after = before && this.#clockTimesIn(Math.max(appliedIdx, last.endIdx), nextIdx);
    if (before === undefined || after === undefined) return undefined;
    const latestMs = Math.max(logClock.nowMs(), ...before, ...after);
    if (stateMachine.nextDeadlineMs < latestMs) return undefined;
    if (!isUnapplied) return { ...NOTHING, nextIdx };
    if (after[0] === undefined) return { ...last, nextIdx };
    const ttlsStartMs = Math.max(stateMachine.nowMs, ...before, after[0]);
    return ttlsStartMs + last.minTtlMs < latestMs ? undefined : { ...last, nextIdx, ttlsStartMs };
  }

  /** The times of the clock entries in a range, or undefined if it has any other entry but stamps. */
  #clockTimesIn(fromIdx: number, toIdx: number): number[] | undefined {
    if (toIdx - fromIdx > MAX_OTHER_ENTRIES) return undefined;
    const entries = fromIdx === toIdx ? [] : this.#options.consensus.readEntries(fromIdx, toIdx);
    if (entries === undefined) return undefined;
    const times: number[] = [];
    for (const { entry } of entries) {
      if (entry.length > MAX_TIME_ENTRY_BYTES) return undefined;
      const decoded = decodeCommand(entry);
      if (!decoded.ok) return undefined;
      if (decoded.value.kind === 'clock') times.push(decoded.value.logMs);
      else if (decoded.value.kind !== 'stamp') return undefined;
    }
    return times;
  }
}
