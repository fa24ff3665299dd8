/** The effects of one round: their encoding for the log, and the overlay that shows them. */

import { assertRule } from '../../../../core/base/assert.ts';
import { ByteReader } from '../../../../core/base/codec/byte-reader.ts';
import { ByteWriter } from '../../../../core/base/codec/byte-writer.ts';
import { MAX_REDIS_UNIT_BYTES } from '../../../../core/base/limits.ts';
import type { Collection, Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import {
  readEffect,
  sizeOfEffect,
  writeEffect,
} from '../../../../core/store/kv/redis/effect-codec.ts';
import { netEffects } from './net-effects.ts';
import { RedisOverlay, type State } from './redis-overlay.ts';

/** A point to which a draft can return. */
export interface DraftMark {
  readonly effectCount: number;
  readonly loggedCount: number;
  readonly sizeBytes: number;
  readonly growthBytes: number;
  readonly stagedBytes: number;
}

/** The effects of a round that precedes the draft in the log, and is not applied yet. */
export interface EarlierEffects {
  readonly effects: readonly Effect[];
  /** The log time of the clock entry that follows them, if there is one. */
  readonly ttlsStartMs?: number;
}

/** No budget counts the search for net results, and nodes apply each of them in one step. */
const MAX_NETTED_EFFECTS = 8_192;
const NO_BYTES = new Uint8Array(0);
const NO_EFFECTS: EarlierEffects = { effects: [] };

export class Draft {
  readonly #state: State;
  readonly #writer: ByteWriter;
  readonly #earlier: EarlierEffects;
  readonly #effects: Effect[];
  /** The draft's own effects and its events. */
  readonly #logged: Effect[] = [];
  #sizeBytes = 0;
  overlay: RedisOverlay;

  /** The draft encodes its effects into `buffer` until they outgrow it. */
  constructor(state: State, buffer: Uint8Array = NO_BYTES, earlier = NO_EFFECTS) {
    this.#writer = new ByteWriter(buffer);
    this.#state = state;
    this.#earlier = earlier;
    this.#effects = earlier.effects.slice();
    this.overlay = this.#replay();
  }

  /** Everything that the overlay shows, including the effects of the earlier round. */
  get effects(): readonly Effect[] {
    return this.#effects;
  }

  get ownEffects(): readonly Effect[] {
    return this.#effects.slice(this.#earlier.effects.length);
  }

  /** The encoded size of the single effects and the events. Net results never take more. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  mark(): DraftMark {
    const { sizeBytes, overlay } = this;
    return {
      effectCount: this.#effects.length,
      loggedCount: this.#logged.length,
      sizeBytes,
      growthBytes: overlay.growthBytes,
      stagedBytes: overlay.stagedBytes,
    };
  }

  /** Returns the collection that an edit has changed. */
  add(effect: Effect): Collection | undefined {
    // The effect is listed first, so that `rewind` also undoes one that fails halfway.
    this.list(effect);
    return this.overlay.apply(effect);
  }

  /** Like `add`, but the caller applies the effect to the overlay, or rewinds. */
  list(effect: Effect): void {
    this.#effects.push(effect);
    this.#log(effect);
  }

  /** Adds an event. It changes nothing, so it is not among `effects`, which the checks examine. */
  addEvent(event: Extract<Effect, { kind: 'notify' }>): void {
    this.#log(event);
  }

  /**
   * Encodes the effects since the mark, or with `isNet` each key's net result.
   *
   * This also decodes the bytes as every node will, and throws if the decoder rejects them. In the log,
   * they would stop all nodes at every start (G11). Commands build only their edits themselves, and the
   * other effects are checked where they are created.
   */
  encodedSince(mark: DraftMark, isNet = false): Uint8Array {
    if (mark.loggedCount === this.#logged.length) return NO_BYTES;
    const singles = this.#logged.slice(mark.loggedCount);
    const isBounded =
      singles.length <= MAX_NETTED_EFFECTS &&
      this.#sizeBytes - mark.sizeBytes <= MAX_REDIS_UNIT_BYTES;
    const effects =
      isNet && isBounded && singles.length > 1 ? netEffects(singles, this.overlay) : singles;
    const from = this.#writer.sizeBytes;
    for (const effect of effects) writeEffect(this.#writer, effect);
    const bytes = this.#writer.view(from);
    // The limits on an entry were checked against the size of the single effects.
    assertRule(
      effects === singles || bytes.length <= this.#sizeBytes - mark.sizeBytes,
      'G53',
      'net results are larger than the effects that they replace',
    );
    if (singles.some(({ kind }) => kind === 'edit')) {
      const reader = new ByteReader(bytes);
      while (reader.remainingBytes > 0) readEffect(reader);
    }
    return bytes;
  }

  /**
   * Undoes the effects since the mark, and returns how many earlier ones it had to repeat for that.
   * Undoing is rare, so commands do not pay for an undo log.
   */
  rewind(mark: DraftMark): number {
    assertRule(mark.loggedCount <= this.#logged.length, 'G13', 'a draft returns to a later mark');
    this.#logged.length = mark.loggedCount;
    this.#sizeBytes = mark.sizeBytes;
    if (this.#effects.length === mark.effectCount) return 0;
    this.#effects.length = mark.effectCount;
    this.overlay = this.#replay();
    return mark.effectCount;
  }

  #log(effect: Effect): void {
    this.#logged.push(effect);
    this.#sizeBytes += sizeOfEffect(effect);
  }

  #replay(): RedisOverlay {
    const overlay = new RedisOverlay(this.#state);
    const { effects: earlier, ttlsStartMs } = this.#earlier;
    overlay.applyAll(earlier);
    if (ttlsStartMs !== undefined) overlay.startTtls(ttlsStartMs);
    overlay.applyAll(this.ownEffects);
    return overlay;
  }
}
