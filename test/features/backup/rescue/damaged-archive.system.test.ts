import { expect, it } from 'vitest';

import { chooseAfter } from './damaged-archive.ts';

it.each([
  ['none', false, 2],
  ['lastLog', true, 1],
  ['missingLog', true, 0],
  ['snapshot', true, undefined],
] as const)(
  'M30: reports the damage %s, and still offers the writes before it',
  async (damage, isReported, writeCount) => {
    expect(await chooseAfter(damage)).toEqual({ isReported, writeCount });
  },
);

it.each(['lastLog', 'snapshot'] as const)(
  'needs no waiver for the damage %s beside an intact copy',
  async (damage) => {
    expect(await chooseAfter(damage, true)).toEqual({ isReported: false, writeCount: 2 });
  },
);
