/** M12: data is bound to the membership under which its first promise was made. */

import { describe, expect, it } from 'vitest';

import type { FlexibleQuorum } from '../../../src/core/base/membership.js';
import { OmniPaxos } from '../../../src/core/logic/omnipaxos/omnipaxos.js';
import { adoptMembershipFile } from '../../../src/core/io/storage/index.js';
import { DATA_PATH, StorageBench } from '../../support/storage-bench.js';

const FILE = `${DATA_PATH}/members.json`;

interface Change {
  readonly configurationId?: number;
  readonly pid?: number;
  readonly peers?: readonly number[];
  readonly flexibleQuorum?: FlexibleQuorum;
}

/** One run of a server: opens the data, makes a promise if asked to, and closes it. */
async function live(
  bench: StorageBench,
  change: Change = {},
  { promises = false } = {},
): Promise<void> {
  const storage = await bench.open();
  try {
    const omniPaxos = new OmniPaxos<Uint8Array>(
      { configurationId: 1, pid: 1, peers: [2, 3], ...change },
      storage,
    );
    if (!promises) return;
    const ballot = { configurationId: 1, n: 1, priority: 0, pid: 2 };
    const zero = { configurationId: 0, n: 0, priority: 0, pid: 0 };
    const prepare = { ballot, acceptedRound: zero, decidedIdx: 0, acceptedIdx: 0 };
    omniPaxos.handleIncoming({
      ...{ configurationId: change.configurationId ?? 1, from: 2, to: change.pid ?? 1 },
      body: { kind: 'prepare', ...prepare },
    });
    await storage.flush();
  } finally {
    await storage.close();
  }
}

async function usedData(): Promise<StorageBench> {
  const bench = new StorageBench();
  await (await bench.create()).close();
  await live(bench, {}, { promises: true });
  return bench;
}

const textOf = (bench: StorageBench): string =>
  new TextDecoder().decode(bench.fileSystem.readFile(FILE));

const others: readonly [Change, RegExp, string][] = [
  [{ configurationId: 7 }, /configuration_id 1, the configuration says 7/, 'configuration_id = 1'],
  [{ peers: [2] }, /members 1, 2, 3, the configuration says 1, 2$/, 'peers = [2, 3]'],
  [{ pid: 4 }, /written by node 1, the configuration says 4/, 'pid = 1'],
  [
    { flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 1 } },
    /2 to lead and 2 to accept, the configuration says 3 to lead and 1 to accept/,
    'flexible_quorum = { read_quorum_size = 2, write_quorum_size = 2 }',
  ],
];

describe('used data (M12)', () => {
  it.each(others)('refuses %j, naming both sides and the line to restore', async (...row) => {
    const [change, message, line] = row;
    const bench = await usedData();
    const before = textOf(bench);
    await expect(live(bench, change)).rejects.toMatchObject({
      code: 'OMNIKV_CONFIG_CHANGED',
      exit: 78,
      message: expect.stringMatching(message) as string,
      suggestions: [expect.stringContaining(line) as string],
    });
    expect(textOf(bench)).toBe(before);
    await live(bench);
  });

  it('accepts an equivalent membership that is written differently', async () => {
    const bench = await usedData();
    const flexibleQuorum = { readQuorumSize: 2, writeQuorumSize: 2 };
    await live(bench, { peers: [3, 2], flexibleQuorum });
  });

  it('opens with a file without quorum sizes, and is bound to those of its first start', async () => {
    const bench = await usedData();
    const old = '{"configurationId":1,"pid":1,"peers":[2,3]}\n';
    bench.fileSystem.setBytes(FILE, new TextEncoder().encode(old));
    const flexibleQuorum = { readQuorumSize: 3, writeQuorumSize: 1 };
    await expect(live(bench, { peers: [2] })).rejects.toThrow(/members 1, 2, 3/);
    await live(bench, { flexibleQuorum });
    await expect(live(bench)).rejects.toThrow(/3 to lead and 1 to accept, the configuration/);
    await live(bench, { flexibleQuorum });
  });

  it('migrates the old file from beside the directory once, and leaves it in place', async () => {
    const bench = await usedData();
    const { fileSystem } = bench;
    const from = `${DATA_PATH}.members.json`;
    const adopt = (): void => adoptMembershipFile(fileSystem, { from, dataPath: DATA_PATH });
    const seven = '{"configurationId":7,"pid":1,"peers":[2,3]}\n';
    fileSystem.setBytes(from, new TextEncoder().encode(seven));
    adopt();
    expect(textOf(bench)).toContain('"configurationId":1');
    fileSystem.remove(FILE);
    adopt();
    expect(textOf(bench)).toBe(seven);
    expect(fileSystem.status(from)).toBeDefined();
    await expect(live(bench)).rejects.toThrow(/configuration_id 7/);
  });

  it.each(['', '{', '[]', 'null', '{"configurationId":1,"pid":1}', '{"pid":1,"peers":[0]}'])(
    'refuses a damaged file: %j',
    async (text) => {
      const bench = await usedData();
      bench.fileSystem.setBytes(FILE, new TextEncoder().encode(text));
      await expect(live(bench)).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
    },
  );
});

describe('data in which nothing was promised (M12)', () => {
  it('is not bound to a membership, so that an initial mistake can be corrected', async () => {
    const bench = new StorageBench();
    await (await bench.create()).close();
    for (const [change] of others) await live(bench, change);
    expect(bench.fileSystem.status(FILE)).toBeUndefined();
    await live(bench, {}, { promises: true });
    expect(textOf(bench)).toBe(
      '{"configurationId":1,"pid":1,"peers":[2,3],"readQuorumSize":2,"writeQuorumSize":2}\n',
    );
  });
});
