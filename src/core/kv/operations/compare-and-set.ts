/**
 * compareAndSet: replaces a value that equals the expected one, in kind and in content.
 */

import { checkKey, checkPair } from '../model/validate.js';
import type { Value } from '../model/value.js';
import { readKey, readValue, writeKey, writeValue } from '../model/value-codec.js';
import type { Declaration } from './declaration.js';

export interface CompareAndSet {
  readonly kind: 'compareAndSet';
  readonly key: string;
  readonly expected: Value;
  readonly replacement: Value;
}

export const compareAndSet: Declaration<CompareAndSet> = {
  code: 4,
  keysOf: ({ key }) => [key],
  check: ({ key, expected, replacement }) => checkKey(key) ?? checkPair(expected, replacement),
  write: (writer, { key, expected, replacement }) => {
    writeKey(writer, key);
    writeValue(writer, expected);
    writeValue(writer, replacement);
  },
  read: (reader) => ({
    kind: 'compareAndSet',
    key: readKey(reader),
    expected: readValue(reader),
    replacement: readValue(reader),
  }),
};
