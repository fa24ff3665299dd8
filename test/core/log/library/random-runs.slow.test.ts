import { expect, it } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { collectWarnings, type Sent } from './programs.ts';
import { RandomRun } from './random-run.ts';

const warnings = collectWarnings();

const SEEDS_PER_TEST = sweep({ part: 12, whole: 50 });
const length = sweep({ part: 1, whole: 20 });
const firstSeeds = Array.from({ length }, (_, at) => 1 + SEEDS_PER_TEST * at);

it.each(firstSeeds)(
  'servers agree and raise no false alarm (Z11 to Z14): seed %i',
  async (first) => {
    const seen = new Set<string>();
    for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
      const run = new RandomRun(seed);
      await expect(run.run(), `seed ${seed}`).resolves.toBeUndefined();
      // A first member may really be down for a while before the cluster is founded.
      const alarms = warnings.filter((text) => !text.includes('waits for all first members'));
      expect(alarms, `seed ${seed}`).toEqual([]);
      for (const [name, count] of Object.entries(run.counts)) if (count > 0) seen.add(name);
    }
    expect([...seen].sort()).toEqual(['changes', 'crashes', 'installations', 'trims']);
  },
);

it.each<[string, (body: Sent['body']) => object | false, RegExp]>([
  [
    'report an index that is only in memory',
    (body) => 'durableIdx' in body && { durableIdx: body.decidedIdx },
    /member's disk|had stored/,
  ],
  [
    'send snapshots without their configuration',
    (body) => body.kind === 'snapshotChunk' && { configuration: undefined },
    /has entered/,
  ],
])('the random runs notice servers that %s', async (_, change, failure) => {
  const search = async () => {
    for (let seed = 1; seed <= 50; seed++) {
      const run = new RandomRun(seed);
      run.cluster.serialise = (message) =>
        ({ ...message, body: { ...message.body, ...change(message.body) } }) as Sent;
      await run.run();
    }
  };
  await expect(search()).rejects.toThrow(failure);
});
