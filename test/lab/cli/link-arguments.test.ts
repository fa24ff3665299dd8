/** Percentages, rates and the flags of `link`. */

import { describe, expect, it } from 'vitest';

import { parseByteRate, parsePercent } from '../../../src/cli/base/units.ts';
import { shapeOf } from '../../../src/lab/cli/link-shape.ts';
import { formatByteRate, formatPercent } from '../../../src/core/base/text.ts';

describe('a percentage', () => {
  it.each([
    ['0%', 0],
    ['5%', 0.05],
    ['0.5%', 0.005],
    ['100%', 1],
    ['100.0%', 1],
  ])('%s is parsed as a fraction', (text, share) => {
    expect(parsePercent(text)).toBeCloseTo(share, 12);
  });

  it.each(['', '%', '-1%', '5 %', '5%%', '1e1%', '.5%', 'five%', 'NaN%', '５%', ' 5%'])(
    '%j is rejected',
    (text) => {
      expect(() => parsePercent(text)).toThrow(/is not a percentage; write 5% or 0.5%/);
    },
  );

  it('is rejected above 100, or without a percent sign', () => {
    for (const text of ['101%', '100.001%', '999999999%']) {
      expect(() => parsePercent(text)).toThrow(/is too much: the maximum is 100%/);
    }
    expect(() => parsePercent('5')).toThrow(
      expect.objectContaining({ code: 'OMNIKV_USAGE', suggestions: ['write 5%'] }),
    );
  });

  it('is formatted without floating-point noise', () => {
    expect(formatPercent(0.07)).toBe('7 %');
    expect(formatPercent(0.005)).toBe('0.5 %');
    expect(formatPercent(1)).toBe('100 %');
  });
});

describe('a rate', () => {
  it.each([
    ['1B', 1],
    ['100KiB', 102_400],
    ['100KiB/s', 102_400],
    ['10KB', 10_000],
    ['1.5MiB', 1_572_864],
    ['100GiB', 107_374_182_400],
  ])('%s is parsed as bytes per second', (text, rate) => {
    expect(parseByteRate(text)).toBe(rate);
  });

  it.each(['', '0B', '0.1B', '100', '100kib', '1TiB', '101GiB', '-1KiB', '1 KiB', '1e3B', 'B'])(
    '%j is rejected',
    (text) => {
      expect(() => parseByteRate(text)).toThrow(
        expect.objectContaining({ code: 'OMNIKV_USAGE', exit: 64 }),
      );
    },
  );

  it('is formatted in the largest unit that fits', () => {
    expect(formatByteRate(512)).toBe('512 B/s');
    expect(formatByteRate(102_400)).toBe('100 KiB/s');
    expect(formatByteRate(1_572_864)).toBe('1.5 MiB/s');
  });
});

describe('the flags of link', () => {
  it('default to those of a healthy link', () => {
    expect(shapeOf({ delay: 50, drop: 0.05 })).toEqual({
      delayMs: 50,
      jitterMs: 0,
      dropProbability: 0.05,
      duplicateProbability: 0,
      reorderProbability: 0,
      bytesPerSecond: undefined,
    });
    expect(shapeOf({ rate: 100 }).bytesPerSecond).toBe(100);
  });

  it('are rejected if none is given, or if the jitter exceeds the delay', () => {
    expect(() => shapeOf({})).toThrow(/link needs at least one of --delay/);
    expect(() => shapeOf({ jitter: 10 })).toThrow(/--jitter of 10 ms is more than --delay of 0 ms/);
  });
});
