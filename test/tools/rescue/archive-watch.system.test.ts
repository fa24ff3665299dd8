/** The archive of an idle cluster gains no entries, but still shows that its leader lives (M31). */

import { expect, it, onTestFinished } from 'vitest';

import { ArchiveWatch } from '../../../src/core/tools/rescue/archive-watch.js';
import { until, wallClockMs } from '../../support/until.js';
import { ArchivedWorld } from '../archive/archived-world.js';

it('takes a later end of an idle archive for a sign of life, unless that end is in the past', async () => {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  await world.follow(() => world.put('order', 'paid'));
  const watch = new ArchiveWatch({ key: undefined, clusterId: undefined, ignored: [] });
  const endOf = () => watch.newest!.contents.ranges.at(-1)!;
  const idleUntil = async (timeMs: number) => {
    world.wallMs = timeMs;
    await until(
      async () => (await watch.poll()) && endOf().toMs >= timeMs,
      'the idle archive to go on',
    );
    return (await watch.poll())[0]!.hasGrown;
  };
  await world.follow(
    async () => {
      await watch.open({ locations: [], hasUnlocated: false }, world.directory);
      const { toIdx } = endOf();
      expect(await idleUntil(world.wallMs + 1_000)).toBe(false);
      expect(await idleUntil(wallClockMs() + 1_000)).toBe(true);
      expect(endOf().toIdx).toBe(toIdx);
    },
    { intervalMs: 2 },
  );
});
