/** What `omnikv import` needs from a store: a running Redis, an RDB file, a backup or an archive. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import type { KeyPiece, PackedKey } from './key-piece.ts';

export const ALL_DATABASES: readonly number[] = Array.from(
  { length: REDIS_DATABASES },
  (_, db) => db,
);

/** A key of omnikv's own clients. Its name is text, and its value has a kind. */
export interface NativeKey extends Partial<Pick<KeyPiece, 'ttlMs' | 'expiresAtMs'>> {
  readonly key: string;
  readonly value: Value;
}

/** A key that gets no last piece. It follows the pieces of the key that were already read. */
export interface Unfinished {
  readonly db: number;
  readonly key: ByteString;
  /** Why the key cannot be copied, or undefined if it has ceased to exist. */
  readonly reason: string | undefined;
  readonly isDamaged?: boolean;
  readonly pieceCount: number;
}

export type KeyFinding = KeyPiece | Unfinished;

export type Finding =
  | KeyFinding
  | PackedKey
  | NativeKey
  | OwnedLibrary
  /** Something other than a single key that cannot be copied. */
  | { readonly obstacle: string }
  /** An obstacle hides keys whose names the source cannot give. */
  | { readonly isPartial: true }
  | { readonly note: string };

export type Writes = 'none' | 'some' | 'unknown';

export interface ImportSource {
  /** The databases that the source describes, including the empty ones. */
  readonly databases: readonly number[];
  /** How far the first call of `read` has come, from 0 to 1, if that is known. */
  readonly checkedShare: number | undefined;
  /** Reads everything, in runs of bounded size. */
  read(): AsyncIterable<readonly Finding[]>;
  /** Only a server has this. It says whether it has accepted writes since the last call, or since it was opened. */
  readonly writes?: () => Promise<Writes>;
  close(): void;
}
