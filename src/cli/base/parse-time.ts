/** Reads the value of --at. */

import { OmnikvError } from '../../core/base/errors.ts';
import { UNIT_MS } from '../../core/base/text/quantities.ts';
import { quoteForMessage } from '../terminal/output.ts';

const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/i;
const AMOUNT = /(\d{1,9}(?:\.\d{1,9})?) ?([a-z]+) ?/gy;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, UNIT_MS.ms],
  [/^(?:s|secs?|seconds?)$/, UNIT_MS.s],
  [/^(?:m|mins?|minutes?)$/, UNIT_MS.m],
  [/^(?:h|hours?)$/, UNIT_MS.h],
  [/^(?:d|days?)$/, UNIT_MS.d],
];

/** Returns a Unix time. A time without a zone is local, and a date alone means its local midnight. */
export function parseTime(text: string, nowMs: number): number {
  const trimmed = text.trim();
  const timeMs = trimmed.endsWith(' ago')
    ? nowMs - spanOf(trimmed.slice(0, -4))
    : isoTimeOf(trimmed);
  if (timeMs >= 0) return Math.floor(timeMs);
  throw new OmnikvError('OMNIKV_USAGE', `${quoteForMessage(text)} is not a time that exists`, {
    suggestions: ['Write 2026-03-01T14:05:00 (local), 2026-03-01T13:05:00Z or "10m ago".'],
  });
}

/** Turns a time such as "10m ago" into one that means the same later. Any other text stays. */
export function fixedTime(text: string, nowMs: number): string {
  const timeMs = nowMs - spanOf(/^\s*(.*) ago\s*$/.exec(text)?.[1] ?? '');
  return timeMs >= 0 ? new Date(timeMs).toISOString() : text;
}

/** NaN unless the text is a span such as `10m`, `1h 30m` or `2 days`. */
function spanOf(text: string): number {
  const amounts = [...text.matchAll(AMOUNT)];
  if (amounts.length === 0 || amounts.map(([whole]) => whole).join('') !== text) return Number.NaN;
  return amounts.reduce((sum, [, amount, unit]) => {
    return sum + Number(amount) * (UNITS.find(([name]) => name.test(unit!))?.[1] ?? Number.NaN);
  }, 0);
}

/** This uses `Date`, because `Temporal` ignores a local zone in POSIX form, such as `TZ=UTC+3`. */
function isoTimeOf(text: string): number {
  const [, date, minute = '00:00', second = '00', fraction = '', zone] = ISO_TIME.exec(text) ?? [];
  const fields = `${date}T${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  // `Date` turns 30 February into a day in March.
  const asUtc = new Date(`${fields}Z`);
  if (asUtc.toJSON() !== `${fields}Z`) return Number.NaN;
  if (zone === undefined) {
    // It also moves a time that daylight saving skips. Of a repeated time it takes the earlier one.
    const local = new Date(fields);
    const exists =
      local.getHours() === asUtc.getUTCHours() && local.getMinutes() === asUtc.getUTCMinutes();
    return exists ? local.getTime() : Number.NaN;
  }
  const [, hours, minutes = '00'] = /^([+-]\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return hours === undefined ? asUtc.getTime() : Date.parse(`${fields}${hours}:${minutes}`);
}
