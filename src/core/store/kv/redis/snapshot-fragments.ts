/**
 * Splits a part of a snapshot that holds one large Redis value, so that every chunk stays small
 * enough to be written in one turn and sent in one frame.
 */

import { ByteReader } from '../../../base/codec/byte-reader.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '../../../base/limits.ts';
import { MAX_REDIS_PARTS_BYTES } from '../model/format-constants.ts';
import { readRedisPart, writeRedisPart, type RedisKeysPart } from './snapshot-parts.ts';

/** A slice of an encoded `RedisKeysPart` of `totalBytes`. */
export interface FragmentPart {
  readonly kind: 'fragment';
  readonly totalBytes: number;
  readonly bytes: Uint8Array;
}

/** No string or edit of feature level 4 is larger, so those snapshots keep their bytes (D38). */
const MAX_WHOLE_BYTES = 3 * 1_024 * 1_024;

/** Yields the part itself, or its fragments. A large string or edit is always alone in its part. */
export function* fragmentsOf(part: RedisKeysPart): Generator<RedisKeysPart | FragmentPart> {
  const [first] = part.pieces;
  const content = first !== undefined && 'content' in first ? first.content : '';
  const fields: unknown[] =
    typeof content === 'string' ? [content] : Object.values(content[0] ?? {});
  let sizeBytes = 0;
  for (const field of fields) if (typeof field === 'string') sizeBytes += field.length;
  if (sizeBytes <= MAX_WHOLE_BYTES) {
    yield part;
    return;
  }
  const writer = new ByteWriter(new Uint8Array(sizeBytes + MAX_SNAPSHOT_CHUNK_BYTES));
  writeRedisPart(writer, part);
  const encoded = writer.finish();
  for (let at = 0; at < encoded.length; at += MAX_SNAPSHOT_CHUNK_BYTES) {
    const bytes = encoded.subarray(at, at + MAX_SNAPSHOT_CHUNK_BYTES);
    yield { kind: 'fragment', totalBytes: encoded.length, bytes };
  }
}

export function writeFragment(writer: ByteWriter, { totalBytes, bytes }: FragmentPart): void {
  writer.uint(totalBytes);
  writer.bytes(bytes);
}

export function readFragment(reader: ByteReader): FragmentPart {
  const totalBytes = reader.uintUpTo(MAX_REDIS_PARTS_BYTES, 'size of a Redis value');
  return { kind: 'fragment', totalBytes, bytes: reader.view(MAX_SNAPSHOT_CHUNK_BYTES, 'fragment') };
}

export class FragmentJoiner {
  #writer: ByteWriter | undefined;

  /** Whether further fragments must follow. */
  get isOpen(): boolean {
    return this.#writer !== undefined;
  }

  /** Returns the whole part after its last fragment. Throws `DecodeFailure`. */
  add({ totalBytes, bytes }: FragmentPart): RedisKeysPart | undefined {
    const writer = (this.#writer ??= new ByteWriter(new Uint8Array(totalBytes)));
    writer.fixedBytes(bytes);
    if (writer.sizeBytes < totalBytes) return undefined;
    if (writer.sizeBytes > totalBytes) throw new DecodeFailure('a fragment is too long');
    this.#writer = undefined;
    return readRedisPart(new ByteReader(writer.finish()));
  }
}
