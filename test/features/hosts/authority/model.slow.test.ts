import { expect, it } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { runRotations } from './model-world.ts';

const SEEDS = sweep({ part: 30, whole: 1_500 });

it(
  'keeps every invariant of a rotation under faults, and finishes once they end (N37 to N44)',
  async () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      for (const event of Object.keys(await runRotations(seed))) seen.add(event);
    }
    const inPhases = ['node joins', 'reader joins', 'node leaves'].flatMap((event) => {
      return ['both', 'switched', 'finished'].map((phase) => `${event} in ${phase}`);
    });
    const events = ['back', 'finish', 'renewed', 'faultInFiles', ...inPhases];
    expect(events.filter((event) => !seen.has(event))).toEqual([]);
  },
  sweep({ part: 600_000, whole: 2_400_000 }),
);
