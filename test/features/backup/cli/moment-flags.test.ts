import { expect, it } from 'vitest';

import { parseTime } from '../../../../src/cli/base/parse-time.ts';

const NOW_MS = Date.parse('2026-07-01T12:00:00Z');

it.each([
  ['2026-03-01T13:05:07Z', '2026-03-01T13:05:07.000Z'],
  ['2026-03-01T13:05:07.123456789z', '2026-03-01T13:05:07.123Z'],
  ['2026-03-01 13:05:07,5 +0530', '2026-03-01T07:35:07.500Z'],
  ['2026-03-01T13:05-03', '2026-03-01T16:05:00.000Z'],
  ['2026-03-01T13:05:07+01:00', '2026-03-01T12:05:07.000Z'],
  ['10m ago', '2026-07-01T11:50:00.000Z'],
  ['1h30m ago', '2026-07-01T10:30:00.000Z'],
  ['2 days 1.5 seconds ago', '2026-06-29T11:59:58.500Z'],
])('reads %s', (text, expected) => {
  expect(new Date(parseTime(text, NOW_MS)).toJSON()).toBe(expected);
});

it('reads a time or a date without a zone as local', () => {
  expect(parseTime('2026-01-15 14:05', NOW_MS)).toBe(new Date(2026, 0, 15, 14, 5).getTime());
  expect(parseTime('2026-07-15', NOW_MS)).toBe(new Date(2026, 6, 15).getTime());
});

it.each([
  ...['', 'yesterday', '10m', ' ago', '10 ago', '10 weeks ago', '10m x ago', '99999d ago'],
  ...['14:05', '1772370307', '2026-02-30', '2026-03-01T24:30', '2026-03-01T13:05+25:00'],
])('rejects "%s"', (text) => {
  expect(() => parseTime(text, NOW_MS)).toThrow('is not a time');
});
