/**
 * Appends the effects of one batch as several entries, as fast as the log takes them (G20).
 *
 * The leader appends nothing else meanwhile, so the commit finds the state that it was computed for.
 * If another entry gets in between all the same, such as a stop sign, the write is abandoned. Its
 * parts then change nothing, and the gateway sends the batch again.
 */

import { assertRule } from '../../../core/base/assert.ts';
import { readByteString, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import { REPLY_PIECE_BYTES } from '../engine/batch/held-reply.ts';
import { bodyOfResults, heldResults, resultsAt } from '../engine/batch/results.ts';
import { REPLIES_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import { encodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { writeEffect } from '../../../core/store/kv/redis/effect-codec.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import { HELD_REPLY_TTL_MS, MIN_INFLIGHT_BYTES } from '../../../core/base/limits.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';

export interface LargeWriteOptions {
  readonly consensus: Pick<
    Consensus,
    'appendNow' | 'canReplicateMore' | 'paceBytes' | 'getAcceptedIdx'
  >;
  readonly partBytes: number;
  /** The index for which the batch was executed. */
  readonly index: number;
  readonly sessionId: number;
  readonly sequence: number;
  /** These bytes must not change until the write has ended. */
  readonly effects: Uint8Array;
  readonly results: Uint8Array;
  /** The name under which the results are held. If undefined, the commit contains them. */
  readonly replyName: ByteString | undefined;
}

/** An upper bound for an effect on a held reply, without its piece. */
const REPLY_EFFECT_BYTES = 128;
/** A part is cut to what the links can carry (R10), but not below this size. */
const MIN_PART_BYTES = MIN_INFLIGHT_BYTES / 2;

export class LargeWrite {
  readonly #options: LargeWriteOptions;
  readonly #slices: Iterator<Uint8Array, void>;
  readonly #pieceCount: number;
  readonly #maxTotalBytes: number;
  /** The index of the next entry, and the size of the parts before it. */
  #index: number;
  #offset = 0;
  /** The bytes from which the next part is cut, or undefined if only the commit is left. */
  #slice: Uint8Array | undefined;
  #wasRejected = false;

  constructor(options: LargeWriteOptions) {
    const { effects, results, replyName } = options;
    const heldBytes = replyName === undefined ? 0 : bodyOfResults(results).length;
    this.#options = options;
    this.#index = options.index;
    this.#pieceCount = Math.ceil(heldBytes / REPLY_PIECE_BYTES);
    this.#maxTotalBytes = effects.length + heldBytes + (this.#pieceCount + 1) * REPLY_EFFECT_BYTES;
    this.#slices = this.#allSlices();
    this.#slice = this.#slices.next().value ?? undefined;
  }

  /** The index of the next entry. After `committed`, it is that of the commit. */
  get index(): number {
    return this.#index;
  }

  /** Whether the log would probably take another entry now. */
  get isDue(): boolean {
    return !this.#wasRejected && this.#options.consensus.canReplicateMore;
  }

  /** Appends one entry if the log has capacity. The caller checks that its ballot is unchanged. */
  appendNext(): 'unfinished' | 'committed' | 'abandoned' {
    const { consensus } = this.#options;
    if (consensus.getAcceptedIdx() !== this.#index) return 'abandoned';
    const part = this.#slice?.subarray(0, Math.max(MIN_PART_BYTES, consensus.paceBytes));
    this.#wasRejected = !consensus.canReplicateMore || !consensus.appendNow([this.#entryOf(part)]);
    if (this.#wasRejected) return 'unfinished';
    // The protocol first appends the proposals that it has buffered.
    if (consensus.getAcceptedIdx() !== this.#index + 1) return 'abandoned';
    if (part === undefined) return 'committed';
    this.#index += 1;
    this.#offset += part.length;
    const rest = this.#slice!.subarray(part.length);
    this.#slice = rest.length > 0 ? rest : (this.#slices.next().value ?? undefined);
    return 'unfinished';
  }

  #entryOf(bytes: Uint8Array | undefined): Uint8Array {
    const { sessionId, sequence, replyName } = this.#options;
    const [index, offset] = [this.#index, this.#offset];
    if (bytes !== undefined) {
      const maxTotalBytes = this.#maxTotalBytes;
      // Every node reserves this much at the first part.
      assertRule(offset + bytes.length <= maxTotalBytes, 'G20', 'parts exceed their stated size');
      return encodeCommand({ kind: 'part', index, maxTotalBytes, offset, bytes });
    }
    assertRule(offset >= this.#options.effects.length, 'G20', 'a commit precedes its last part');
    // A gateway takes the index in the results for that of the entry which made the changes (G18).
    const results =
      replyName === undefined
        ? resultsAt(index, [bodyOfResults(this.#options.results)])
        : heldResults(index, { name: replyName, pieceCount: this.#pieceCount });
    const effects = new Uint8Array(0);
    const partBytes = offset;
    return encodeCommand({
      kind: 'effects',
      index,
      sessionId,
      sequence,
      effects,
      partBytes,
      results,
    });
  }

  *#allSlices(): Generator<Uint8Array, void> {
    const { effects, partBytes } = this.#options;
    for (let at = 0; at < effects.length; at += partBytes)
      yield effects.subarray(at, at + partBytes);
    const writer = new ByteWriter(new Uint8Array(0));
    for (const effect of this.#replyEffects()) {
      writeEffect(writer, effect);
      if (effect.kind === 'edit' && writer.sizeBytes + REPLY_PIECE_BYTES <= partBytes) continue;
      yield writer.view(0);
      writer.rewind(0);
    }
  }

  *#replyEffects(): Generator<Effect, void> {
    const { results, replyName: key } = this.#options;
    if (key === undefined) return;
    const body = bodyOfResults(results);
    const db = REPLIES_DATABASE;
    for (let at = 0; at < this.#pieceCount; at++) {
      const piece = body.subarray(at * REPLY_PIECE_BYTES, (at + 1) * REPLY_PIECE_BYTES);
      yield {
        kind: 'edit',
        db,
        key,
        edit: { kind: 'listInsert', at, value: readByteString(piece) },
      };
    }
    yield { kind: 'expire', db, key, ttlMs: HELD_REPLY_TTL_MS };
  }
}
