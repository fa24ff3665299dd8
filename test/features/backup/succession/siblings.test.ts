/** Two clusters that have replaced the same one name each other (N66). */

import { beforeEach, expect, it } from 'vitest';

import { ABANDONED_WATCH_MS } from '../../../../src/core/base/limits.ts';
import { warningOf } from '../../../../src/core/store/wire/node-conditions.ts';
import { SiblingWorld } from './sibling-world.ts';

let world: SiblingWorld;

beforeEach(() => {
  world = new SiblingWorld();
});

it('each reports both clusters, even if only one is at an old address, until one stops', async () => {
  const [first, second] = [world.start(1, 'ba'), world.start(3, 'ca')];
  expect(await world.check()).toEqual(['c', 'b']);
  expect(warningOf({ kind: 'sibling', ownId: 'b', ...first.rivals[0]! })).toMatch(
    /replace a\. This one, b, .*001Z .*index 10 .*then: 1,.*gateways: 1.* c at db3:1, .*003Z .*index 30 .*then: 3,.*gateways: 3/,
  );
  second.stop();
  expect(await world.check(3)).toEqual(['', '']);
});

it.each([
  ['a sibling that has been rescued again', 'dca', ['d', 'b']],
  ['no predecessor', 'a', ['', '']],
  ['no successor', 'cba', ['', '']],
  ['no trial restore', 'c', ['', '']],
  ['no successor of another cluster', 'cx', ['', '']],
  ['no node of its own cluster', 'ba', ['', '']],
])('reports %s', async (_, lineage, reported) => {
  world.start(1, 'ba');
  world.start(2, lineage);
  expect(await world.check()).toEqual(reported);
});

it('finds a host that is rescued only after it has answered as the old cluster', async () => {
  world.start(3, 'ba');
  world.start(2, 'a');
  await world.check();
  world.start(2, 'ca');
  expect(await world.check()).toEqual(['c', 'b']);
});

it('tells a caller with a retired authority nothing', async () => {
  world.trustsCallers = false;
  world.start(1, 'ba');
  world.start(3, 'ca');
  expect(await world.check()).toEqual(['c', '']);
});

it('calls a cluster of another authority only once', async () => {
  world.trustsCalled = false;
  world.start(1, 'ba');
  world.start(2, 'x');
  await world.check(5);
  expect(world.callCount).toBe(1);
});

it.each([
  ['a new member has the address', { memberAddresses: () => ['db2:1'] }],
  ['30 days have passed', { wallMs: () => ABANDONED_WATCH_MS + 1 }],
])('calls no more if %s', async (_, changes) => {
  world.start(1, 'ba', changes);
  await world.check(2);
  expect(world.callCount).toBe(0);
});
