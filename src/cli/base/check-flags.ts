/**
 * Rejects command lines in which oclif would silently give a word another role than it was meant
 * to have. oclif reads `del a --json=true` as `del a --json true`, which deletes the key "true".
 */

import { OmnikvError } from '../../core/base/errors.js';
import { quoteForMessage } from '../terminal/output.js';

interface FlagSyntax {
  readonly type: string;
  readonly char?: string;
  readonly allowNo?: boolean;
  /** In brackets if the value is optional. */
  readonly helpValue?: string | string[] | undefined;
}

interface Syntax {
  readonly flags: Readonly<Record<string, FlagSyntax>>;
  readonly args: Readonly<Record<string, { readonly multiple?: boolean }>>;
}

export function checkFlags(argv: readonly string[], { flags, args }: Syntax): void {
  const types = new Map<string, string>();
  for (const [name, { type, char, allowNo }] of Object.entries(flags)) {
    types.set(`--${name}`, type);
    if (char !== undefined) types.set(`-${char}`, type);
    if (allowNo === true) types.set(`--no-${name}`, type);
  }
  const acceptsMany = Object.values(args).some(({ multiple }) => multiple);
  let hasArgument = false;
  for (let at = 0; at < argv.length && argv[at] !== '--'; at += 1) {
    const [word, next = ''] = [argv[at]!, argv[at + 1]];
    const { flag, value } = splitFlag(word, types);
    const type = types.get(flag);
    if (type === undefined) hasArgument ||= !word.startsWith('-');
    else if (type === 'boolean') {
      if (value !== undefined) throw takesNoValue(flag, value);
      // In `del a --json true`, nothing else would reject the extra word.
      if (acceptsMany && hasArgument && /^(?:true|false)$/.test(next)) {
        throw takesNoValue(flag, next, `if ${next} is an argument, write it before ${flag}`);
      }
    } else if (value === undefined && !String(flags[flag.slice(2)]?.helpValue).startsWith('[')) {
      // oclif notices a missing value before `--dir DIR`, but not before `--dir=DIR`.
      if (next.startsWith('--') && next.includes('=') && types.has(next.split('=', 1)[0]!)) {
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
function splitFlag(
  word: string,
  types: ReadonlyMap<string, string>,
): { readonly flag: string; readonly value: string | undefined } {
  const [, flag = '', value] =
    /^(--[^=]+)(?:=(.*))?$/s.exec(word) ?? /^(-[^-])(.+)?$/s.exec(word) ?? [];
  const isGroup =
    flag.length === 2 &&
    types.get(flag) === 'boolean' &&
    value !== undefined &&
    types.has(`-${value[0]}`);
  return isGroup ? splitFlag(`-${value}`, types) : { flag, value };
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
