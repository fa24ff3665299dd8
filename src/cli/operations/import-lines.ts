/**
 * Lines of operations as `import` reads them: everything that `batch` accepts, and also puts whose
 * value is any JSON, and the summary line that ends the output of `export --json`.
 */

import { OmnikvError } from '../../core/base/errors.js';
import {
  FormatError,
  readJsonLine,
  RedisRecordError,
  type KeyRecord,
} from '../../core/tools/formats/index.js';
import type { KeyOperation } from '../verbs/index.js';
import { parseOperationLine, type ParsedOperation } from '../verbs/operation-line.js';

/** JSON.parse may round a number with a fraction or an exponent to a whole one. */
const INEXACT_VALUE = /"value"\s*:\s*-?\d+[.eE]/;

export function putOf({ key, value, ttlMs }: KeyRecord): KeyOperation {
  const operation = { kind: 'put', key, value, condition: undefined, ttlMs } as const;
  return { kind: 'change', operation, requestId: undefined, node: undefined };
}

export function isOperation(line: string): boolean {
  // A TSV file of settings may well have a row `quota<TAB>512MiB`, which must not set the quota.
  return !/^\s*quota\b/.test(line) && parseOperationLine(line)?.kind === 'operation';
}

export function parseImportLine(line: string): ParsedOperation | undefined {
  const parsed = parseOperationLine(line);
  if (!/^\s*\{/.test(line) || (parsed?.kind !== 'bad' && !INEXACT_VALUE.test(line))) return parsed;
  try {
    const [record, second] = readJsonLine(line);
    if (second !== undefined) return parsed;
    return record && { kind: 'operation', operation: putOf(record) };
  } catch (error) {
    if (error instanceof RedisRecordError) {
      const rejection = new OmnikvError('OMNIKV_USAGE', error.message, {
        suggestions: [...error.advice],
      });
      return { kind: 'bad', column: 1, error: rejection };
    }
    if (error instanceof FormatError) return parsed;
    throw error;
  }
}

/**
 * Converts a line into key records, for an import that is validated before anything is written.
 * Such an import can hold only unconditional puts.
 */
export function recordsOfLine(text: string, line: number): readonly KeyRecord[] {
  const parsed = parseImportLine(text);
  if (parsed === undefined) return [];
  if (parsed.kind === 'bad') {
    throw new FormatError(line, parsed.error.message, ...parsed.error.suggestions);
  }
  const change = parsed.operation.kind === 'change' ? parsed.operation.operation : undefined;
  if (change?.kind === 'put' && change.condition === undefined && change.ttlMs !== 'keep') {
    return [{ key: change.key, value: change.value, ttlMs: change.ttlMs }];
  }
  const message = '--prefix, --dry-run and --encoding work only if every operation is a plain put';
  throw new FormatError(line, message, 'omnikv batch FILE runs any operation');
}
