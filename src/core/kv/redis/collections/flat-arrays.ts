/**
 * Small collections are stored in flat arrays that are never modified. A fork can share them, and
 * a copy has none of the spare capacity that V8 gives to an array that grows.
 */

/** Up to this size, a hash or a sorted set is flat. */
export const MAX_FLAT_SIZE = 128;
/** Up to this size a set is flat, because Redis keeps this many integers in numeric order. */
export const MAX_FLAT_MEMBERS = 512;

export const NO_ITEMS: readonly never[] = [];
