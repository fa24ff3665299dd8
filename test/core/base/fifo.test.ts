import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { Fifo } from '../../../src/core/base/fifo.ts';
import { movedItems } from '../../support/moved-items.ts';

it('a queue behaves like an array, and shares no array with its caller', async () => {
  const kind = fc.constantFrom('push', 'pushAll', 'unshift', 'shift', 'take');
  await fc.assert(
    fc.property(fc.array(fc.tuple(kind, fc.nat(8)), { size: 'medium' }), (steps) => {
      const queue = new Fifo<number>();
      const model: number[] = [];
      let next = 0;
      for (const [step, count] of steps) {
        if (step === 'shift') expect(queue.shift()).toBe(model.shift());
        else if (step === 'take') {
          const taken = queue.take(count);
          expect(taken).toEqual(model.splice(0, count));
          taken.push(-1);
        } else if (step === 'pushAll') {
          const items = Array.from({ length: count }, () => next++);
          queue.pushAll(items);
          model.push(...items.splice(0));
        } else {
          next += 1;
          for (const each of [queue, model]) each[step](next);
        }
        expect([queue.length, queue.at(count), queue.last]).toEqual([
          model.length,
          model[count],
          model.at(-1),
        ]);
      }
      expect(queue.take()).toEqual(model);
    }),
  );
});

it('emptying a queue moves each item about once, and emptying an array moves it many times', async () => {
  const items = Array.from({ length: 1_000 }, (_, at) => at);
  const queue = new Fifo<number>();
  queue.pushAll(items);
  const emptying = (each: Fifo<number> | number[]) =>
    movedItems(() => {
      while (each.length > 0) each.shift();
    });
  expect(await emptying(queue)).toBeLessThanOrEqual(1_000);
  expect(await emptying(items)).toBeGreaterThan(500_000);
});
