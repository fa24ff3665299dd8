/**
 * delete: removes keys, all together or none, and counts those that had a value.
 */

import { checkKeys } from '../model/validate.js';
import { readKeys, writeKeys } from '../model/value-codec.js';
import type { Declaration } from './declaration.js';

export interface Delete {
  readonly kind: 'delete';
  readonly keys: readonly string[];
}

export const deletion: Declaration<Delete> = {
  code: 2,
  keysOf: ({ keys }) => keys,
  check: ({ keys }) => checkKeys(keys),
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ kind: 'delete', keys: readKeys(reader) }),
};
