import { expect, it } from 'vitest';

import { heapArguments } from '../../../src/core/management/cluster/processes/spawn-node.js';

const GiB = 2 ** 30;
const LARGE = { heapBytes: 4 * GiB, machineBytes: 24 * GiB };

it('the nodes of a large machine may use their whole share of it as heap', () => {
  expect(heapArguments(3, LARGE, '')).toEqual(['--max-old-space-size=8192']);
  expect(heapArguments(1, LARGE, '--trace-gc')).toEqual(['--max-old-space-size=24576']);
});

it("the heap is never smaller than Node's default, and the user's option wins", () => {
  expect(heapArguments(7, LARGE, '')).toEqual([]);
  expect(heapArguments(1, LARGE, '--max_old_space_size=300')).toEqual([]);
});
