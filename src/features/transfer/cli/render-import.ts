/** What commands say about the keys that they replace, keep or skip. */

import { advice, again, type Advice, type FlagChanges } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import {
  describeLibraries,
  type ImportData,
  type ImportMode,
  type Mixture,
} from '../import/index.ts';
import { quoteKey, type KeyPlace } from '../../redis/key-readers/key-piece.ts';
import { counted } from '../../../cli/terminal/counted.ts';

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

/** How to go on after an import has stopped half-way. `flags` are those that a further merge must change. */
export function resumeAdvice(mode: ImportMode, flags: FlagChanges): Advice {
  const whole = 'Each key is stored whole or not at all.';
  return mode === 'merge'
    ? advice`${whole} To finish, which overwrites the imported keys again: ${again(flags)}`
    : advice`${whole} To add the remaining keys, and any that clients have deleted meanwhile: ${again({ 'keep-existing': true })}`;
}

/** The refusal of a copy. */
export function mixingError(mixture: Mixture, data: ImportData): OmnikvError {
  const { different, extra, missing, libraries } = mixture;
  const ways = [
    advice`To resume an interrupted import, or to add the missing keys even if clients have deleted them: ${again({ 'keep-existing': true })}`,
    advice`To overwrite the keys that both have, save them in a file, and keep the others: ${again({ merge: true })}`,
  ];
  const other = [
    ...(different.count > 0
      ? [`it has another value or expiry for ${listFewKeys(different)}`]
      : []),
    ...(extra.count > 0 ? [`the source lacks ${listFewKeys(extra)}`] : []),
    ...(libraries.length > 0 ? [`it has other code for ${describeLibraries(libraries)}`] : []),
  ];
  const found = missing.count > 0 ? [...other, `it lacks ${listFewKeys(missing)}`] : other;
  const state =
    other.length > 0 ? 'already holds other data' : 'has had keys of this source before';
  if (data.isPartial !== true && data.shortfall === undefined && data.keyCount > 0)
    ways.unshift(
      advice`To make the cluster equal to the source, and save its current keys in a file: ${again({ replace: true })}`,
    );
  return new OmnikvError(
    'OMNIKV_DATA_DIFFERS',
    `the cluster ${state}, so nothing is imported: ${found.join('; ')}`,
    {
      suggestions: [
        'If your application has already moved to this cluster, import nothing.',
        ...ways,
      ],
    },
  );
}
