import { expect, it } from 'vitest';

import { Prng } from '../../../src/core/tools/simulator/base/prng.js';
import { INVARIANTS } from '../../../src/core/tools/simulator/invariants/invariant-violation.js';
import { World } from '../../../src/core/tools/simulator/world.js';
import { calmPlan } from './calm-cluster.js';

it.each([
  ['fails', 0, INVARIANTS[49]],
  ['goes on', 1, undefined],
])('a run %s if endless events are %i µs apart', (_outcome, delayUs, title) => {
  const prng = new Prng('endless events');
  const world = new World({ plan: calmPlan(prng, 1), prng, onExit: () => undefined });
  const repeat = (): void => world.queue.after(delayUs, repeat);
  repeat();
  world.run(1_000_000);
  expect(world.violation?.title).toBe(title);
});
