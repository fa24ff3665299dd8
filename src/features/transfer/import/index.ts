/** Opens any source of `omnikv import` as `ImportData`, compares it with a cluster, and stores it. */

export { SHARED, type OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
export { nameOfLibrary } from '../../redis/engine/functions/library.ts';
export { checkStore } from './check-store.ts';
export { KeyTally } from './compare.ts';
export { compareCopy, type CopyComparison } from './compare-copy.ts';
export { dataOfText, isCopy, rejectChanged, type ImportData } from './import-data.ts';
export {
  importKeys,
  type ImportEvent,
  type ImportMode,
  type ImportOptions,
  type ImportOutcome,
  type Mixture,
} from './import-keys.ts';
export { keyToRecord, recordImport } from './import-record.ts';
export { describeLibraries } from './libraries.ts';
export type { OverwrittenKeys } from './overwritten-keys.ts';
export {
  previewReplacement,
  replaceKeys,
  saveAndDrop,
  type Preview,
  type ReplaceStep,
  type SaveOptions,
} from './replace-keys.ts';
export {
  countSavedKeys,
  describeSavedFile,
  loadSavedKeys,
  replacedKeysIn,
  selectedKeysIn,
  withSavedSelection,
} from './replaced-file.ts';
export {
  newReplacementId,
  parsePlan,
  ReplacementClient,
  type Replacement,
} from './replacement-client.ts';
export { narrow } from './selection.ts';
export { sortRecords } from './sort-records.ts';
export { StateKeys, type Flushed } from './state-keys.ts';
