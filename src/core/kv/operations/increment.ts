/**
 * increment: adds to a number. A missing key counts from 0.
 */

import { checkKey, checkU64, refuse } from '../model/validate.js';
import { readKey, writeKey } from '../model/value-codec.js';
import type { Declaration } from './declaration.js';

export interface Increment {
  readonly kind: 'increment';
  readonly key: string;
  readonly by: bigint;
}

export const increment: Declaration<Increment> = {
  code: 3,
  keysOf: ({ key }) => [key],
  check: ({ key, by }) => checkKey(key) ?? checkU64(by),
  write: (writer, { key, by }) => {
    writeKey(writer, key);
    refuse(checkU64(by));
    writer.u64(by);
  },
  read: (reader) => ({ kind: 'increment', key: readKey(reader), by: reader.u64() }),
};
