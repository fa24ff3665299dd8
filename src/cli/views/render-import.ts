/** What commands say about the keys that they replace, keep or skip. */

import { advice, again } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { printable } from '../../core/base/text.js';
import {
  describeLibraries,
  type ImportData,
  type ImportMode,
  type Mixture,
} from '../../core/tools/import/index.js';
import { quoteKey, type KeyPlace } from '../../core/tools/redis-transfer/key-piece.js';
import { counted } from '../terminal/counted.js';

interface SomeKeys {
  readonly count: number;
  readonly named: readonly KeyPlace[];
}

const EXAMPLE_COUNT = 5;

/** Returns a phrase such as `3 existing keys: "a", "b" (database 2) and 1 more`. */
export function listKeys({ count, named }: SomeKeys, noun = 'key'): string {
  const names = named.map(({ db, key }) => quoteKey(key) + (db === 0 ? '' : ` (database ${db})`));
  const more = count > named.length ? ` and ${count - named.length} more` : '';
  return printable(`${counted(count, noun)}: ${names.join(', ')}${more}`);
}

/** Like `listKeys`, with only a few names. */
export function listFewKeys({ count, named }: SomeKeys, noun?: string): string {
  return listKeys({ count, named: named.slice(0, EXAMPLE_COUNT) }, noun);
}

/** What a repeat does after an import has stopped half-way. */
export const REPEAT_ADVICE: Readonly<Record<ImportMode, string>> = {
  copy: 'Each key is stored whole or not at all. The same command adds the remaining keys.',
  keep: 'A repeat adds the remaining keys, and also those that clients have deleted meanwhile.',
  merge:
    'Each key is stored whole or not at all. A repeat overwrites the imported keys again, and loses ' +
    'what clients have written to them meanwhile; --keep-existing adds only the missing keys.',
};

/** The refusal of a copy. */
export function mixingError(
  { different, extra, libraries }: Mixture,
  data: ImportData,
): OmnikvError {
  const ways = [
    advice`To add only the keys that the cluster lacks, even if its clients have deleted them: ${again({ 'keep-existing': true })}`,
    advice`To overwrite the keys that both have, without saving them, and keep the others: ${again({ merge: true })}`,
  ];
  const found = [
    ...(different.count > 0
      ? [`it has another value or expiry for ${listFewKeys(different)}`]
      : []),
    ...(extra.count > 0 ? [`the source lacks ${listFewKeys(extra)}`] : []),
    ...(libraries.length > 0 ? [`it has other code for ${describeLibraries(libraries)}`] : []),
  ];
  if (data.isPartial !== true && data.shortfall === undefined && data.keyCount > 0)
    ways.unshift(
      advice`To make the cluster equal to the source, and save its current keys in a file: ${again({ replace: true })}`,
    );
  return new OmnikvError(
    'OMNIKV_DATA_DIFFERS',
    `the cluster already holds other data, so nothing is imported: ${found.join('; ')}`,
    {
      suggestions: [
        'If your application has already moved to this cluster, import nothing.',
        ...ways,
      ],
    },
  );
}
