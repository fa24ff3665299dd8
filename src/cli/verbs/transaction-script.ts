/**
 * The text of a transaction: checks (preconditions on keys), then statements (reads and writes).
 * Each line has any number of these separated by `;`, or one JSON object, as in `shell`.
 */

import { omnikv } from '../../core/base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../core/base/errors.ts';
import {
  MAX_TRANSACTION_CHECKS,
  MAX_TRANSACTION_KEYS,
} from '../../core/store/kv/model/format-constants.ts';
import {
  checkOperation,
  type Check,
  type KeyOperation,
  type BasicStatement,
  type Statement,
  type Transaction,
} from '../../core/store/kv/operations/index.ts';
import type { Guard } from '../../core/store/kv/old-logs/guard.ts';
import type { Read } from '../../core/store/kv/operations/statements.ts';
import { quoteForMessage } from '../terminal/output.ts';
import { valueToLine } from '../terminal/render-value.ts';
import { EXPIRE } from './expire.ts';
import { formatRequest } from '../syntax/format-request.ts';
import { LineError } from '../syntax/line-error.ts';
import { quoteWord, splitLine, type Word } from '../syntax/line-syntax.ts';
import { isObjectLine, readObject } from '../syntax/read-object.ts';
import { backslashWarning, readStatement } from '../syntax/read-statement.ts';
import { KEY, usageOf, type Syntax } from '../syntax/verb.ts';
import { conditionOf, KIND_FLAGS, type Write } from './write-verb.ts';
import { CAS, DECR, DEL, INCR, PUT } from './writes.ts';

type KeyCheck = Extract<Check, { kind: 'key' }>;
export type BasicTransaction = Transaction<BasicStatement>;
type Part = KeyCheck | BasicStatement;

export const WRITE_OF: Readonly<Record<KeyOperation['kind'], Write>> = {
  put: PUT.statement,
  delete: DEL.statement,
  increment: INCR.statement,
  decrement: DECR.statement,
  compareAndSet: CAS.statement,
  touch: EXPIRE.statement,
};

const CHECK_ARGS = {
  key: KEY,
  value: { type: 'value', description: 'the value that the key must hold' },
} as const;

const CHECK_FLAGS = {
  ...KIND_FLAGS,
  version: { type: 'count', description: 'the version that the key must have', placeholder: 'N' },
  absent: { type: 'switch', description: 'the key must have no value', excludes: 'version' },
  present: { type: 'switch', description: 'the key must have a value', excludes: 'absent' },
} as const;

const CHECK: Syntax<KeyCheck, typeof CHECK_ARGS, typeof CHECK_FLAGS> = {
  name: 'check',
  args: CHECK_ARGS,
  flags: CHECK_FLAGS,
  build: ({ key, value, version, absent, present }) => {
    const condition = conditionOf({
      ifValue: value,
      ifVersion: version,
      ifAbsent: absent,
      ifPresent: present,
    });
    const hasFlag = version !== undefined || absent === true || present === true;
    if (condition !== undefined && (value === undefined || !hasFlag))
      return { kind: 'key', key, condition };
    const message = 'check needs exactly one of VALUE, --version N, --absent and --present';
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [usageOf(CHECK)] });
  },
  valuesOf: ({ key, condition }) => ({
    key,
    value: condition.kind === 'equal' ? condition.value : undefined,
    version: condition.kind === 'version' ? condition.version : undefined,
    absent: condition.kind === 'absent',
    present: condition.kind === 'present',
  }),
};

const READ: Syntax<Read, { key: typeof KEY }> = {
  name: 'get',
  args: { key: KEY },
  flags: {},
  build: ({ key }) => ({ kind: 'read', key }),
  valuesOf: ({ key }) => ({ key }),
};

const SYNTAXES: readonly Syntax<Part>[] = [CHECK, READ, ...Object.values(WRITE_OF)];
const SYNTAX_NAMED = new Map(SYNTAXES.map((syntax) => [syntax.name, syntax]));

const EXAMPLE = omnikv`transaction ${'check a 5; incr a; put b 6'}`;

export interface ParsedScript {
  readonly operation: BasicTransaction;
  readonly warning: string | undefined;
}

/** Throws an OmnikvError that names the statement by its number, counted from 1. */
export function parseScript(script: string): ParsedScript {
  const checks: Check[] = [];
  const statements: BasicStatement[] = [];
  let warning: string | undefined;
  const place = () => `statement ${checks.length + statements.length + 1}`;
  const add = (part: Part): void => {
    if (part.kind !== 'key') statements.push(failingIfMissing(part));
    else if (statements.length === 0) checks.push(part);
    else {
      const message = 'a check sees the state before the transaction, so checks must come first';
      throw new LineError(0, message, ['move the check before all other statements']);
    }
  };
  for (const line of script.split(/\r?\n/)) {
    // The size check below rejects the transaction, whatever the remaining lines hold.
    if (checks.length > MAX_TRANSACTION_CHECKS || statements.length > MAX_TRANSACTION_KEYS) break;
    try {
      if (isObjectLine(line)) add(readObject(SYNTAX_NAMED, line));
      else {
        for (const words of splitLine(line)) {
          const lost = backslashWarning(line, words);
          if (lost !== undefined) warning ??= `${place()}, ${lost}`;
          add(readPart(words));
        }
      }
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      const { code, message } = error;
      const suggestions = adviceOf(error);
      throw new OmnikvError(code, `${place()}: ${message}`, { suggestions });
    }
  }
  if (checks.length + statements.length === 0) {
    throw new OmnikvError('OMNIKV_USAGE', 'the transaction has no statements', {
      suggestions: [EXAMPLE],
    });
  }
  const operation: BasicTransaction = { kind: 'transaction', checks, statements, onError: 'abort' };
  const violation = checkOperation(operation);
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
  return { operation, warning };
}

function readPart(words: readonly Word[]): Part {
  const [first, ...rest] = words as readonly [Word, ...Word[]];
  const syntax = SYNTAX_NAMED.get(first.text);
  if (syntax === undefined) {
    throw new LineError(first.at, `a transaction cannot contain ${quoteForMessage(first.text)}`, [
      `its statements are ${[...SYNTAX_NAMED.keys()].join(', ')}`,
    ]);
  }
  // `check KEY N --version` means `check KEY --version N`.
  const [key, version, flag, extra] = rest;
  const isFlagLast = flag?.text === '--version' && !flag.isQuoted && extra === undefined;
  return readStatement(
    syntax,
    first,
    syntax === CHECK && isFlagLast ? [key!, flag, version!] : rest,
  );
}

/**
 * Makes `expire` fail for a missing key, as the command does. The state machine does not count a
 * missing key as a failure, so this adds the condition that the key exists.
 */
function failingIfMissing(statement: BasicStatement): BasicStatement {
  if (statement.kind !== 'touch' || statement.condition !== undefined) return statement;
  return { ...statement, condition: { kind: 'present' } };
}

/** The inverse of `parseScript`. It also prints what only the client library or the Redis gateway can send. */
export function formatScript({ checks, statements, onError }: Transaction): string {
  const parts = [...checks, ...statements].map(formatPart);
  if (onError === 'continue') parts.push('# failed statements are skipped');
  return parts.join(parts.some(isObjectLine) ? '\n' : '; ');
}

export function formatPart(part: Check | Statement): string {
  if (part.kind === 'held') return `check --ticket ${part.ticket}`;
  if (part.kind === 'key') return formatRequest(CHECK, part);
  if (part.kind === 'guard') return formatGuard(part);
  if (part.kind === 'copy') return `copy ${quoteWord(part.from)} ${quoteWord(part.key)}`;
  if (part.kind === 'prolong') return `prolong ${quoteWord(part.key)} ${part.byMs}ms`;
  if (part.kind === 'add') return `add ${quoteWord(part.key)} ${part.by}${formatSkips(part.skips)}`;
  return part.kind === 'read'
    ? formatRequest(READ, part)
    : formatRequest(WRITE_OF[part.kind], part);
}

function formatGuard({ key, test, isNegated, skips }: Guard): string {
  let words = '--present';
  if (test.kind === 'sameBytes') words = `--bytes ${quoteWord(valueToLine(test.value))}`;
  else if (test.kind === 'expiresWithin') words = `--expires-within ${test.ms}ms`;
  return `guard ${quoteWord(key)} ${isNegated ? '--not ' : ''}${words}${formatSkips(skips)}`;
}

function formatSkips(skips: number): string {
  return skips === 0 ? '' : ` --else-skip ${skips}`;
}
