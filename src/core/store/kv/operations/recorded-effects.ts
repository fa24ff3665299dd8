/** The effects of one record as bytes, and the pieces in which they span log entries. */

import { ByteReader } from '../../../base/codec/byte-reader.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { list, record, text, uint, type Field } from '../../../base/codec/fields.ts';
import {
  MAX_EFFECTS_PIECE_BYTES,
  MAX_RECORDED_RESULTS,
  type EffectsPiece,
  type MachineReply,
  type RecordedEffect,
} from './machine.ts';
import { operationReply } from './reply-codec.ts';

/** A string of Node has at most 2^29 code units, and each takes at most three bytes. */
const MAX_PATCH_BYTES = 3 * 2 ** 29;

const effectsField = list(
  record<Omit<RecordedEffect, 'lastIdx'>>({
    index: uint,
    reply: operationReply as Field<MachineReply>,
    patch: text(MAX_PATCH_BYTES, 'patch'),
  }),
  MAX_RECORDED_RESULTS,
);

/** Returns at least one piece. */
export function piecesOf(effects: readonly RecordedEffect[]): EffectsPiece[] {
  const writer = new ByteWriter(new Uint8Array(256));
  effectsField.write(writer, effects);
  const whole = writer.finish();
  const pieces: EffectsPiece[] = [];
  for (let offset = 0; offset < whole.length; offset += MAX_EFFECTS_PIECE_BYTES) {
    const bytes = whole.subarray(offset, offset + MAX_EFFECTS_PIECE_BYTES);
    pieces.push({ offset, totalBytes: whole.length, bytes });
  }
  return pieces;
}

export function effectsOf(whole: Uint8Array): readonly RecordedEffect[] {
  return withLastIdxs(effectsField.read(new ByteReader(whole)));
}

/** Joins the pieces of the log, which an election may have cut off and a snapshot may have begun. */
export class PieceJoiner {
  #whole: Uint8Array | undefined;

  /** Returns the effects if the piece completes a record whose first piece was added too. */
  add({ offset, totalBytes, bytes }: EffectsPiece): readonly RecordedEffect[] | undefined {
    if (offset === 0)
      this.#whole = bytes.length === totalBytes ? bytes : new Uint8Array(totalBytes);
    const whole = this.#whole;
    if (whole === undefined) return undefined;
    if (whole !== bytes) whole.set(bytes, offset);
    if (offset + bytes.length < totalBytes) return undefined;
    this.#whole = undefined;
    return effectsOf(whole);
  }
}

/** The first command of a batch may have the patch of all, and the others then have empty ones. */
function withLastIdxs(effects: readonly RecordedEffect[]): readonly RecordedEffect[] {
  let patched: RecordedEffect | undefined;
  for (const effect of effects) {
    if (effect.patch !== '') patched = effect;
    else if (patched !== undefined && effect.reply.kind === 'applied')
      patched.lastIdx = effect.index;
  }
  return effects;
}
