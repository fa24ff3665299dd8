/**
 * A change of one key, as a watch reports it.
 *
 * The encoding of a change in a response, with `|` between consecutive fields. The second field is
 * one byte for the kind, and only a put has the last field:
 *
 *     change: index | 1 put, 2 delete, 3 expiry, 4 displacement | key | the value of a put
 */

import { decodeAll, type Decoded } from '../../../base/codec/decoded.ts';
import { oneOf } from '../../../base/codec/fields.ts';
import { readKey, readValue } from './value-codec.ts';
import type { Value } from './value.ts';

/** `index` is that of the log entry. For a put it is also the key's new version. */
export type KeyChange =
  | { readonly kind: 'put'; readonly index: number; readonly key: string; readonly value: Value }
  | {
      readonly kind: 'delete';
      readonly index: number;
      readonly key: string;
      readonly isExpired: boolean;
      /** The key has left the native table, but exists as a Redis collection or a large string (W11). */
      readonly isDisplaced?: true;
    };

/** The keys that a watch covers: one key, or all that start with `key`. */
export interface KeySelector {
  readonly key: string;
  readonly isPrefix: boolean;
}

export const CHANGE_CODE = { put: 1, delete: 2, expiry: 3, displacement: 4 } as const;

/** Why a key has left the native table. */
export type Removal = Exclude<keyof typeof CHANGE_CODE, 'put'>;

const changeKind = oneOf(CHANGE_CODE, 'change kind');

/** Decodes the changes in one response to a watch, which follow each other without a count. */
export function decodeChanges(bytes: Uint8Array): Decoded<readonly KeyChange[]> {
  return decodeAll(bytes, (reader) => {
    const changes: KeyChange[] = [];
    while (reader.remainingBytes > 0) {
      const index = reader.uint();
      const kind = changeKind.read(reader);
      const key = readKey(reader);
      if (kind === 'put') changes.push({ kind, index, key, value: readValue(reader) });
      else if (kind === 'displacement')
        changes.push({ kind: 'delete', index, key, isExpired: false, isDisplaced: true });
      else changes.push({ kind: 'delete', index, key, isExpired: kind === 'expiry' });
    }
    return changes;
  });
}
