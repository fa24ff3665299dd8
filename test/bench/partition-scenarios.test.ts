/** The links that each partition scenario cuts, and those that it leaves. */

import { expect, it } from 'vitest';

import {
  hasOnlyCuts,
  rolesOf,
  SCENARIOS,
  scenariosNamed,
  type LinkTrouble,
  type ScenarioName,
} from '../../bench/partitions/scenario.ts';

const FIVE = [1, 2, 3, 4, 5];
const ROLES = rolesOf(FIVE, 3);

function patternOf(name: ScenarioName, roles = ROLES): readonly LinkTrouble[] {
  return scenariosNamed([name])[0]?.pattern(roles) ?? [];
}

function isThrough(troubles: readonly LinkTrouble[], from: number, to: number): boolean {
  return !troubles.some((each) => each.from === from && each.to === to);
}

/** Nodes whose links with `node` work in both directions, itself included. */
function reachOf(troubles: readonly LinkTrouble[], node: number): readonly number[] {
  return FIVE.filter(
    (other) =>
      other === node || (isThrough(troubles, node, other) && isThrough(troubles, other, node)),
  );
}

it('chooses the hub and the far node among the followers of the current leader', () => {
  expect(rolesOf(FIVE, 3)).toEqual({ leader: 3, hub: 1, far: 5, nodes: FIVE });
  expect(rolesOf([1, 2, 3], 1)).toMatchObject({ leader: 1, hub: 2, far: 3 });
  expect(() => rolesOf(FIVE, 9)).toThrow('leads no followers');
});

it('quorum-loss: only the hub sees a majority, and the leader sees only the hub', () => {
  const troubles = patternOf('quorum-loss');
  expect(reachOf(troubles, 1)).toEqual(FIVE);
  for (const node of [2, 4, 5]) expect(reachOf(troubles, node)).toEqual([1, node]);
  expect(reachOf(troubles, 3)).toEqual([1, 3]);
});

it('constrained: the leader is isolated, and the hub lags because it lost the leader first', () => {
  const troubles = patternOf('constrained');
  expect(reachOf(troubles, 3)).toEqual([3]);
  expect(reachOf(troubles, 1)).toEqual([1, 2, 4, 5]);
  for (const node of [2, 4, 5]) expect(reachOf(troubles, node)).toEqual([1, node]);
  const prelude = scenariosNamed(['constrained'])[0]?.prelude?.(ROLES) ?? [];
  expect(prelude.map(({ from, to }) => [from, to])).toEqual([
    [3, 1],
    [1, 3],
  ]);
});

it('chained: one link of the leader fails in both directions', () => {
  const troubles = patternOf('chained', rolesOf([1, 2, 3], 2));
  expect(troubles.map(({ from, to }) => [from, to])).toEqual([
    [2, 3],
    [3, 2],
  ]);
});

it('one-way: the leader reaches all nodes, but receives nothing', () => {
  const troubles = patternOf('one-way');
  for (const other of [1, 2, 4, 5]) {
    expect(isThrough(troubles, 3, other)).toBe(true);
    expect(isThrough(troubles, other, 3)).toBe(false);
  }
});

it('minorities: no group has more than two nodes', () => {
  const troubles = patternOf('minorities');
  for (const node of FIVE) expect(reachOf(troubles, node).length).toBeLessThanOrEqual(2);
});

it('no scenario lists a direction twice, or a link from a node to itself', () => {
  for (const { pattern, prelude, nodeCount } of SCENARIOS) {
    const nodes = FIVE.slice(0, nodeCount);
    for (const troubles of [pattern(rolesOf(nodes, 2)), prelude?.(rolesOf(nodes, 2)) ?? []]) {
      const directions = troubles.map(({ from, to }) => `${from}>${to}`);
      expect(new Set(directions).size).toBe(directions.length);
      expect(troubles.every(({ from, to }) => from !== to && nodes.includes(to))).toBe(true);
    }
  }
});

it('marks the scenarios that need more than cuts', () => {
  for (const { pattern, needsMoreThanCuts, nodeCount } of SCENARIOS) {
    const roles = rolesOf(FIVE.slice(0, nodeCount), 1);
    expect(hasOnlyCuts(pattern(roles))).toBe(!needsMoreThanCuts);
  }
});

it('rejects an unknown scenario, and lists the known ones', () => {
  expect(() => scenariosNamed(['chain'])).toThrow(
    '--scenario chain: the scenarios are quorum-loss',
  );
});
