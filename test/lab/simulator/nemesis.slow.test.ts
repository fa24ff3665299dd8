/** The nemesis must repair what it breaks. */

import { expect, it } from 'vitest';
import { EventQueue } from '../../../src/lab/simulator/base/event-queue.ts';
import { Nemesis } from '../../../src/lab/simulator/nemesis.ts';
import { drawPlan } from '../../../src/lab/simulator/base/plan.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import type { World } from '../../../src/lab/simulator/world.ts';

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
