/** What commands say about the keys that they replace, keep or skip. */

import { printable } from '../../core/base/text.js';
import { quoteKey, type KeyPlace } from '../../core/tools/redis-transfer/key-piece.js';
import { counted } from '../terminal/counted.js';

interface SomeKeys {
  readonly count: number;
  readonly named: readonly KeyPlace[];
}

/** Returns a phrase such as `3 existing keys: "a", "b" (database 2) and 1 more`. */
export function listKeys({ count, named }: SomeKeys, noun = 'key'): string {
  const names = named.map(({ db, key }) => quoteKey(key) + (db === 0 ? '' : ` (database ${db})`));
  const more = count > named.length ? ` and ${count - named.length} more` : '';
  return printable(`${counted(count, noun)}: ${names.join(', ')}${more}`);
}

/** A repeat is harmless only while no client uses the imported keys, which the command cannot know. */
export function repeatAdvice(keepsExisting: boolean): string {
  return keepsExisting
    ? 'A repeat adds the remaining keys, and also those that clients have deleted meanwhile.'
    : 'Each key is stored whole or not at all. A repeat overwrites the imported keys again, and loses ' +
        'what clients have written to them meanwhile; --keep-existing adds only the missing keys.';
}
