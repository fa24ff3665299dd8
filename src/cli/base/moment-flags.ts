/** The flags that select a moment in an archive. */

import { custom, option } from '@oclif/core/flags';
import type { Moment } from '../../core/tools/archive/index.js';
import { isArchiveLocation, isBucketUrl } from '../../core/tools/object-store/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { shellQuote } from '../../core/base/text.js';
import { quoteForMessage } from '../terminal/output.js';
import { indexFlag } from './flags.js';
import { usageError } from './to-omnikv-error.js';

const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/i;
const TIME_FLAG = /^--(?:at|clock|history)$/;
const AMOUNT = /(\d{1,9}(?:\.\d{1,9})?) ?([a-z]+) ?/gy;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, 1],
  [/^(?:s|secs?|seconds?)$/, 1_000],
  [/^(?:m|mins?|minutes?)$/, 60_000],
  [/^(?:h|hours?)$/, 3_600_000],
  [/^(?:d|days?)$/, 86_400_000],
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

/** NaN unless the text is a span such as `10m`, `1h 30m` or `2 days`. */
function spanOf(text: string): number {
  const amounts = [...text.matchAll(AMOUNT)];
  if (amounts.length === 0 || amounts.map(([whole]) => whole).join('') !== text) return Number.NaN;
  return amounts.reduce((sum, [, amount, unit]) => {
    return sum + Number(amount) * (UNITS.find(([name]) => name.test(unit!))?.[1] ?? Number.NaN);
  }, 0);
}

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

const timeFlag = custom<number>({
  helpValue: 'TIME',
  parse: async (text) => await Promise.resolve(parseTime(text, Date.now())),
});

export function historyFlag() {
  return indexFlag({ description: 'use only the history of the archive with this number' });
}

const clusterIdFlag = custom({
  helpValue: 'ID',
  parse: async (text) => {
    if (/^[0-9a-f]{32}$/.test(text)) return await Promise.resolve(text);
    const message = `${quoteForMessage(text)} is not a cluster id, which has 32 hex digits`;
    throw new OmnikvError('OMNIKV_USAGE', message);
  },
});

export function clusterFlag() {
  return clusterIdFlag({
    description: 'the cluster to read, if the archive continues after a restore',
  });
}

export function momentFlags() {
  return {
    at: timeFlag({ description: 'the archived state at this time: ISO 8601, or "10m ago"' }),
    clock: option({ options: ['both', 'leader'] as const })({
      description:
        "with --at, the clocks to use: both or leader; leader ignores the archiver's clock (both)",
    }),
    before: indexFlag({
      description: 'the archived state just before the entry at this index',
    }),
    history: historyFlag(),
    cluster: clusterFlag(),
  };
}

export interface MomentFlags {
  readonly at?: number | undefined;
  readonly clock?: 'both' | 'leader' | undefined;
  readonly before?: number | undefined;
  readonly history?: number | undefined;
  readonly cluster?: string | undefined;
}

/** Returns undefined unless `path` is a directory or a bucket's prefix, which is read as an archive. */
export async function momentOf(
  command: string,
  path: string | undefined,
  flags: MomentFlags,
): Promise<Moment | undefined> {
  const { at, clock, before, history } = flags;
  if (at === undefined && clock !== undefined)
    throw usageError(command, '--clock is only for --at');
  if (at !== undefined && before !== undefined)
    throw usageError(command, '--at and --before both select a moment: use one of them');
  if (path === undefined || !(await isArchiveLocation(path))) {
    const flag = (['at', 'before', 'history', 'cluster'] as const).find(
      (name) => flags[name] !== undefined,
    );
    if (flag === undefined) return undefined;
    const found =
      path === undefined
        ? ''
        : `, and ${path} is ${isBucketUrl(path) ? 'a file' : 'not a directory'}`;
    throw usageError(command, `--${flag} needs the directory of an archive${found}`);
  }
  if (at !== undefined)
    return { kind: 'at', timeMs: at, clock, history, command: withoutTime(process.argv.slice(2)) };
  return before === undefined
    ? { kind: 'latest', history }
    : { kind: 'before', idx: before, history };
}

/** Returns the command line without the flags that select a time, or undefined if it has none. */
function withoutTime(words: readonly string[]): string | undefined {
  const kept = words.filter((word, at) => {
    return !TIME_FLAG.test(word.split('=')[0]!) && !TIME_FLAG.test(words[at - 1] ?? '');
  });
  return kept.length < words.length ? ['omnikv', ...kept.map(shellQuote)].join(' ') : undefined;
}
