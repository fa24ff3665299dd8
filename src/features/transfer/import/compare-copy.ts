/** Compares everything in a source's scope with a cluster, for `import --compare` and before a copy. */

import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import type { Exchange, WallClock } from '../../redis/key-readers/index.ts';
import { compareNames, type KeyTally } from './compare.ts';
import { compareValues, type ValueComparison } from './compare-values.ts';
import type { ImportData } from './import-data.ts';
import { compareLibraries } from './libraries.ts';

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
