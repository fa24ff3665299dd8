/** Opens any source of `omnikv import` as `ImportData`, compares it with a cluster, and stores it. */

export { SHARED, type OwnedLibrary } from '../../logic/kv/redis/libraries.js';
export { nameOfLibrary } from '../../logic/redis-commands/functions/library.js';
export { findCollections, findExisting, findExtra, KeyTally } from './compare.js';
export { dataOfText, type ImportData } from './import-data.js';
export { compareLibraries, describeLibraries, storeLibraries } from './libraries.js';
export { PlainImport } from './plain-import.js';
export { countSavedKeys, replacedKeysIn, withSavedSelection } from './replaced-file.js';
export { newReplacementId, ReplacementClient, type Replacement } from './replacement.js';
export { narrow } from './selection.js';
export { StateKeys } from './state-keys.js';
export { survey } from './survey.js';
