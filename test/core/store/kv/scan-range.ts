import type { ScanRange } from '../../../../src/core/store/kv/model/scan.ts';

/** All keys of a small store, with their values. */
export const EVERYTHING: ScanRange = {
  prefix: '',
  from: undefined,
  to: undefined,
  limit: 1_000,
  isReverse: false,
  isKeysOnly: false,
};
