import { expect, it } from 'vitest';

import { assertRule } from '../../../src/core/base/assert.ts';
import { ArchiveWorld } from '../../../src/lab/simulator/archive/archive-world.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { INVARIANTS } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { calmPlan } from './calm-cluster.ts';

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

function failUnnoticed(): void {
  expect(() => assertRule(false, 'G13', 'a bug')).toThrow('a bug (G13)');
}

it('a run fails if an assertion fails, even though its caller catches the error', () => {
  const prng = new Prng('contained assertion');
  failUnnoticed();
  const world = new World({ plan: calmPlan(prng, 1), prng, onExit: () => undefined });
  world.run(1_000);
  expect(world.violation).toBeUndefined();
  world.queue.after(1, failUnnoticed);
  world.run(2_000);
  expect(world.violation).toMatchObject({
    title: INVARIANTS[59],
    message: 'assertion failed: a bug (G13)',
  });
});

it('so does a run of the archiver', () => {
  const world = new ArchiveWorld(new Prng('contained assertion'));
  world.queue.after(1, failUnnoticed);
  expect(() => world.run(1)).toThrow('assertion failed: a bug (G13)');
});
