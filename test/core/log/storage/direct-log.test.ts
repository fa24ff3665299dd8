/**
 * A log with direct writes on a real disk returns what was stored: across many segments whose size
 * is not a multiple of a block, with entries of any size, and after repeated reopening.
 */

import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { PersistentStorage } from '../../../../src/core/log/library/library.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { bytesCodec } from '../../../../src/core/log/storage/index.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { readSnapshot, writeSnapshot } from '../../../support/write-snapshot.ts';
import { sweep } from '../../../support/sweep.ts';

const directory = suiteDirectory();

function named(entries: readonly Uint8Array[]): string[] {
  return entries.map(
    (bytes) => `${bytes.length} ${createHash('sha1').update(bytes).digest('hex')}`,
  );
}

it.each([4_096, 4_104, 10_000, 65_536])(
  'a direct log round-trips with segments of %i bytes',
  async (segmentBytes) => {
    const prng = new Prng(`direct-log/${segmentBytes}`);
    const config = {
      path: join(directory, String(segmentBytes)),
      logOptions: { segmentBytes },
      codec: bytesCodec,
    };
    const expected: Uint8Array[] = [];
    for (let opening = 0; opening < sweep({ part: 2, whole: 6 }); opening++) {
      const { storage } = await PersistentStorage.openOrCreate<Uint8Array>(config);
      expect(named(storage.entries(0, storage.state().acceptedIdx))).toEqual(named(expected));
      for (let step = 0; step < 25; step++) {
        const size = step === 7 ? 1_500_000 : prng.pick([1, 8, 40, 700, 5_000]);
        const entries = Array.from({ length: prng.int(1, 4) }, () =>
          new Uint8Array(size).fill(prng.int(1, 255)),
        );
        const fromIdx = Math.max(0, expected.length - prng.int(0, 2));
        storage.submit([{ kind: 'appendOnPrefix', fromIdx, entries }]);
        expected.splice(fromIdx, Infinity, ...entries);
        await storage.flush();
      }
      await storage.close();
    }
  },
);

it('a direct log keeps working while snapshots are written beside it', async () => {
  const prng = new Prng('direct-log/snapshots');
  const config = {
    path: join(directory, 'snapshots'),
    logOptions: { segmentBytes: 65_536 },
    codec: bytesCodec,
  };
  for (let round = 1; round <= 3; round++) {
    const { storage } = await PersistentStorage.openOrCreate<Uint8Array>(config);
    const { snapshots } = storage;
    const { acceptedIdx, compactedIdx } = storage.state();
    const chunks = [1, 70_000, 1_048_576, 1_300_001].map((size) =>
      new Uint8Array(size).fill(prng.int(1, 255)),
    );
    const written = writeSnapshot(snapshots, acceptedIdx + 40, chunks);
    for (let i = 0; i < 40; i++) {
      const entries = [new Uint8Array(5_000).fill(i)];
      storage.submit([{ kind: 'appendOnPrefix', fromIdx: acceptedIdx + i, entries }]);
      await storage.flush();
    }
    await written;
    const snapshotIdx = acceptedIdx + 40;
    storage.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx: acceptedIdx }]);
    snapshots.removeCovered();
    await storage.flush();
    expect((await readSnapshot(snapshots, snapshotIdx)).length).toBe(2_418_578);
    expect(storage.state().compactedIdx).toBe(compactedIdx + (round === 1 ? 0 : 40));
    await storage.close();
  }
  const last = await PersistentStorage.open<Uint8Array>(config);
  expect(readdirSync(join(config.path, 'snap'))).toEqual(['0000000000000078.snap']);
  last.snapshots.removeCovered();
  const isTrimmed = (): boolean =>
    !readdirSync(join(config.path, 'log')).some((name) => /^0{15}1-/.test(name));
  await until(isTrimmed, 'the first segment to go');
  await last.close();
});
