/** The seeds in which Redis clients use the real gateway. */

import { expect, it } from 'vitest';

import { simulateSeed } from '../../../src/lab/gateway-simulator/simulate-seed.ts';
import { SentWrites } from '../../../src/lab/gateway-simulator/process/sent-writes.ts';
import {
  DISTANT_HOST_MARKS,
  GATEWAY_MARKS,
  type Mark,
} from '../../../src/lab/simulator/base/marks.ts';
import { simulate } from '../../../src/lab/simulator/index.ts';
import { sweep } from '../../support/sweep.ts';
import { describeSeeds } from './seeds.ts';

const EVICTION_MARK = 'need of an eviction checked';
const LUA_MARKS: readonly Mark[] = ['variables kept between calls', 'job polled once'];

describeSeeds({
  features: ['gateways'],
  count: sweep({ part: 3, whole: 700 }),
  marks: GATEWAY_MARKS.filter((mark) => mark !== EVICTION_MARK && !LUA_MARKS.includes(mark)),
});
describeSeeds({
  features: ['gateway-cache'],
  count: sweep({ part: 1, whole: 100 }),
  marks: [EVICTION_MARK],
});
describeSeeds({
  features: ['gateway-functions'],
  count: sweep({ part: 2, whole: 100 }),
  marks: LUA_MARKS,
});
describeSeeds({
  features: ['distant-host'],
  count: sweep({ part: 1, whole: 50 }),
  marks: DISTANT_HOST_MARKS,
});

// About one seed in a thousand has the timing for each of these repeats.
it.each([0x4292n, 0x447bn, 0x45b8n])(
  'a narrow link carries entries and large writes only once, in seed %s',
  async (seed) => {
    expect((await simulateSeed({ seed, features: ['distant-host'] })).verdict).toEqual({
      kind: 'passed',
    });
  },
);

it('a run that has filled the memory of its nodes still passes the phase with slow disks', async () => {
  const features = ['parts', 'replacements', 'gateway-cache', 'slow-disks'] as const;
  const { verdict, marks } = await simulateSeed({ seed: 106_885n, features });
  expect(verdict).toEqual({ kind: 'passed' });
  expect(marks['write refused by a full disk']).toBeGreaterThan(0);
  expect(marks['all disks slow']).toBe(1);
});

it('the record of a subscription may evict a key from a full cache', async () => {
  const features = ['coordination', 'replacements', 'gateways', 'gateway-cache'] as const;
  expect((await simulateSeed({ seed: 109_180n, features })).verdict).toEqual({ kind: 'passed' });
});

it('a write with the number of a rejected one counts as sent at its own time, unlike a retry', () => {
  const writes = new SentWrites();
  const rejected = { kind: 'delete', keys: ['a'] } as const;
  writes.note('1 7', rejected, () => 10);
  writes.note('1 7', rejected, () => 20);
  expect(writes.firstSentUsOf('1 7')).toBe(10);
  writes.note('1 7', { ...rejected }, () => 30);
  expect([writes.firstSentUsOf('1 7'), writes.repeatedCount]).toEqual([30, 1]);
});

it('a seed with gateways gives the same run again, with or without a trace', async () => {
  const options = { seed: 2n, features: ['gateways'], safetyMs: 500 } as const;
  const lines: string[] = [];
  const traced = await simulateSeed({ ...options, onTrace: (line) => lines.push(line) });
  expect(await simulateSeed(options)).toEqual(traced);
  expect(lines).toContainEqual(expect.stringMatching(/ → g1 /));
});

it('a seed with gateways cannot run without them', () => {
  expect(() => simulate({ seed: 1n, features: ['gateways'] })).toThrow('needs gateways');
});
