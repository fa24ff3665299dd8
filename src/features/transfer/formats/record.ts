/**
 * The one record type that every format reads and writes, and the rules that give a value its kind
 * (u64, text or bytes).
 */

import type { Advice } from '../../../core/base/advice/index.ts';
import {
  MAX_LONG_TTL_MS,
  MAX_REDIS_VALUE_BYTES,
} from '../../../core/store/kv/model/format-constants.ts';
import { parseU64, type Value } from '../../../core/store/kv/model/value.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import type { KeyPiece } from '../../redis/key-readers/key-piece.ts';

export interface KeyRecord {
  readonly key: string;
  readonly value: Value;
  /** The remaining time, if the key expires. */
  readonly ttlMs?: number | undefined;
  /** The Unix time of the expiry, if it is known. It takes precedence over `ttlMs`. */
  readonly expiresAtMs?: number | undefined;
}

/** Where a reader delivers what it finds. */
export interface RecordSink {
  add(record: KeyRecord, line: number): void;
  addPiece(piece: KeyPiece | OwnedLibrary, line: number): void;
  /** Reports something that was left out or assumed. A repeated note is shown once. */
  note(text: string): void;
  /** Reports something that cannot be imported faithfully. `key` is given if a whole key is left out. */
  unsupported(subject: string, key?: string): void;
  /** Reports that the input is only one page of a listing. */
  partial(): void;
  /** Reports a field `exportedRecords`, which the first and the last record of an export have. */
  expect(recordCount: number): void;
}

/** Which fields of a CSV row or a JSON object hold the key and the value. */
export interface ColumnChoice {
  readonly keyColumn?: string | undefined;
  readonly valueColumn?: string | undefined;
}

/** A problem in the input. The importer adds the name of the file. */
export class FormatError extends Error {
  readonly line: number | undefined;
  readonly advice: readonly Advice[];

  constructor(line: number | undefined, message: string, ...advice: readonly Advice[]) {
    super(message);
    this.line = line;
    this.advice = advice;
  }
}

/** The longest row or JSON value: the largest value with every character escaped fits. */
export const MAX_RECORD_LENGTH = 16 * 1024 * 1024;
/** The same for a Redis record, in which the largest field and the largest value fit as base64. */
export const MAX_REDIS_RECORD_LENGTH = 3 * MAX_REDIS_VALUE_BYTES;

const EXPIRY_NAME =
  /(?<![a-z])(?:p?ttl(?:s|ms|secs?|seconds)?(?![a-z])|p?expir|time[ _-]?to[ _-]?live|valid[ _-]?until|ablauf(?:dat|zeit|frist|termin|(?![a-z])))/i;
/** Numbers with at most a unit each, as in `60`, `PT1H`, `2d 3h 5m` or `in 1 day 2 hours`. */
const DURATION = /^\W*(?:in |pt?)?\d\S*(?: [^\s\d]\S*)?(?: \d\S*(?: [^\s\d]\S*)?)*$/i;
/** A number with a unit of time among other words, as in `1 hour and 30 minutes`. */
const TIME_SPAN = /\d\s*(?:sec(?:ond)?|min(?:ute)?|hour|day|week|month|year)s?\b/i;
/** A part of a date or a time of day, a year, or a number in a JSON object. */
const DATE = /\d[-/.:]\d|\d{4}|":\d/;

/**
 * Like an argument of `omnikv put`: digits without a leading zero that fit a u64 become a number,
 * and anything else is text.
 */
export function valueOfText(text: string): Value {
  const value = /^(?:0|[1-9]\d{0,19})$/.test(text) ? parseU64(text) : undefined;
  return value === undefined ? { kind: 'text', value: text } : { kind: 'u64', value };
}

export function isKind(name: unknown): name is Value['kind'] {
  return name === 'u64' || name === 'text' || name === 'bytes';
}

/** The inverse of `textOfValue`. */
export function valueOfKind(kind: Value['kind'], text: string, line: number): Value {
  if (kind === 'text') return { kind, value: text };
  if (kind === 'bytes') return { kind, value: bytesOfBase64(text, line) };
  const value = valueOfText(text);
  if (value.kind === 'u64') return value;
  // Unlike an exponent, a fraction of zero shows that no digit was rounded away.
  const number = /e/i.test(text) ? undefined : wholeNumberOf(text);
  if (number !== undefined) return { kind, value: BigInt(number) };
  throw new FormatError(
    line,
    `${quoted(text)} has the kind u64, but is not a whole number from 0 to 2^64 - 1`,
    'Write plain digits. A spreadsheet rounds long numbers unless their column is opened as text.',
  );
}

/**
 * Reads a whole number that may have passed through floating point, such as the `3.0` or `1.5e+07` of a
 * data frame. Three zeros are rejected, because `3.000` may mean three thousand.
 */
export function wholeNumberOf(text: string): number | undefined {
  if (!/^(?:(?:0|[1-9]\d*)(?:[.,]00?)?|[1-9](?:\.\d+)?e\+?\d+)$/i.test(text)) return undefined;
  const number = Number(text.replace(',', '.'));
  return Number.isSafeInteger(number) ? number : undefined;
}

/** Reads the field `ttlMs`. An empty one means that the key does not expire. */
export function ttlOfText(text: string, line: number): number | undefined {
  if (text === '') return undefined;
  const ttlMs = wholeNumberOf(text) ?? 0;
  if (ttlMs >= 1 && ttlMs <= MAX_LONG_TTL_MS) return ttlMs;
  throw new FormatError(
    line,
    `the ttlMs ${quoted(text)} is not a whole number from 1 to ${MAX_LONG_TTL_MS}`,
    'Write the milliseconds as plain digits, or omit them for a key that does not expire.',
  );
}

/** Whether a column or field that omnikv does not read says when its key expires. */
export function holdsExpiry(name: string, text: string): boolean {
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' ');
  if (!EXPIRY_NAME.test(words)) return false;
  const time = text.trim();
  // 0 and -1 stand for no expiry, and `expired` with 1 is a flag.
  if (!/[1-9]/.test(time) || /^-1(?:\.0+)?$/.test(time)) return false;
  if (/expired$/i.test(name) && wholeNumberOf(time) === 1) return false;
  return DURATION.test(time) || TIME_SPAN.test(time) || DATE.test(time);
}

export function droppedExpiry(noun: 'column' | 'field', name: string): string {
  return `the ${noun} ${quoted(name)}, so its keys would never expire; omnikv reads a TTL in milliseconds from the ${noun} ttlMs`;
}

export function textOfValue(value: Value): string {
  return value.kind === 'bytes' ? Buffer.from(value.value).toString('base64') : `${value.value}`;
}

export function bytesOfBase64(text: string, line: number, ...advice: readonly Advice[]): Buffer {
  const bytes = Buffer.from(text, 'base64');
  // Buffer.from skips what it cannot decode.
  if (bytes.toString('base64') === text.padEnd(Math.ceil(text.length / 4) * 4, '=')) return bytes;
  throw new FormatError(line, `${quoted(text)} is not base64`, ...advice);
}

export function quoted(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
}
