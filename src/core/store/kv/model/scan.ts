import type { VersionedValue } from './value.ts';

/** Keys are ordered by their UTF-8 bytes. */
export interface ScanRange {
  readonly prefix: string;
  /** The lower bound, inclusive. If undefined, the scan starts at the first key. */
  readonly from: string | undefined;
  /** The upper bound, exclusive. If undefined, the scan runs to the last key. */
  readonly to: string | undefined;
  readonly limit: number;
  /** Whether to scan in descending order. `from` remains the lower bound, and `to` the upper. */
  readonly isReverse: boolean;
  readonly isKeysOnly: boolean;
}

export interface StoredItem extends VersionedValue {
  readonly key: string;
}

export interface ScanResult {
  readonly items: readonly StoredItem[];
  /** True if the scan stopped at a limit. The next scan can continue after the last item. */
  readonly hasMore: boolean;
}

/**
 * A page of keys in the order of their rows, which are the numbered slots of the store. A key keeps
 * its row while it exists, and has the same row on every node (G4).
 */
export interface RowRange {
  readonly fromRow: number;
  /** How many keys to examine at most. */
  readonly limit: number;
  /** Only the examined keys that begin with this string are returned. */
  readonly prefix: string;
}

export interface RowPage {
  readonly keys: readonly string[];
  /** The `fromRow` of the next page, or 0 after the last row. */
  readonly nextRow: number;
  /**
   * The size of the whole store. Both counts are 0 for a range with a prefix, because its client
   * may have no right to learn them.
   */
  readonly rowCount: number;
  readonly keyCount: number;
}
