/** The nemesis must repair what it breaks. */

import { expect, it } from 'vitest';
import { EventQueue } from '../../../src/core/tools/simulator/base/event-queue.js';
import { Nemesis } from '../../../src/core/tools/simulator/nemesis.js';
import { drawPlan } from '../../../src/core/tools/simulator/base/plan.js';
import { Prng } from '../../../src/core/tools/simulator/base/prng.js';
import type { World } from '../../../src/core/tools/simulator/world.js';

it('restarts a node that exits after the fault phase because of an earlier disk fault', () => {
  const queue = new EventQueue();
  const started: number[] = [];
  const victim = {
    pids: [1, 2, 3],
    stateOf: () => 'down',
    start: (pid: number) => started.push(pid),
  };
  const prng = new Prng('nemesis');
  const { nemesis: plan } = drawPlan(prng, { nodeCount: 3, safetyMs: 1_000 });
  const nemesis = new Nemesis({ plan, prng, queue, victim: victim as unknown as World });
  nemesis.end();
  nemesis.restartLater(2);
  while (queue.step(1_000_000));
  expect(started).toEqual([2]);
});
