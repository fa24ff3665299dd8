import type { VersionedValue } from './value.js';

/** Keys are ordered by their UTF-8 bytes. */
export interface ScanBounds {
  readonly prefix: string;
  /** First key, inclusive; undefined: from the start. */
  readonly from: string | undefined;
  /** Last key, exclusive; undefined: to the end. */
  readonly to: string | undefined;
  readonly limit: number;
  /** From the last key down; `from` and `to` keep their meaning. */
  readonly isReverse: boolean;
  readonly isKeysOnly: boolean;
}

export interface StoredItem extends VersionedValue {
  readonly key: string;
}

export interface ScanResult {
  readonly items: readonly StoredItem[];
  /** True if the scan ended at a limit: continue from the last key. */
  readonly hasMore: boolean;
}
