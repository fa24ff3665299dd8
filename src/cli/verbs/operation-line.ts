/**
 * A line in, operations out: words (`put a 5`) or one JSON object. `batch` and `shell` share it.
 */

import type { OmnikvError } from '../../core/errors.js';
import { LineError } from './line-error.js';
import { columnOf, splitLine } from './line-syntax.js';
import type { Statement } from './line-syntax.js';
import { parseObject } from './operation-object.js';
import { parseStatement } from './statement.js';
import type { KeyOperation } from './index.js';
import { quoteForMessage } from '../terminal/output.js';

export interface BadLine {
  readonly kind: 'bad';
  /** In characters, from 1. */
  readonly column: number;
  readonly error: OmnikvError;
}

export type ParsedOperation =
  | { readonly kind: 'operation'; readonly operation: KeyOperation; readonly warning?: string }
  | BadLine;

type SplitOperations =
  { readonly kind: 'statements'; readonly statements: readonly (Statement | 'object')[] } | BadLine;

/** One operation; undefined if the line is blank or a comment. */
export function parseOperationLine(line: string): ParsedOperation | undefined {
  const split = splitOperations(line);
  if (split.kind === 'bad') return split;
  const [statement, second] = split.statements;
  if (statement === undefined) return undefined;
  if (second === undefined) return parseOperation(line, statement);
  const at = line.lastIndexOf(';', second === 'object' ? 0 : second[0]!.at);
  const next = 'a line of its own for each operation; quotes around a ; that is meant';
  return badLine(line, new LineError(at, 'a line has one operation, and ; ends it', [next]));
}

/** The statements of a line of the shell, which may have words of their own there. */
export function splitOperations(line: string): SplitOperations {
  return attempt(line, (): SplitOperations => {
    // No word of ours begins with a brace.
    const isObject = /^[ \t]*\{/.test(line);
    return { kind: 'statements', statements: isObject ? ['object'] : splitLine(line) };
  });
}

export function parseOperation(line: string, statement: Statement | 'object'): ParsedOperation {
  return attempt(line, () => {
    if (statement === 'object') return { kind: 'operation', operation: parseObject(line) };
    const operation = parseStatement(statement);
    const word = statement.find(({ lostBackslashAt }) => lostBackslashAt !== undefined);
    if (word === undefined) return { kind: 'operation', operation };
    const warning =
      `column ${columnOf(line, word.lostBackslashAt!)}: a backslash was dropped, so the word is ` +
      `${quoteForMessage(word.text)}; to keep it, put the word in single quotes or write \\\\`;
    return { kind: 'operation', operation, warning };
  });
}

function attempt<Result>(line: string, work: () => Result): Result | BadLine {
  try {
    return work();
  } catch (error) {
    if (error instanceof LineError) return badLine(line, error);
    throw error;
  }
}

function badLine(line: string, { at, message, code, suggestions }: LineError): BadLine {
  const next = suggestions.length > 0 ? suggestions : ['omnikv batch --help has the syntax'];
  const error = new LineError(at, message, next, code);
  return { kind: 'bad', column: columnOf(line, at), error };
}
