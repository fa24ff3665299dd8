/**
 * Rejects command lines in which oclif would silently give a word another role than it was meant
 * to have. oclif reads `del a --json=true` as `del a --json true`, which deletes the key "true".
 */

import { OmnikvError } from '../../core/base/errors.ts';
import { quoteForMessage } from '../terminal/output.ts';

interface FlagSyntax {
  readonly type: string;
  readonly char?: string;
  readonly allowNo?: boolean;
  /** In brackets if the value is optional. */
  readonly helpValue?: string | string[] | undefined;
}

export interface Syntax {
  readonly flags: Readonly<Record<string, FlagSyntax>>;
  readonly args: Readonly<Record<string, { readonly multiple?: boolean }>>;
}

interface KnownFlag {
  readonly name: string;
  readonly type: string;
  readonly isValueOptional: boolean;
}

/** Maps each way to write a flag, such as `-f` or `--no-wait`, to that flag. */
export function spellingsOf({ flags }: Syntax): ReadonlyMap<string, KnownFlag> {
  const spellings = new Map<string, KnownFlag>();
  for (const [name, { type, char, allowNo, helpValue }] of Object.entries(flags)) {
    const flag = { name, type, isValueOptional: String(helpValue).startsWith('[') };
    spellings.set(`--${name}`, flag);
    if (char !== undefined) spellings.set(`-${char}`, flag);
    if (allowNo === true) spellings.set(`--no-${name}`, flag);
  }
  return spellings;
}

export function checkFlags(argv: readonly string[], syntax: Syntax): void {
  const spellings = spellingsOf(syntax);
  const acceptsMany = Object.values(syntax.args).some(({ multiple }) => multiple);
  let hasArgument = false;
  for (let at = 0; at < argv.length && argv[at] !== '--'; at += 1) {
    const [word, next = ''] = [argv[at]!, argv[at + 1]];
    const { flag, value } = splitFlag(word, spellings);
    const known = spellings.get(flag);
    if (known === undefined) hasArgument ||= !word.startsWith('-');
    else if (known.type === 'boolean') {
      if (value !== undefined) throw takesNoValue(flag, value);
      // In `del a --json true`, nothing else would reject the extra word.
      if (acceptsMany && hasArgument && /^(?:true|false)$/.test(next)) {
        throw takesNoValue(flag, next, `if ${next} is an argument, write it before ${flag}`);
      }
    } else if (value === undefined && !known.isValueOptional) {
      // oclif notices a missing value before `--dir DIR`, but not before `--dir=DIR`.
      if (next.startsWith('--') && next.includes('=') && spellings.has(next.split('=', 1)[0]!)) {
        throw new OmnikvError(
          'OMNIKV_USAGE',
          `${flag} needs a value, but is followed by the flag ${quoteForMessage(next)}`,
          {
            suggestions: [`${flag}=VALUE accepts a value that looks like a flag`],
          },
        );
      }
      at += 1;
    }
  }
}

/**
 * Splits a word into a flag and its value. For grouped short flags, as in `-fn5`, returns the last
 * flag.
 */
export function splitFlag(
  word: string,
  spellings: ReadonlyMap<string, KnownFlag>,
): { readonly flag: string; readonly value: string | undefined } {
  const [, flag = '', value] =
    /^(--[^=]+)(?:=(.*))?$/s.exec(word) ?? /^(-[^-])(.+)?$/s.exec(word) ?? [];
  const isGroup =
    flag.length === 2 &&
    spellings.get(flag)?.type === 'boolean' &&
    value !== undefined &&
    spellings.has(`-${value[0]}`);
  return isGroup ? splitFlag(`-${value}`, spellings) : { flag, value };
}

function takesNoValue(flag: string, value: string, ...more: readonly string[]): OmnikvError {
  return new OmnikvError(
    'OMNIKV_USAGE',
    `${flag} takes no value, but got ${quoteForMessage(value)}`,
    {
      suggestions: [`write ${flag} alone, or omit it`, ...more],
    },
  );
}
