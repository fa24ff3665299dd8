/** A survivor narrows only if it has had no sign of the named nodes for 30 s (M21). */

import { expect, it } from 'vitest';

import { abandon } from '../../../../src/core/node/server/abandonment.ts';
import { fakeSurvivor, REQUEST, type SurvivorFacts } from '../../../support/abandonment.ts';

it('narrows for 60 s, and changes nothing when it is only asked to check', () => {
  const { node, narrowed } = fakeSurvivor();
  expect([abandon(node, { ...REQUEST, isCheck: true }), narrowed]).toEqual([undefined, []]);
  expect([abandon(node, REQUEST), narrowed]).toEqual([undefined, [[[3, 4], 6_000]]]);
});

it.each<[SurvivorFacts, string]>([
  [{ configurationId: 2 }, 'it is in configuration 2, not 1'],
  [{ obstacle: 'it is stopping' }, 'it is stopping'],
  [{ uptimeMs: 29_999 }, 'it has missed node 1 for only 29 s; try again in 1 s'],
  [{ uptimeMs: 20_000, absentMs: 12_500 }, 'it has missed node 2 for only 12 s; try again in 18 s'],
  [{ absentMs: 200, connected: [2, 4] }, 'it is connected to node 2'],
  [
    { absentMs: 700, problem: 'its certificate is not trusted' },
    'an omnikv node answers at db2:16664, the address of node 2: its certificate is not trusted',
  ],
  [{ connected: [] }, 'it has no connection to the survivor 4'],
])('rejects the request with %j, and changes nothing', (facts, reason) => {
  const { node, narrowed } = fakeSurvivor(facts);
  expect(abandon(node, REQUEST)).toMatchObject({
    code: 'OMNIKV_NOT_ABANDONED',
    message: `node 3 rejects the request: ${reason}`,
  });
  expect(narrowed).toEqual([]);
});
