/**
 * The flags of `import` and `undo`, in groups. Their types, the checks of which flag suits which source,
 * and the digest that recognises a repeated replacement all derive from these groups.
 */

import { boolean, option, string } from '@oclif/core/flags';
import type { FlagInput, InferredFlags } from '@oclif/core/interfaces';
import { IMPORT_FORMATS, QUOTINGS } from '../formats/index.ts';
import { bucketFlags } from '../../backup/cli/bucket-flags.ts';
import { databaseFlag } from '../../../cli/base/flags.ts';
import { noEncryptFlag } from '../../backup/cli/key-file-flag.ts';
import { momentFlags } from '../../backup/cli/moment-flags.ts';

/** The parsed values of a group. oclif leaves a switch undefined if it is not given. */
type ValuesOf<Group extends () => FlagInput> = Readonly<
  Partial<Omit<InferredFlags<ReturnType<Group>>, 'json'>>
>;

const FORMATS = [...IMPORT_FORMATS, 'rdb'] as const;

export function textFlags() {
  return {
    encoding: string({
      description: 'the encoding of the file, such as windows-1252 (its byte order mark, or UTF-8)',
      helpValue: 'NAME',
    }),
    delimiter: string({ description: 'the separator of a table (detected)', helpValue: 'CHAR' }),
    quoting: option({ options: QUOTINGS })({
      description: 'how a table is quoted: double, backslash or none (detected)',
      helpValue: 'NAME',
    }),
    header: boolean({ description: 'whether a table has a header row (detected)', allowNo: true }),
    'key-column': string({ description: 'the column or field with the keys', helpValue: 'NAME' }),
    'value-column': string({
      description: 'the column or field with the values',
      helpValue: 'NAME',
    }),
  };
}

/** The flags for a backup, an archive or an export. */
export function stateFlags() {
  return {
    'keep-deadlines': boolean({
      description: 'do not shorten TTLs by the age of the backup or export',
    }),
  };
}

/** All flags that decide which keys and values a source yields. */
export function contentFlags() {
  return {
    format: option({ options: FORMATS })({
      description: `one of ${FORMATS.join(', ')} (detected)`,
      helpValue: 'NAME',
    }),
    prefix: string({ description: 'put this before every key', helpValue: 'TEXT' }),
    ...textFlags(),
    ...momentFlags(),
    ...stateFlags(),
  };
}

export function redisUrlFlags() {
  return {
    'password-file': string({
      description: 'a file with the password of the Redis (REDISCLI_AUTH)',
      helpValue: 'FILE',
    }),
    'allow-changes': boolean({ description: 'import a Redis even if it changes meanwhile' }),
    'redis-ca': string({ description: 'the authority to trust for rediss://', helpValue: 'FILE' }),
  };
}

export function skipFlag() {
  return {
    'skip-unsupported': boolean({ description: 'leave out what cannot be imported' }),
  };
}

export function selectionFlags() {
  return {
    db: databaseFlag('select only this database'),
    only: string({ description: 'select only the keys with this prefix', helpValue: 'PREFIX' }),
  };
}

/** The flags for the file of the replaced keys. `preset` names the default place in the help. */
export function saveFlags(preset = '') {
  const description = `a new file for the replaced keys, or a directory or bucket for one${preset}`;
  return {
    save: string({ description, helpValue: 'PLACE' }),
    ...noEncryptFlag(),
    ...bucketFlags(),
  };
}

/** The flags of a replacement. A merge has only those of `saveFlags`. */
export function replacementFlags() {
  return {
    ...selectionFlags(),
    ...saveFlags(' (the working directory)'),
    yes: boolean({ description: 'replace without asking' }),
  };
}

export function dryRunFlag() {
  return { 'dry-run': boolean({ description: 'validate, count and compare, but write nothing' }) };
}

export type SourceFlags = ValuesOf<typeof contentFlags> &
  ValuesOf<typeof redisUrlFlags> &
  ValuesOf<typeof dryRunFlag>;

export type SaveFlags = ValuesOf<typeof saveFlags>;

export type ReplacementFlags = ValuesOf<typeof replacementFlags>;

/** Returns the name and value of each flag of the group that the user has given. */
export function givenFlags(flags: object, group: object): [name: string, value: unknown][] {
  return Object.entries(flags).filter(([name, value]) => name in group && value !== undefined);
}
