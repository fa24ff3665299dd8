/** The effects of one round: their encoding for the log, and the overlay that shows them. */

import { ByteReader } from '../../../base/codec/byte-reader.js';
import { ByteWriter } from '../../../base/codec/byte-writer.js';
import type { Collection, Effect } from '../../kv/redis/model/effect.js';
import { readEffect, writeEffect } from '../../kv/redis/effect-codec.js';
import { RedisOverlay, type State } from './redis-overlay.js';

/** A point to which a draft can return. */
export interface DraftMark {
  readonly effectCount: number;
  readonly sizeBytes: number;
  readonly growthBytes: number;
}

/** The effects of a round that precedes the draft in the log, and is not applied yet. */
export interface EarlierEffects {
  readonly effects: readonly Effect[];
  /** The log time of the clock entry that follows them, if there is one. */
  readonly ttlsStartMs?: number;
}

const NO_EFFECTS: EarlierEffects = { effects: [] };

export class Draft {
  readonly #state: State;
  readonly #writer: ByteWriter;
  readonly #earlier: EarlierEffects;
  readonly #effects: Effect[];
  /** The share of the earlier round in the overlay's growth. */
  readonly earlierGrowthBytes: number;
  overlay: RedisOverlay;

  /** The draft encodes its effects into `buffer` until they outgrow it. */
  constructor(state: State, buffer: Uint8Array = new Uint8Array(64), earlier = NO_EFFECTS) {
    this.#writer = new ByteWriter(buffer);
    this.#state = state;
    this.#earlier = earlier;
    this.#effects = earlier.effects.slice();
    this.overlay = this.#replay();
    this.earlierGrowthBytes = this.overlay.growthBytes;
  }

  /** Everything that the overlay shows, including the effects of the earlier round. */
  get effects(): readonly Effect[] {
    return this.#effects;
  }

  get ownEffects(): readonly Effect[] {
    return this.#effects.slice(this.#earlier.effects.length);
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  mark(): DraftMark {
    const { sizeBytes, overlay } = this;
    return { effectCount: this.#effects.length, sizeBytes, growthBytes: overlay.growthBytes };
  }

  /** Returns the collection that an edit has changed. */
  add(effect: Effect): Collection | undefined {
    // The effect is listed first, so that `rewind` also undoes one that fails halfway.
    this.#effects.push(effect);
    writeEffect(this.#writer, effect);
    return this.overlay.apply(effect);
  }

  /** Encodes an event. It changes nothing, so it is not among `effects`, which the checks examine. */
  addEvent(event: Extract<Effect, { kind: 'notify' }>): void {
    writeEffect(this.#writer, event);
  }

  /** Returns a view of the effects since the mark, which is valid until the next `rewind`. */
  encodedSince(mark: DraftMark): Uint8Array {
    return this.#writer.view(mark.sizeBytes);
  }

  /**
   * Decodes the effects since the mark as every node will, and throws if the decoder rejects one. In
   * the log, such an effect would stop all nodes at every start (G11). Commands build their edits
   * themselves, whereas the other effects are checked where they are created, so this skips effects
   * without any edit.
   */
  checkDecodable(mark: DraftMark): void {
    const effects = this.#effects;
    let at = mark.effectCount;
    while (at < effects.length && effects[at]!.kind !== 'edit') at += 1;
    if (at === effects.length) return;
    const reader = new ByteReader(this.encodedSince(mark));
    while (reader.remainingBytes > 0) readEffect(reader);
  }

  /**
   * Undoes the effects since the mark, and returns how many earlier ones it had to repeat for that.
   * Undoing is rare, so commands do not pay for an undo log.
   */
  rewind(mark: DraftMark): number {
    this.#writer.rewind(mark.sizeBytes);
    if (this.#effects.length === mark.effectCount) return 0;
    this.#effects.length = mark.effectCount;
    this.overlay = this.#replay();
    return mark.effectCount;
  }

  #replay(): RedisOverlay {
    const overlay = new RedisOverlay(this.#state);
    const { effects: earlier, ttlsStartMs } = this.#earlier;
    for (const effect of earlier) overlay.apply(effect);
    if (ttlsStartMs !== undefined) overlay.startTtls(ttlsStartMs);
    for (let at = earlier.length; at < this.#effects.length; at++)
      overlay.apply(this.#effects[at]!);
    return overlay;
  }
}
