/**
 * Parses quantities such as 500ms, 5% and 100KiB. A bare number is rejected, because its unit
 * would be a guess.
 */

import { OmnikvError } from '../../core/base/errors.ts';
import { quantityOf, UNIT_BYTES, UNIT_MS, type Units } from '../../core/base/text/quantities.ts';
import { MAX_TTL_MS } from '../../core/store/kv/model/format-constants.ts';
import { quoteForMessage } from '../terminal/output.ts';

/** The exact form of a positive whole number, in the largest unit that divides it. */
function formatQuantity(quantity: number, units: Units): string {
  const [unit, size] = Object.entries(units).findLast(([, each]) => quantity % each === 0)!;
  return `${quantity / size}${unit}`;
}

function timeUnitAdvice(text: string): readonly string[] {
  if (!/^0*[1-9]\d{0,15}$/.test(text)) return [];
  return [`write ${text}s for seconds, ${text}ms for milliseconds`];
}

export function parseDuration(text: string): number {
  const durationMs = quantityOf(text, UNIT_MS);
  if (!(durationMs >= 1 && durationMs <= UNIT_MS.d)) {
    throw new OmnikvError(
      'OMNIKV_USAGE',
      `${JSON.stringify(text)} is not a duration; write 500ms, 5s or 1m (1ms to 24h)`,
      { suggestions: timeUnitAdvice(text) },
    );
  }
  return durationMs;
}

/** Parses how long data is kept. */
export function parseRetention(text: string): number {
  const keepMs = quantityOf(text, UNIT_MS);
  if (keepMs >= UNIT_MS.s && keepMs <= MAX_TTL_MS) return keepMs;
  const message = `${quoteForMessage(text)} is not a time from 1s to ${formatTtl(MAX_TTL_MS)}`;
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: ['write 12h, 7d or 90d'] });
}

/** Whether the text has the form of a TTL. It may still be out of range. */
export function looksLikeTtl(text: string): boolean {
  return text === 'never' || !Number.isNaN(quantityOf(text, UNIT_MS));
}

export function parseTtl(text: string): number | 'never' {
  if (text === 'never') return text;
  const ttlMs = quantityOf(text, UNIT_MS);
  if (ttlMs >= 1 && ttlMs <= MAX_TTL_MS) return ttlMs;
  const message = `${quoteForMessage(text)} is not a TTL from 1ms to ${formatTtl(MAX_TTL_MS)}`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [...timeUnitAdvice(text), 'a TTL looks like 500ms, 30s, 5m, 12h, 7d or never'],
  });
}

/** The inverse of `parseTtl`. */
export function formatTtl(ttlMs: number | 'never'): string {
  return ttlMs === 'never' ? ttlMs : formatQuantity(ttlMs, UNIT_MS);
}

/** Returns a share from 0 to 1. */
export function parsePercent(text: string): number {
  const match = /^(\d{1,9}(?:\.\d{1,9})?)%$/.exec(text);
  const percent = match === null ? Number.NaN : Number(match[1]);
  if (percent <= 100) return percent / 100;
  const shown = quoteForMessage(text);
  const message =
    percent > 100
      ? `${shown} is too much: the maximum is 100%`
      : `${shown} is not a percentage; write 5% or 0.5% (0% to 100%)`;
  const isBare = /^\d{1,9}(\.\d{1,9})?$/.test(text) && Number(text) <= 100;
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: isBare ? [`write ${text}%`] : [] });
}

const MAX_BYTES_PER_SECOND = 100 * 2 ** 30;

/** Returns whole bytes per second, at least 1. */
export function parseByteRate(text: string): number {
  const rate = quantityOf(text.replace(/\/s$/, ''), UNIT_BYTES);
  if (rate >= 1 && rate <= MAX_BYTES_PER_SECOND) return rate;
  const message = `${quoteForMessage(text)} is not a rate; write 500B, 100KiB or 1MiB a second (1B to 100GiB)`;
  const isBare = /^\d{1,12}$/.test(text);
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: isBare ? [`write ${text}B for bytes, ${text}KiB for 1024 times as many`] : [],
  });
}

export function parseSize(text: string): number | 'none' {
  if (text === 'none') return text;
  const sizeBytes = quantityOf(text, UNIT_BYTES);
  if (sizeBytes >= 1 && sizeBytes <= 8_000 * UNIT_BYTES.TiB) return sizeBytes;
  throw new OmnikvError(
    'OMNIKV_USAGE',
    `${quoteForMessage(text)} is not a size from 1B to 8000TiB`,
    {
      suggestions: ['a size has a unit, as in 4096B, 512MiB or 2GB; none means no limit'],
    },
  );
}

/** The inverse of `parseSize`. */
export function formatSize(sizeBytes: number | 'none'): string {
  return sizeBytes === 'none' ? sizeBytes : formatQuantity(sizeBytes, UNIT_BYTES);
}
