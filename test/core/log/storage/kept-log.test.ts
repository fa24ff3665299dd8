import { describe, expect, it } from 'vitest';

import { KeptRun, numbers } from '../../../support/kept-run.ts';
import { KEPT_STORIES } from './kept-stories.ts';

async function compacted(options?: Parameters<typeof KeptRun.open>[0]): Promise<KeptRun> {
  const run = await KeptRun.open(options);
  await run.decide(0, 20);
  await run.compact(19);
  return run;
}

describe('kept segments (Y2)', () => {
  it('serve the compacted entries after a restart, which does not read them', async () => {
    const fileSystem = (await compacted()).bench.fileSystem.copy();
    const readFile = fileSystem.readFile.bind(fileSystem);
    fileSystem.readFile = (path) => (path.endsWith('.kept') ? expect.fail(path) : readFile(path));
    const run = await KeptRun.open({ fileSystem });
    expect(run.log.keptLog.segments.sizeBytes).toBe(6 * 4_096);
    expect(await run.readAll()).toEqual(numbers(0, 19));
  });

  it('serve entries that are larger than a page or a read of the disk', async () => {
    const run = await KeptRun.open({ segmentBytes: 2 ** 20 });
    await run.decide(0, 10, 40_000);
    await run.decide(10, 13, 300_000);
    await run.compact(13);
    for (const maxBytes of [100_000, 1])
      expect(await run.readAll(maxBytes)).toEqual(numbers(0, 13));
  });

  it('are removed up to the one with the first entry that the archive needs', async () => {
    const run = await compacted();
    run.log.keptLog.segments.keepFrom(10);
    await run.idle();
    expect(await run.readAll()).toEqual(numbers(8, 19));
    expect(run.files).toHaveLength(3);
  });

  it('stay while a starting node knows nothing, and go once the cluster has no archive', async () => {
    const run = await compacted();
    for (const isWanted of [undefined, false]) {
      run.isWanted = isWanted;
      run.log.diskRoom();
      await run.idle();
      expect(run.files).toHaveLength(isWanted === false ? 0 : 6);
    }
  });

  it('continue the archive as far as the bound allows', async () => {
    const run = await compacted({ keptLogBytes: 10_000 });
    expect(await run.readAll()).toEqual([...numbers(0, 5), '17', '18']);
    expect(run.bench.warnings.map(({ event }) => event)).toEqual(['storage.keptLogFull']);
  });

  it.each(Object.entries(KEPT_STORIES))('%s', (_, story) => story());

  it('give way before a write is rejected (D46)', async () => {
    const run = await compacted();
    run.bench.fileSystem.free = 0;
    expect(run.log.diskRoom()).toBe('enough');
    await run.idle();
    expect(run.files).toEqual([]);
    expect(run.log.diskRoom()).toBe('none');
  });

  it('never serve an entry that a later leader replaced (D45)', async () => {
    const run = await KeptRun.open();
    await run.decide(0, 2);
    await run.acceptUndecided(2, 9);
    await run.decide(2, 12);
    await run.compact(12);
    expect(await run.readAll()).toEqual(numbers(0, 12));
  });

  it.each([5, 11])(
    "never serve an entry that another node's snapshot at %i skipped (D45)",
    async (idx) => {
      const run = await KeptRun.open();
      await run.decide(0, 2);
      await run.acceptUndecided(2, 9);
      await run.compact(idx);
      await run.decide(idx, 15);
      await run.compact(15);
      expect(await run.readAll(Infinity)).toEqual([...numbers(0, 2), ...numbers(idx, 15)]);
    },
  );
});
