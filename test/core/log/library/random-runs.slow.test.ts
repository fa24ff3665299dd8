import { expect, it } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { collectWarnings, type Sent } from './programs.ts';
import { RandomRun } from './random-run.ts';

const warnings = collectWarnings();

it('servers agree, catch up and raise no false alarm under random faults (Z11 to Z14)', async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= sweep({ part: 12, whole: 1_000 }); seed++) {
    const run = new RandomRun(seed);
    await expect(run.run(), `seed ${seed}`).resolves.toBeUndefined();
    // A first member may really be down for a while before the cluster is founded.
    const alarms = warnings.filter((text) => !text.includes('waits for all first members'));
    expect(alarms, `seed ${seed}`).toEqual([]);
    for (const [name, count] of Object.entries(run.counts)) if (count > 0) seen.add(name);
  }
  expect([...seen].sort()).toEqual(['changes', 'crashes', 'installations', 'trims']);
});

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
