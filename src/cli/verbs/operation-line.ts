/**
 * Parses a line of `batch` or `shell` into operations. A line is words (`put a 5`) or one JSON
 * object.
 */

import { advice, omnikv, type Advice } from '../../core/base/advice/index.ts';
import { adviceOf, type OmnikvError } from '../../core/base/errors.ts';
import { LineError } from '../syntax/line-error.ts';
import { columnOf, splitLine } from '../syntax/line-syntax.ts';
import type { Statement } from '../syntax/line-syntax.ts';
import { isObjectLine, readObject } from '../syntax/read-object.ts';
import { backslashWarning, readStatement } from '../syntax/read-statement.ts';
import { VERBS, VERB_NAMES, type KeyOperation } from './index.ts';
import { nearest } from '../../core/base/text.ts';
import { COMMAND_GROUPS } from '../base/command-groups.ts';
import { OTHER_WORDS } from '../base/other-words.ts';
import { quoteForMessage } from '../terminal/output.ts';

export interface BadLine {
  readonly kind: 'bad';
  /** In characters, from 1. */
  readonly column: number;
  readonly error: OmnikvError;
}

export type ParsedOperation =
  | {
      readonly kind: 'operation';
      readonly operation: KeyOperation;
      readonly warning?: string;
      /** Set by the first line of an export. */
      readonly exportedCount?: number | undefined;
    }
  | BadLine;

type SplitOperations =
  | { readonly kind: 'statements'; readonly statements: readonly (Statement | 'object')[] }
  | BadLine;

/** Parses a line with one operation. Returns undefined if the line is blank or a comment. */
export function parsePlainLine(line: string): ParsedOperation | undefined {
  const split = splitOperations(line);
  if (split.kind === 'bad') return split;
  const [statement, second] = split.statements;
  if (statement === undefined) return undefined;
  if (second === undefined) return parseOperation(line, statement);
  const at = line.lastIndexOf(';', second === 'object' ? 0 : second[0]!.at);
  const next = 'put each operation on its own line, or quote a literal ;';
  return badLine(line, new LineError(at, 'a line has one operation, and ; ends it', [next]));
}

/**
 * Splits a line into statements without parsing them, because the shell also has words of its own,
 * such as `help`.
 */
export function splitOperations(line: string): SplitOperations {
  return attempt(line, (): SplitOperations => {
    return { kind: 'statements', statements: isObjectLine(line) ? ['object'] : splitLine(line) };
  });
}

export function parseOperation(line: string, statement: Statement | 'object'): ParsedOperation {
  return attempt(line, () => {
    if (statement === 'object') return { kind: 'operation', operation: readObject(VERBS, line) };
    const operation = parseStatement(statement);
    const inner = operation.kind === 'change' ? operation.warning : undefined;
    const warning = backslashWarning(line, statement) ?? inner;
    return { kind: 'operation', operation, ...(warning !== undefined && { warning }) };
  });
}

/**
 * Parses one statement, or throws LineError. A leading `omnikv` is ignored, so that suggested
 * commands can be pasted.
 */
function parseStatement(statement: Statement): KeyOperation {
  const words = statement[0]?.text === 'omnikv' ? statement.slice(1) : statement;
  const [first] = words;
  if (first === undefined) {
    throw new LineError(statement[0]?.at ?? 0, 'an operation is missing', [verbList()]);
  }
  const verb = VERBS.get(first.text);
  if (verb === undefined) {
    const message = `there is no operation ${quoteForMessage(first.text)}`;
    throw new LineError(first.at, message, [nextFor(first.text)]);
  }
  return readStatement(verb, first, words.slice(1));
}

function nextFor(word: string): Advice {
  const isCommand = COMMAND_GROUPS.some(({ commands }) => commands.includes(word));
  if (isCommand) return `omnikv ${word} is a command of its own`;
  const other = OTHER_WORDS.get(word.toLowerCase());
  if (other !== undefined) return other.next;
  const guess = nearest(word, VERB_NAMES);
  return guess === undefined ? verbList() : `did you mean ${guess}?`;
}

function verbList(): string {
  return `the operations are ${VERB_NAMES.join(', ')}`;
}

function attempt<Result>(line: string, work: () => Result): Result | BadLine {
  try {
    return work();
  } catch (error) {
    if (error instanceof LineError) return badLine(line, error);
    throw error;
  }
}

export function badLine(line: string, bad: LineError): BadLine {
  const { at, message, code } = bad;
  const suggestions = adviceOf(bad);
  const next =
    suggestions.length > 0 ? suggestions : [advice`for the syntax: ${omnikv`batch --help`}`];
  const error = new LineError(at, message, next, code);
  return { kind: 'bad', column: columnOf(line, at), error };
}
