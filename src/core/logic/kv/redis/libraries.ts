/**
 * Function libraries are stored beside the settings, so no flush reaches them and every snapshot has
 * them. Each owner has two hashes: one has the code of each library, and the other has `SHA1 LIBRARY`
 * for each function's name in lower case, so that a call reads no code.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';

/** The owner of the libraries of all unrestricted clients. */
export const SHARED = '';
export const CODE_PREFIX = 'libraries ';
export const INDEX_PREFIX = 'functions ';
/** In the notes of a replacement, this set has the owners whose libraries are exchanged. */
export const OWNERS_NOTE = 'owners';

export interface OwnedLibrary {
  readonly owner: ByteString;
  readonly code: ByteString;
}

export function isLibraryKey(key: ByteString): boolean {
  return key.startsWith(CODE_PREFIX) || key.startsWith(INDEX_PREFIX);
}
