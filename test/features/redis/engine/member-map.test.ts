import { expect, it } from 'vitest';

import { hashOfName } from '../../../../src/core/store/kv/redis/collections/name-index.ts';
import { MemberMap } from '../../../../src/features/redis/engine/commands/common/member-map.ts';

/** Returns 2^`pairCount` names with one hash. Two parts that collide leave the same state for the next. */
function collidingNames(pairCount: number): string[] {
  let names = [''];
  for (let pair = 0; pair < pairCount; pair++) {
    const parts = new Map<number, string>();
    for (let count = 0; ; count++) {
      const part = Math.imul(count, 0x9e37_79b1).toString(36);
      const hash = hashOfName(names[0]! + part);
      const twin = parts.get(hash);
      parts.set(hash, part);
      const collide = (end: string) =>
        hashOfName(names[0]! + twin! + end) === hashOfName(names[0]! + part + end);
      if (twin === undefined || !collide('a') || !collide('bc')) continue;
      names = names.flatMap((name) => [name + twin, name + part]);
      break;
    }
  }
  return names;
}

it.each([
  ['ordinary members', () => Array.from({ length: 512 }, (_, at) => `${at}`)],
  ['members that were chosen to collide', () => collidingNames(9)],
])('a map keeps %s in order, at a constant cost for each', (_, namesOf) => {
  const names = namesOf();
  let usedWork = 0;
  const map = new MemberMap<number>({
    charge: (work) => (usedWork += work),
    allocate: () => undefined,
  });
  for (const name of [...names.slice(1), ...names.slice(1)])
    map.update(name, (count = 0) => count + 1);
  expect([map.members, new Set(map.values)]).toEqual([names.slice(1), new Set([2])]);
  expect([map.has(names[0]!), map.has(names[1]!)]).toEqual([false, true]);
  expect(usedWork).toBeLessThan(2 * names.length * 40);
});
