/** Compares everything in a source's scope with a cluster, for `import --compare` and before a copy. */

import type { OwnedLibrary } from '../../logic/kv/redis/libraries.js';
import type { Exchange, WallClock } from '../redis-transfer/index.js';
import { compareNames, type KeyTally } from './compare.js';
import { compareValues, type ValueComparison } from './compare-values.js';
import type { ImportData } from './import-data.js';
import { compareLibraries } from './libraries.js';

export interface CopyComparison extends ValueComparison {
  readonly extra: KeyTally;
  readonly missingLibraries: readonly OwnedLibrary[];
  readonly differentLibraries: readonly OwnedLibrary[];
}

/** `clock` is the leader's. */
export async function compareCopy(
  cluster: Exchange,
  data: ImportData,
  clock: WallClock,
): Promise<CopyComparison> {
  const { extra, exists } = await compareNames(cluster, data, { ignoresPassing: true });
  const values = await compareValues(cluster, data, clock, exists ?? (() => false));
  const { add, replace } = await compareLibraries(cluster, { libraries: data.libraries });
  return { ...values, extra, missingLibraries: add, differentLibraries: replace };
}
