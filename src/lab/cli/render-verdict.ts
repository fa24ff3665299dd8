/**
 * Renders the verdict of `check`: VALID, UNDECIDED, or INVALID with the operations that cannot be
 * linearized.
 */

import { again } from '../../core/base/advice/index.ts';
import {
  formatHistoryEntry,
  statementsOf,
  type HistoryEntry,
  type HistoryOperation,
  type HistoryResult,
  type HistoryStatement,
  type Verdict,
} from '../checker/index.ts';
import type { Value } from '../../core/client/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { printable } from '../../core/base/text.ts';
import { quoteForMessage, renderTable, type JsonObject } from '../../cli/terminal/output.ts';
import { isValue } from '../../cli/terminal/render-value.ts';

/** The table shows this many statements of a transaction; `--json` shows all. */
const MAX_LISTED = 8;

export function describeVerdict(verdict: Verdict, entries: readonly HistoryEntry[]): string[] {
  const { operations, keys, unknown } = countsOf(entries);
  const on = keys === 1 ? '1 key' : `${keys} keys`;
  const counts = `${operations} operations on ${on}, ${unknown} of unknown outcome`;
  switch (verdict.kind) {
    case 'valid':
      return [`VALID: ${counts}`];
    case 'undecided':
      return [`UNDECIDED: ${counts}`];
    case 'invalid':
      return [
        `INVALID: key ${quoteForMessage(verdict.key)}: no order of these explains their answers`,
        ...windowTable(verdict.window),
      ];
  }
}

/** Undefined if the history is valid. */
export function verdictError(verdict: Verdict): OmnikvError | undefined {
  switch (verdict.kind) {
    case 'valid':
      return undefined;
    case 'undecided':
      return new OmnikvError('OMNIKV_UNDECIDED', verdict.reason, {
        suggestions: [again({ timeout: '10m' })],
      });
    case 'invalid': {
      const { key, window } = verdict;
      const message = `key ${quoteForMessage(key)}: ${window.length} operations have no order`;
      return new OmnikvError('OMNIKV_NOT_LINEARIZABLE', message);
    }
  }
}

export function verdictToJson(verdict: Verdict, entries: readonly HistoryEntry[]): JsonObject {
  const answer = { verdict: verdict.kind, ...countsOf(entries) };
  if (verdict.kind !== 'invalid') return answer;
  const window = verdict.window.map((entry) => JSON.parse(formatHistoryEntry(entry)) as unknown);
  return { ...answer, key: verdict.key, window };
}

function countsOf(entries: readonly HistoryEntry[]) {
  return {
    operations: entries.length,
    keys: new Set(entries.flatMap(({ operation }) => statementsOf(operation).map(({ key }) => key)))
      .size,
    unknown: entries.filter((entry) => entry.return === undefined).length,
  };
}

/** Lists the operations in call order, with times relative to the first call. */
function windowTable(window: readonly HistoryEntry[]): string[] {
  const sorted = [...window].sort((a, b) => a.call - b.call);
  const start = sorted[0]?.call ?? 0;
  const since = (time: number) => String(Math.round((time - start) * 1_000) / 1_000);
  return renderTable([
    ['CLIENT', 'CALL', 'RETURN', 'OPERATION'],
    ...sorted.map((entry) => [
      String(entry.client),
      since(entry.call),
      entry.return === undefined ? '-' : since(entry.return),
      `${operationText(entry.operation)} ${resultText(entry)}`,
    ]),
  ]);
}

/**
 * Formats an operation, such as `put 5 ifAbsent`. A single key is omitted because it is printed
 * above the table.
 */
function operationText(operation: HistoryOperation): string {
  if ('key' in operation) return statementText(operation);
  const parts = statementsOf(operation).map(
    (each) => `${printable(quoteForMessage(each.key, 20))}: ${statementText(each)}`,
  );
  return `${operation.kind} ${listText(parts)}`;
}

function listText(parts: readonly string[]): string {
  const rest = parts.length - MAX_LISTED;
  return `[${[...parts.slice(0, MAX_LISTED), ...(rest > 0 ? [`${rest} more`] : [])].join('; ')}]`;
}

function statementText({ kind, key: _, ...fields }: HistoryStatement): string {
  const words = Object.entries(fields).map(([name, field]: [string, unknown]) => {
    if (isValue(field)) return valueText(field);
    if (typeof field === 'bigint') return String(field);
    return field === true ? name : `${name} ${String(field)}`;
  });
  return [kind, ...words].join(' ');
}

function resultText({ return: end, result, at }: HistoryEntry): string {
  if (end === undefined) return '→ unknown';
  const outcome = result === undefined ? 'done' : outcomeText(result);
  return at === undefined ? `→ ${outcome}` : `→ ${outcome} at index ${at}`;
}

function outcomeText(result: HistoryResult): string {
  switch (result.kind) {
    case 'stored':
    case 'swapped':
      return 'ok';
    case 'value':
      return result.version === undefined
        ? valueText(result.value)
        : `${valueText(result.value)} (version ${result.version})`;
    case 'deleted':
      return result.wasPresent ? 'deleted' : 'was not there';
    case 'number':
      return String(result.value);
    case 'conditionFailed':
      return result.actual === undefined
        ? 'condition failed'
        : `condition failed: ${valueText(result.actual.value)}`;
    case 'notANumber':
      return 'not a number';
    case 'overflow':
    case 'underflow':
    case 'skipped':
      return result.kind;
    case 'guarded':
      return `${result.isMet ? 'met' : 'not met'}${result.wasPresent ? '' : ', was not there'}`;
    case 'touched':
      return result.wasPresent ? 'ok' : 'was not there';
    case 'results':
      return listText(
        result.results.map((each) => (each === undefined ? 'ok' : outcomeText(each))),
      );
    case 'aborted':
      return `aborted by statement ${result.statement}: ${outcomeText(result.result)}`;
  }
}

function valueText(value: Value | undefined): string {
  if (value === undefined) return 'nothing';
  if (value.kind === 'u64') return String(value.value);
  if (value.kind === 'text') return printable(quoteForMessage(value.value, 20));
  return `${value.value.length} bytes`;
}
