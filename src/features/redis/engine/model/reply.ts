/** The reply to a Redis command, in a form that can be written as RESP2 and as RESP3. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

/**
 * A string is a bulk string, a number or bigint is an integer, and null is the null bulk string
 * (`$-1`, or `_` in RESP3).
 */
export type Reply =
  | ByteString
  | number
  | bigint
  | null
  | readonly Reply[]
  | ErrorReply
  | { readonly kind: 'status'; readonly text: ByteString }
  /** `*-1` in RESP2, and `_` in RESP3. */
  | { readonly kind: 'nullArray' }
  /** Keys and values alternate in `items`. RESP2 writes them as an array. */
  | { readonly kind: 'map'; readonly items: readonly Reply[] }
  /** RESP2 writes an array. */
  | { readonly kind: 'set'; readonly items: readonly Reply[] }
  /** An out-of-band message, such as one of pub/sub. RESP2 writes an array. */
  | { readonly kind: 'push'; readonly items: readonly Reply[] }
  /** `format` has three characters, and is `txt` by default. RESP2 writes a bulk string. */
  | { readonly kind: 'verbatim'; readonly text: ByteString; readonly format?: ByteString }
  /** RESP2 writes a bulk string. */
  | { readonly kind: 'double' | 'bigNumber'; readonly text: ByteString }
  /** RESP2 writes the integer 1 or 0. */
  | { readonly kind: 'boolean'; readonly value: boolean }
  /** A long bulk string that never changes. Only `Context.bulk` creates one. */
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | LazyReply;

export type ProtocolVersion = 2 | 3;

export type Aggregate = 'array' | 'map' | 'set';

/** An aggregate whose items are produced while it is encoded. A read must get it from `Context.items`, and no script gets one. */
export interface LazyReply {
  readonly kind: 'lazy';
  readonly aggregate: Aggregate;
  /** The number of items. The keys and the values of a map both count. */
  readonly length: number;
  readonly items: Iterable<Reply>;
}

export interface ErrorReply {
  readonly kind: 'error';
  /** Begins with the error's code, such as `ERR`, and contains no line break. */
  readonly text: ByteString;
}

export const OK: Reply = { kind: 'status', text: 'OK' };
export const NULL_ARRAY: Reply = { kind: 'nullArray' };

/** Replaces line breaks by spaces, as Redis does, so that a quoted argument cannot end the line. */
export function errorReply(text: ByteString): ErrorReply {
  return { kind: 'error', text: text.replace(/[\r\n]/g, ' ') };
}

export function mapOf(fields: Readonly<Record<string, Reply>>): Reply {
  return { kind: 'map', items: Object.entries(fields).flat() };
}
