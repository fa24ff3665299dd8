/** Narrows a source to the keys that `import --replace` may change. */

import type { Selection } from '../../../core/store/kv/redis/replacement.ts';
import type { KeyPlace } from '../../redis/key-readers/index.ts';
import { placeOf, type ImportData, type ImportItem } from './import-data.ts';

export interface Narrowing extends Selection {
  /** Further keys that must stay as they are. */
  readonly keptKeys?: readonly KeyPlace[];
}

/** Returns the part of `data` within both its scope and `by`. Closing the result closes `data`. */
export function narrow(data: ImportData, by: Narrowing): ImportData {
  const [shorter = '', prefix = ''] = [data.scope.prefix, by.prefix].sort();
  const databases = prefix.startsWith(shorter)
    ? data.scope.databases.filter((db) => by.databases.includes(db))
    : [];
  const isSelected = ({ db, key }: KeyPlace): boolean =>
    databases.includes(db) && key.startsWith(prefix);
  function* selected(...lists: Iterable<KeyPlace>[]): Generator<KeyPlace, void> {
    for (const list of lists) for (const place of list) if (isSelected(place)) yield place;
  }
  async function* selectedRuns(): AsyncGenerator<readonly ImportItem[], void> {
    for await (const run of data.read()) yield run.filter((item) => isSelected(placeOf(item)));
  }
  const { format, isStore, isSaved, work, duplicateCount, obstacleCount, hasChanged } = data;
  const isNarrower = databases.length < data.scope.databases.length || prefix !== data.scope.prefix;
  let keyCount = isNarrower ? 0 : data.keyCount;
  if (isNarrower) for (const place of data.keys()) keyCount += Number(isSelected(place));
  return {
    format,
    scope: { databases, prefix, isNativeOnly: data.scope.isNativeOnly || by.isNativeOnly },
    isStore,
    isSaved,
    keyCount,
    work,
    duplicateCount,
    obstacleCount,
    libraries: data.libraries,
    libraryOwners: data.libraryOwners,
    read: () => (isNarrower ? selectedRuns() : data.read()),
    keys: () => (isNarrower ? selected(data.keys()) : data.keys()),
    skippedKeys: () => selected(data.skippedKeys(), by.keptKeys ?? []),
    hasChanged: hasChanged && (() => hasChanged(isNarrower ? isSelected : undefined)),
    close: () => data.close(),
  };
}
