/** Opens any source of `omnikv import` as `ImportData`, compares it with a cluster, and stores it. */

export { SHARED, type OwnedLibrary } from '../../logic/kv/redis/libraries.js';
export { nameOfLibrary } from '../../logic/redis-commands/functions/library.js';
export { checkStore } from './check-store.js';
export { KeyTally } from './compare.js';
export { compareCopy, type CopyComparison } from './compare-copy.js';
export { dataOfText, isCopy, rejectChanged, type ImportData } from './import-data.js';
export {
  importKeys,
  type ImportEvent,
  type ImportMode,
  type ImportOptions,
  type ImportOutcome,
  type Mixture,
} from './import-keys.js';
export { keyToRecord, recordImport } from './import-record.js';
export { describeLibraries } from './libraries.js';
export type { OverwrittenKeys } from './overwritten-keys.js';
export {
  previewReplacement,
  replaceKeys,
  saveAndDrop,
  type Preview,
  type ReplaceStep,
  type SaveOptions,
} from './replace-keys.js';
export {
  countSavedKeys,
  describeSavedFile,
  loadSavedKeys,
  replacedKeysIn,
  selectedKeysIn,
  withSavedSelection,
} from './replaced-file.js';
export {
  newReplacementId,
  parsePlan,
  ReplacementClient,
  type Replacement,
} from './replacement-client.js';
export { narrow } from './selection.js';
export { StateKeys, type Flushed } from './state-keys.js';
