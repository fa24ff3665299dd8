/** Writes an export as an RDB file, which Redis and Valkey load. */

import {
  arrayOfBytes,
  bytesOfText,
  type ByteString,
} from '../../../core/base/codec/byte-string.ts';
import { TemporaryFile } from '../../../core/files/index.ts';
import { bytesOfValue } from '../../../core/store/kv/redis/native-keys.ts';
import {
  databaseRecord,
  expiryRecord,
  fileHead,
  libraryRecord,
  sealFile,
  ValueWriter,
  type ListpackForm,
} from '../../redis/rdb/index.ts';
import { hasFieldTtls, type KeyPiece } from '../../redis/key-readers/key-piece.ts';
import { editsOf } from '../../redis/key-readers/piece-edits.ts';
import type { KeyRecord } from './record.ts';

const CHUNK_BYTES = 64 * 1_024;
const MAX_HELD_BYTES = 1_024 * 1_024;

export interface RdbOptions {
  /** The Unix time from which a TTL without a deadline counts. */
  readonly nowMs: number;
  /** Must be set if a field of some hash expires. Only Redis 7.4 and later load such a file. */
  readonly withFieldTtls?: boolean;
  /** The code of the function libraries. */
  readonly libraries?: readonly ByteString[];
  /** Is called for a stream with an element that old and new servers store differently. */
  readonly chooseForm: (key: Pick<KeyPiece, 'db' | 'key'>) => ListpackForm;
}

/** The native keys become strings of database 0. */
export function writeRdb(
  records: Iterable<KeyRecord>,
  pieces: Iterable<KeyPiece>,
  options: RdbOptions,
): Generator<Uint8Array, void> {
  const all = (function* () {
    for (const record of records) yield pieceOf(record);
    yield* pieces;
  })();
  return sealFile(chunksOf(all, options));
}

function pieceOf({ key, value, ttlMs, expiresAtMs }: KeyRecord): KeyPiece {
  const content = { type: 'string', value: bytesOfValue(value) } as const;
  return { db: 0, key: bytesOfText(key), part: 0, isLast: true, ttlMs, expiresAtMs, content };
}

function* chunksOf(
  pieces: Iterable<KeyPiece>,
  { nowMs, chooseForm, withFieldTtls = false, libraries = [] }: RdbOptions,
): Generator<Uint8Array, void> {
  const body = new Body();
  let chunk = fileHead(nowMs, withFieldTtls) + libraries.map(libraryRecord).join('');
  let selected: number | undefined;
  let writer: ValueWriter | undefined;
  try {
    for (const { db, key, part, isLast, ttlMs, expiresAtMs, content } of pieces) {
      if (part === 0) {
        // The encoding is chosen before the later pieces of a hash show whether they have a TTL.
        const mayExpire =
          withFieldTtls && content.type === 'hash' && (!isLast || hasFieldTtls(content));
        writer = new ValueWriter(content.type, body.append, {
          chooseForm: () => chooseForm({ db, key }),
          deadlineOf: mayExpire ? ({ unixMs }) => unixMs! : undefined,
        });
      }
      for (const edit of editsOf(content, nowMs)) writer!.add(edit);
      if (!isLast) continue;
      if (db !== selected) chunk += databaseRecord((selected = db));
      if (ttlMs !== undefined) chunk += expiryRecord(expiresAtMs ?? nowMs + ttlMs);
      chunk += writer!.head(key);
      if (body.isSpilled) {
        yield arrayOfBytes(chunk);
        chunk = '';
        yield* body.takeSpilled();
      }
      chunk += body.takeRest();
      if (chunk.length < CHUNK_BYTES) continue;
      yield arrayOfBytes(chunk);
      chunk = '';
    }
    yield arrayOfBytes(chunk);
  } finally {
    body.close();
  }
}

/** Holds the elements of one key, because their number and the TTL precede them in the file. */
class Body {
  #rest: ByteString = '';
  #spilled: TemporaryFile | undefined;

  get isSpilled(): boolean {
    return this.#spilled !== undefined;
  }

  readonly append = (bytes: ByteString): void => {
    if (this.#rest.length >= MAX_HELD_BYTES) {
      (this.#spilled ??= new TemporaryFile()).append(arrayOfBytes(this.takeRest()));
    }
    this.#rest += bytes;
  };

  *takeSpilled(): Generator<Uint8Array, void> {
    const file = this.#spilled!;
    for (let at = 0; at < file.sizeBytes; at += MAX_HELD_BYTES) yield file.read(at, MAX_HELD_BYTES);
    this.close();
  }

  takeRest(): ByteString {
    const rest = this.#rest;
    this.#rest = '';
    return rest;
  }

  close(): void {
    this.#spilled?.close();
    this.#spilled = undefined;
  }
}
