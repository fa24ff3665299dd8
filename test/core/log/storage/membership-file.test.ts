/** M12: data is bound to the membership under which its first promise was made. */

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import type { FlexibleQuorum } from '../../../../src/core/base/membership.ts';
import { OmniPaxos } from '../../../../src/core/log/omnipaxos/omnipaxos.ts';
import { adoptMembershipFile } from '../../../../src/core/log/storage/index.ts';
import { DATA_PATH, StorageBench } from '../../../support/storage-bench.ts';

const FILE = `${DATA_PATH}/members.json`;

interface Change {
  readonly configurationId?: number;
  readonly pid?: number;
  readonly peers?: readonly number[];
  readonly flexibleQuorum?: FlexibleQuorum;
  readonly clusterName?: string;
  readonly isJoining?: boolean;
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

async function usedData(change: Change = {}): Promise<StorageBench> {
  const bench = new StorageBench();
  await (await bench.create()).close();
  await live(bench, change, { promises: true });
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

describe("the cluster's name (Z16)", () => {
  const [SHOP, BANK] = [{ clusterName: 'shop' }, { clusterName: 'bank' }];
  const FIXTURE = readFileSync(
    new URL('../../../fixtures/named-members.json', import.meta.url),
    'utf8',
  );
  const setText = (bench: StorageBench, text: string) =>
    bench.fileSystem.setBytes(FILE, new TextEncoder().encode(text));

  it('is stored in the recorded format, and another name changes nothing', async () => {
    const bench = await usedData(SHOP);
    expect(textOf(bench)).toBe(FIXTURE);
    const storage = await bench.open();
    const before = storage.state();
    const build = () =>
      new OmniPaxos({ configurationId: 1, pid: 1, peers: [2, 3], ...BANK }, storage);
    expect(build).toThrow(
      expect.objectContaining({
        code: 'OMNIKV_CONFIG_CHANGED',
        message: '/data belongs to the cluster "shop", but this server has the clusterName "bank"',
      }),
    );
    expect([await storage.flush(), storage.state(), textOf(bench)]).toEqual([0, before, FIXTURE]);
    await storage.close();
    await live(bench, SHOP);
  });

  it('can be changed as the error suggests', async () => {
    const bench = await usedData({ clusterName: 'shpo' });
    await expect(live(bench, SHOP)).rejects.toMatchObject({
      suggestions: expect.arrayContaining([
        expect.stringMatching(/mistyped.*correct clusterName in \/data\/members.json/),
        expect.stringMatching(/rename.*clusterName in the members.json/),
      ]) as string[],
    });
    setText(bench, textOf(bench).replace('shpo', 'shop'));
    await live(bench, SHOP);
  });

  it('is adopted by data without one, and survives a server without one', async () => {
    const bench = await usedData();
    await live(bench, SHOP);
    await live(bench, {}, { promises: true });
    expect(textOf(bench)).toBe(FIXTURE);
    await expect(live(bench, BANK)).rejects.toThrow('the cluster "shop"');
  });

  it('is not adopted from a server that is rejected for another reason', async () => {
    const bench = await usedData();
    await expect(live(bench, { ...BANK, pid: 4 })).rejects.toThrow('written by node 1');
    await live(bench, SHOP);
  });

  it('leaves a joiner a joiner', async () => {
    const bench = await usedData();
    setText(bench, textOf(bench).replace('}', ',"isJoining":true}'));
    await live(bench, { ...SHOP, isJoining: true });
    expect(JSON.parse(textOf(bench))).toEqual({ ...JSON.parse(FIXTURE), isJoining: true });
  });

  it('does not bind data in which nothing was promised', async () => {
    const bench = new StorageBench();
    await (await bench.create()).close();
    setText(bench, FIXTURE.replace('shop', 'shpo'));
    await live(bench, SHOP, { promises: true });
    expect(textOf(bench)).toBe(FIXTURE);
  });

  it('is adopted at a later start if the disk is full', async () => {
    const bench = await usedData();
    const before = textOf(bench);
    bench.fileSystem.fault = ({ path }) => (path === `${FILE}.tmp` ? 'ENOSPC' : undefined);
    await live(bench, SHOP);
    expect(textOf(bench)).toBe(before);
    bench.fileSystem.fault = () => undefined;
    await live(bench, SHOP);
    expect(textOf(bench)).toBe(FIXTURE);
  });

  it('is whole or absent if the process dies while the data adopts it', async () => {
    const bench = await usedData();
    const unnamed = textOf(bench);
    const found = new Set<string>();
    const startLength = bench.fileSystem.changes.length;
    await live(bench, SHOP);
    for (let length = startLength; length <= bench.fileSystem.changes.length; length++) {
      const after = StorageBench.after(bench.fileSystem.killedAfter(length));
      found.add(textOf(after));
      await live(after, SHOP);
      expect(textOf(after)).toBe(FIXTURE);
    }
    expect([...found]).toEqual([unnamed, FIXTURE]);
  });
});

it('the identity of a log is stored in the recorded format, and outlasts a first name (Z20)', async () => {
  const fixture = readFileSync(
    new URL('../../../fixtures/identified-members.json', import.meta.url),
    'utf8',
  );
  const { logId } = JSON.parse(fixture);
  const bench = await usedData();
  const storage = await bench.open();
  storage.setLogId(logId);
  await storage.close();
  expect(textOf(bench)).toBe(fixture);
  await live(bench, { clusterName: 'shop' });
  const reopened = await bench.open();
  expect(reopened.logId).toBe(logId);
  await reopened.close();
});
