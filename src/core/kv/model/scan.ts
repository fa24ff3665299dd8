import type { VersionedValue } from './value.js';

/** Keys are ordered by their UTF-8 bytes. */
export interface ScanBounds {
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
