/**
 * Parses quantities such as 500ms, 5% and 100KiB. A bare number is rejected, because its unit
 * would be a guess.
 */

import { OmnikvError } from '../../core/errors.js';
import { quoteForMessage } from '../terminal/output.js';

const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;
const MAX_DURATION_MS = 24 * UNIT_MS.h;

export function parseDuration(text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text);
  const amount = Number(match?.[1]);
  const unit = match?.[2] as keyof typeof UNIT_MS | undefined;
  const durationMs = unit === undefined ? Number.NaN : Math.round(amount * UNIT_MS[unit]);
  if (!(durationMs >= 1 && durationMs <= MAX_DURATION_MS)) {
    throw new OmnikvError(
      'OMNIKV_USAGE',
      `${JSON.stringify(text)} is not a duration; write 500ms, 5s or 1m (1ms to 24h)`,
      {
        suggestions: /^0*[1-9]\d*$/.test(text)
          ? [`write ${text}s for seconds, ${text}ms for milliseconds`]
          : [],
      },
    );
  }
  return durationMs;
}

/** Returns a share from 0 to 1. */
export function parsePercent(text: string): number {
  const match = /^(\d{1,9}(?:\.\d{1,9})?)%$/.exec(text);
  const percent = match === null ? Number.NaN : Number(match[1]);
  if (percent <= 100) return percent / 100;
  const shown = quoteForMessage(text);
  const message =
    percent > 100
      ? `${shown} is too much: 100% is all of them`
      : `${shown} is not a percentage; write 5% or 0.5% (0% to 100%)`;
  const isBare = /^\d{1,9}(\.\d{1,9})?$/.test(text) && Number(text) <= 100;
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: isBare ? [`write ${text}%`] : [] });
}

const UNIT_BYTES = {
  B: 1,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
} as const;
const MAX_BYTES_PER_SECOND = 100 * UNIT_BYTES.GiB;

/** Returns whole bytes per second, at least 1. */
export function parseByteRate(text: string): number {
  const match = /^(\d{1,12}(?:\.\d{1,9})?)(B|[KMG]i?B)(?:\/s)?$/.exec(text);
  const unit = match?.[2] as keyof typeof UNIT_BYTES | undefined;
  const rate = unit === undefined ? Number.NaN : Math.round(Number(match?.[1]) * UNIT_BYTES[unit]);
  if (rate >= 1 && rate <= MAX_BYTES_PER_SECOND) return rate;
  const message = `${quoteForMessage(text)} is not a rate; write 500B, 100KiB or 1MiB a second (1B to 100GiB)`;
  const isBare = /^\d{1,12}$/.test(text);
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: isBare ? [`write ${text}B for bytes, ${text}KiB for 1024 times as many`] : [],
  });
}
