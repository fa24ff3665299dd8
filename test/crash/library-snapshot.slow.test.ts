import { expect, it } from 'vitest';

import { jsonCodec, PersistentStorage } from '../../src/core/log/storage/index.ts';
import { collectWarnings, Programs } from '../core/log/library/programs.ts';
import { crashStates } from '../support/crash-states.ts';
import { StorageBench } from '../support/storage-bench.ts';
import { sweep } from '../support/sweep.ts';

const warnings = collectWarnings();
const optionsOf = (bench: StorageBench) => ({ ...bench.options, codec: jsonCodec() });

it('a power cut during an installation leaves the old state or the new one with its members (Z11, Z12)', async () => {
  const bench = new StorageBench();
  const first = await PersistentStorage.create(optionsOf(bench));
  const cluster = await Programs.three({ everyEntries: 10, paddingBytes: 1_500 }, (pid) =>
    pid === 1 ? { storage: first } : {},
  );
  await cluster.settle(13);
  cluster.kill(1);
  await cluster.reconfigure([1, 2, 3]);
  await cluster.settle(30);
  const from = bench.fileSystem.changes.length;
  cluster.route = ({ from: sender, body }) => {
    if (sender === 1 && body.kind === 'hello') bench.fileSystem.note(body.durableIdx);
    return [0];
  };
  cluster.restart(1);
  await cluster.settle(2);
  expect(cluster.at(1).installCount).toBe(1);
  await first.close();
  cluster.running.clear();
  cluster.route = () => [];

  const seen = new Set();
  const plan = { seed: 'installation', pairs: 2, mixtures: sweep({ part: 1, whole: 50 }), from };
  for (const { fileSystem, label, notes } of crashStates(bench.fileSystem, plan)) {
    const storage = await PersistentStorage.open(optionsOf(new StorageBench({ fileSystem })));
    const program = cluster.restart(1, { storage });
    const decidedIdx = program.server.getDecidedIdx();
    // Applying the items compares the restored state with that of the other servers.
    await cluster.until(() => program.state.idx === decidedIdx);
    const { configurationId } = program.server.getConfiguration()!;
    expect(configurationId, label).toBe(decidedIdx > 13 ? 2 : 1);
    expect(decidedIdx, label).toBeGreaterThanOrEqual(Number(notes.at(-1) ?? 13));
    seen.add(configurationId);
    await storage.close();
  }
  expect([seen.size, warnings]).toEqual([2, []]);
});
