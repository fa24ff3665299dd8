/** The fields `ttlFrom` and `exportedRecords`, by which an export keeps its deadlines and shows whether it is whole. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { parseJson } from '../../../core/base/json.ts';
import type { Times } from '../../redis/key-readers/key-piece.ts';
import { FormatError, quoted, wholeNumberOf } from './record.ts';

/** An export has fewer records than its first one states. */
export interface Shortfall {
  readonly foundCount: number;
  readonly exportedCount: number;
  /** False if the last record is there, which shows that a filter and not a cut has removed the others. */
  readonly lacksEnd: boolean;
}

/** The `exportedRecords` of the last record, unless that is also the first. */
export const END_OF_EXPORT = 0;

export const SHORTFALL_ADVICE = [
  'The export was probably cut short. Use a whole one.',
  "If you have removed records on purpose, remove exportedRecords from the first one: jq -c 'del(.exportedRecords)', or empty that cell of a CSV file.",
] as const;

/** Adds up the `exportedRecords` of an input, which may be several exports that were joined with `cat`. */
export class StatedRecords {
  #exportedCount = 0;
  #unendedCount = 0;

  add(recordCount: number): void {
    this.#exportedCount += recordCount;
    if (recordCount === END_OF_EXPORT) this.#unendedCount -= 1;
    else if (recordCount > 1) this.#unendedCount += 1;
  }

  shortfallOf(foundCount: number): Shortfall | undefined {
    if (foundCount >= this.#exportedCount) return undefined;
    return { foundCount, exportedCount: this.#exportedCount, lacksEnd: this.#unendedCount > 0 };
  }
}

interface ExportedLine {
  /** The line without the fields of an export. */
  readonly text: string;
  readonly expiresAtMs?: number | undefined;
  readonly recordCount?: number | undefined;
}

const ISO_TIME = /^[+-]?\d{4,6}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-]\d\d:?\d\d)$/;

/**
 * An export states from when `ttlMs` counts, rather than the deadline. A user can then still change or
 * remove a TTL by editing `ttlMs` alone. The time is ISO 8601, which a spreadsheet does not round.
 */
export function ttlFromOf({ ttlMs, expiresAtMs }: Partial<Times>): string | undefined {
  if (ttlMs === undefined || expiresAtMs === undefined) return undefined;
  return new Date(expiresAtMs - ttlMs).toISOString();
}

/** The inverse of `ttlFromOf`. */
export function timesOf(ttlMs: number | undefined, ttlFrom: unknown, line: number): Times {
  if (ttlMs === undefined || (ttlFrom ?? '') === '') return { ttlMs };
  const isTime = typeof ttlFrom === 'string' && ISO_TIME.test(ttlFrom);
  const fromMs = isTime ? Date.parse(ttlFrom) : NaN;
  if (!Number.isNaN(fromMs)) return { ttlMs, expiresAtMs: fromMs + ttlMs };
  throw new FormatError(
    line,
    `the ttlFrom ${JSON.stringify(ttlFrom).slice(0, 60)} is not a time such as 2026-03-01T13:09:12.000Z`,
    'Restore the time that omnikv export wrote, or omit it to let ttlMs count from the import.',
  );
}

/** Reads the field `exportedRecords`. */
export function recordCountOfText(text: string, line: number): number {
  const count = wholeNumberOf(text);
  if (count !== undefined) return count;
  throw new FormatError(line, `the exportedRecords ${quoted(text)} is not a whole number`);
}

/** Takes the fields of an export out of a put, which then is an ordinary operation. Throws FormatError. */
export function splitExportFields(text: string, line: number): ExportedLine {
  const hasFields = /^\s*\{/.test(text) && /"(?:ttlFrom|exportedRecords)"/.test(text);
  const json = hasFields ? parseJson(text) : undefined;
  const { ttlFrom, exportedRecords, ...put } = (json ?? {}) as Record<string, unknown>;
  if (put.op !== 'put') return { text };
  const ttlMs = typeof put.ttlMs === 'number' ? put.ttlMs : undefined;
  const count = JSON.stringify(exportedRecords ?? null);
  return {
    text: JSON.stringify(put),
    expiresAtMs: timesOf(ttlMs, ttlFrom, line).expiresAtMs,
    recordCount: count === 'null' ? undefined : recordCountOfText(count, line),
  };
}

export function describeShortfall({ foundCount, exportedCount, lacksEnd }: Shortfall): string {
  const end = lacksEnd ? ', and lacks the last one' : '';
  return `the export has only ${foundCount} of its ${exportedCount} records${end}`;
}

/** A filter that keeps the first record and drops the last one cannot be told from a cut. */
export function cutExportError(shortfall: Shortfall, outcome: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `${describeShortfall(shortfall)}; ${outcome}`, {
    suggestions: SHORTFALL_ADVICE,
  });
}

export function describeExpired(keyCount: number): string {
  const keys = keyCount === 1 ? '1 key that has' : `${keyCount} keys that have`;
  return `left out ${keys} expired since the export; import --keep-deadlines starts every TTL again`;
}
