import { expect, it } from 'vitest';

import {
  admitByAddress,
  isFounding,
} from '../../../../src/features/hosts/access/founding-admission.ts';

const LISTED = ['a:1', 'b:1', 'c:1'];

it('a cluster that has shrunk to its founder is not being founded again', () => {
  expect([1, 3].map((lastPid) => isFounding(LISTED, lastPid))).toEqual([true, false]);
  const admission = {
    members: [1],
    nodes: [{ pid: 1, address: 'a:1', standing: 'member' }],
    candidates: [{ pid: 4, address: 'b:1', replaces: undefined, hasCaughtUp: true }],
  } as const;
  const admit = admitByAddress(LISTED);
  expect(admit({ ...admission, lastPid: 1 })).toBeUndefined();
  expect(admit({ ...admission, lastPid: 3 })).toEqual([1, 4]);
});
