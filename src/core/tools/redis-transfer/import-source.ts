/** What `omnikv import` needs from a running Redis, and from an RDB file. */

import type { ByteString } from '../../base/codec/byte-string.js';
import type { KeyPiece } from './key-piece.js';

/** A key that gets no last piece. It follows the pieces of the key that were already read. */
export interface Unfinished {
  readonly db: number;
  readonly key: ByteString;
  /** Why the key cannot be copied, or undefined if it has ceased to exist. */
  readonly reason: string | undefined;
  readonly pieceCount: number;
}

export type KeyFinding = KeyPiece | Unfinished;

export type Finding =
  | KeyFinding
  /** Something other than a single key that cannot be copied. */
  | { readonly obstacle: string }
  | { readonly note: string };

export interface ImportSource {
  /** How far the first call of `read` has come, from 0 to 1. */
  readonly checkedShare: number;
  /** Reads everything, in runs of bounded size. An import calls it once to check, and once to copy. */
  read(): AsyncIterable<readonly Finding[]>;
  /** Returns a warning if the data may have changed since the source was opened. */
  changeWarning(): Promise<string | undefined>;
  close(): void;
}
