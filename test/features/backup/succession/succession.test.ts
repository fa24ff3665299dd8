/** When a node retires for a restored cluster, and when it must not (N34 to N36, D48). */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import type { Cluster } from '../../../../src/core/cluster/index.ts';
import { ignoreSuccessor } from '../../../../src/features/backup/cluster/ignore-successor.ts';
import {
  QuorumWatch,
  type QuorumWatchOptions,
} from '../../../../src/core/node/server/quorum-watch.ts';
import { Retirement } from '../../../../src/features/backup/succession/retirement.ts';
import { Succession } from '../../../../src/features/backup/succession/succession.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { NEW, OLD, RESTORE_AGE_MS, SuccessionWorld } from './succession-world.ts';

let world: SuccessionWorld;
beforeEach(() => void (world = new SuccessionWorld(Succession)));

const steadySince = (startMs: number) => () => world.scheduler.nowMs() - startMs;

it('does not begin to serve if a successor has taken the address of a member', async () => {
  world.successor();
  expect(await world.oldNode(1).start()).toBe(false);
  await world.advance(0);
  expect(world.retired).toEqual([1]);
});

it('retires when the successor appears later, and tells a peer that cannot reach it', async () => {
  world.cuts.add('2>db3');
  for (const pid of [1, 2]) await world.oldNode(pid, { steadyForMs: steadySince(0) }).start();
  await world.advance(5);
  world.successor();
  await world.advance(1);
  expect(world.retired.toSorted((a, b) => a - b)).toEqual([1, 2]);
});

it.each([
  ['has no predecessor', { predecessors: () => [] }],
  [
    'has other predecessors',
    { predecessors: () => [{ clusterId: 'c'.repeat(32), replacedAtMs: 0 }] },
  ],
  ['advertises another address', { address: 'trial:1' }],
])('ignores a restored cluster that %s', async (_, changes) => {
  world.successor(changes);
  const node = world.oldNode(1);
  expect(await node.start()).toBe(true);
  await world.advance(3);
  expect([world.retiring, node.rivals]).toEqual([[], []]);
});

it('keeps serving and names both clusters if it has had a quorum since before the restore', async () => {
  world.successor();
  const node = world.oldNode(1, { steadyForMs: steadySince(-RESTORE_AGE_MS - 1) });
  await node.start();
  await world.advance(100);
  expect(world.retiring).toEqual([]);
  expect(node.rivals).toMatchObject([{ clusterId: NEW, address: 'db3:1' }]);
  world.cuts.add('1>db3');
  await world.advance(15);
  expect(node.rivals).toEqual([]);
});

it.each([
  ['has had a quorum since before the restore', { steadyForMs: () => RESTORE_AGE_MS + 1 }],
  ['was told to ignore that successor', { ignored: [NEW] }],
])('stays when a peer retires, if it %s', async (_, changes) => {
  world.successor();
  world.oldNode(2, changes);
  await world.oldNode(1).start();
  await world.advance(0);
  expect(world.retiring).toEqual([1]);
});

it('accepts no report from a node that is not a member', async () => {
  world.successor();
  world.oldNode(2, { members: () => [] });
  await world.oldNode(1).start();
  expect(world.retiring).toEqual([1]);
});

it('N34: stays if a peer that has slept reports a successor at the address of a former member', async () => {
  world.successor();
  const members = () => [1, 4].map((pid) => ({ pid, address: `db${pid}:1` }));
  const awake = world.oldNode(2, { members });
  await world.oldNode(1).start();
  await world.advance(0);
  expect([world.retiring, awake.rivals]).toEqual([[1], []]);
});

it('believes the report of a peer although a fault has cut its own link to that address', async () => {
  world.successor();
  world.oldNode(2, { isCut: (pid) => pid === 3 });
  await world.oldNode(1).start();
  expect(world.retiring).toEqual([1, 2]);
});

it('N63: accepts no report under a retired authority', () => {
  const report = { clusterId: NEW, address: 'db3:1', ageMs: 0 };
  const identity = { clusterId: OLD, role: 'node', pid: 1, serial: 0 } as const;
  expect(() => world.oldNode(2).handle(report, { identity, isTrusted: false })).toThrow(
    /no longer uses/,
  );
  expect(world.retiring).toEqual([]);
});

describe('N64: both clusters name each other', () => {
  it.each([
    ['has outlived the restore', { steadyForMs: () => 2 * RESTORE_AGE_MS }, false],
    ['ignores its successor', { ignored: [NEW] }, false],
    ['cannot verify its successor', {}, true],
  ])('while the old one runs, if it %s', async (_, changes, isEstranged) => {
    world.isEstranged = isEstranged;
    const [successor, old] = [world.successor(), world.oldNode(1, changes)];
    await old.start();
    await world.advance(5);
    expect([world.retiring, old.rivals, successor.rivals]).toEqual([
      [],
      [{ relation: 'successor', clusterId: NEW, address: 'db3:1' }],
      [{ relation: 'predecessor', clusterId: OLD, address: 'db1:1' }],
    ]);
    old.stop();
    await world.advance(15);
    expect(successor.rivals).toEqual([]);
  });

  it('but not if the old nodes retire, one after the other', async () => {
    const successor = world.successor();
    for (const pid of [1, 2]) {
      await world.oldNode(pid).start();
      await world.advance(6);
    }
    expect([world.retired, successor.rivals]).toEqual([[1, 2], []]);
  });
});

describe('a retired node', () => {
  function setUp() {
    const directory = testDirectory();
    const path = join(directory, 'successors.json');
    const layout = { successorsFile: () => path, nodeDataDirectory: () => directory };
    const files = { fileSystem: nodeFileSystem, layout };
    const start = () => new Retirement({ ...files, pid: 1, logger: silentLogger });
    const ignore = (id: string) => ignoreSuccessor(files as unknown as Cluster, [1], id);
    start().store({ clusterId: NEW, address: 'db3:1' });
    return { path, start, ignore };
  }

  it('starts again only if it is told to ignore its own successor', () => {
    const { start, ignore } = setUp();
    expect(start).toThrow(expect.objectContaining({ code: 'OMNIKV_CLUSTER_REPLACED', exit: 78 }));
    expect(() => ignore('bbbb')).toThrow(/32 hexadecimal digits/);
    ignore(OLD);
    expect(start).toThrow(/has retired/);
    ignore(NEW);
    expect(start().ignored).toEqual([OLD, NEW]);
  });

  it('stays stopped if its file is damaged', () => {
    const { path, start } = setUp();
    writeFileSync(path, '{"retiredF');
    expect(start).toThrow(expect.objectContaining({ code: 'OMNIKV_CORRUPT_DATA' }));
  });
});

describe('the time with and without a quorum', () => {
  function setUp() {
    const clock = new ManualScheduler();
    const node = { isHappy: false, isPeerHappy: false, suspendedMs: 0 };
    const status = () => {
      const peers = [{ lastReply: { isHappy: node.isPeerHappy } }];
      return { role: 'follower', election: { isHappy: node.isHappy }, peers };
    };
    const watch = new QuorumWatch({
      status: status as unknown as QuorumWatchOptions['status'],
      clock,
      wallMs: () => clock.nowMs() + node.suspendedMs,
      electionMs: 10_000,
    });
    const run = (seconds: number, changes: Partial<typeof node>): void => {
      Object.assign(node, changes);
      for (let second = 0; second < seconds; second++) {
        clock.sleep(1_000);
        watch.onTick();
      }
    };
    return { watch, run };
  }

  it('is counted from the start, and then from the last leader', () => {
    const { watch, run } = setUp();
    run(3, {});
    expect([watch.withoutQuorum, watch.steadyForMs]).toEqual([
      { forMs: 3_000, isSinceStart: true },
      0,
    ]);
    run(3, { isHappy: true });
    expect(watch.withoutQuorum).toBeUndefined();
    run(20, { isHappy: false });
    expect([watch.withoutQuorum, watch.steadyForMs]).toEqual([
      { forMs: 20_000, isSinceStart: false },
      0,
    ]);
  });

  it.each([
    ['an election', 5, { isHappy: false }, 20_000],
    ['a cut that a peer bridges', 30, { isHappy: false, isPeerHappy: true }, 45_000],
    ['an outage', 30, { isHappy: false }, 5_000],
    ['a suspended host', 0, { suspendedMs: 3_600_000 }, 5_000],
  ])('has the right length after %s', (_, seconds, changes, steadyForMs) => {
    const { watch, run } = setUp();
    run(10, { isHappy: true });
    run(seconds, changes);
    run(6, { isHappy: true });
    expect(watch.steadyForMs).toBe(steadyForMs);
  });
});
