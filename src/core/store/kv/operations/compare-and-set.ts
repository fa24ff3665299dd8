/** compareAndSet replaces a value that equals the expected one. The key keeps its expiry (V6). */

import { BASE_LEVEL } from '../model/format-constants.ts';
import { checkKey, checkPair } from '../model/validate.ts';
import { readKey, readValue, writeKey, writeValue } from '../model/value-codec.ts';
import type { Value } from '../model/value.ts';
import type { Declaration } from '../model/declaration.ts';

export interface CompareAndSet {
  readonly kind: 'compareAndSet';
  readonly key: string;
  readonly expected: Value;
  readonly replacement: Value;
}

export type CompareAndSetReply = 'swapped' | 'conditionFailed' | 'quotaExceeded';

export const compareAndSet: Declaration<CompareAndSet> = {
  encodings: [
    {
      code: 4,
      level: BASE_LEVEL,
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
    },
  ],
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: ({ key, expected, replacement }) => checkKey(key) ?? checkPair(expected, replacement),
  mayGrow: () => true,
  ttlCount: () => 0,
};
