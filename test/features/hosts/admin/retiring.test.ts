import { expect, it } from 'vitest';

import { retiringEndsFor } from '../../../../src/features/hosts/admin/retiring.ts';

const RETIRES = { predecessors: ['old'], retires: ['old'] };
const CANNOT = { predecessors: ['old'], retires: [] };
const OLDER_RELEASE = { predecessors: ['old'] };

it.each([
  ['is the last that retires the old cluster', RETIRES, CANNOT, ['old']],
  ['is down, and no other retires it', undefined, CANNOT, ['old']],
  ['is not the last', RETIRES, RETIRES, []],
  ['could not retire it either', CANNOT, CANNOT, []],
  ['leaves a node of 0.6.0, which may retire it', RETIRES, OLDER_RELEASE, []],
])('N63: says what ends if the leaving node %s', (_, leaving, staying, expected) => {
  const reports = new Map([
    [1, leaving],
    [2, staying],
  ]);
  expect(retiringEndsFor(reports, [1])).toEqual(expected);
});
