import { describe, expect, it } from 'vitest';

import { LOG_PAGE_BYTES } from '../../../../src/core/base/limits.ts';
import { archiveStateOf } from '../../../../src/core/store/kv/archive-state.ts';
import { unpackEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import { StampedWorld, START_MS } from '../../../features/backup/archive/archived-world.ts';
import { RedisWorld, repliesOf } from '../../../features/redis/replica/redis-world.ts';

const READ = { kind: 'decidedLog', fromIdx: 0 } as const;

describe('stamps (Y1)', () => {
  it('are absent from a log that no archive has asked for', () => {
    const cluster = new StampedWorld();
    cluster.put('a', '1');
    cluster.wallMs += 5_000;
    cluster.world.write('SET b 2');
    expect(cluster.stamps).toEqual([]);
  });

  it('precede the first native or Redis write of each interval, and never appear while idle', () => {
    const cluster = new StampedWorld();
    const session = cluster.world.newSession();
    cluster.ask(READ);
    const fromIdx = cluster.world.leader.stateMachine.appliedIdx;
    for (let second = 0; second < 5; second++) {
      cluster.wallMs += 1_000;
      cluster.world.ticks(10);
      cluster.ask(READ);
    }
    cluster.wallMs = START_MS + 9_999;
    cluster.put('a', '1');
    cluster.put('a', '2');
    cluster.wallMs += 1;
    const { leader } = cluster.world;
    const result = cluster.world.results(leader, cluster.world.send(leader, session, 1, 'INCR a'));
    expect(repliesOf(result)).toEqual([':3']);
    const kinds = cluster.commands(fromIdx).map(({ kind }) => kind);
    expect(kinds).toEqual(['stamp', 'oneShot', 'oneShot', 'stamp', 'effects']);
    expect(cluster.stamps).toEqual([START_MS, START_MS + 9_999, START_MS + 10_000]);
  });

  it('never come between the parts of a command', () => {
    const cluster = new StampedWorld();
    cluster.ask(READ);
    cluster.world.onPosted = () => (cluster.wallMs += 1_000);
    expect(repliesOf(cluster.world.write(`SET big ${'v'.repeat(5_000)}`))).toEqual(['+OK']);
    const kinds = cluster.commands().map(({ kind }) => kind);
    expect(kinds.join(' ')).toMatch(/register stamp (part ){5}effects$/);
  });

  it('go on under a leader that has restarted from a snapshot, and whose clock is behind', () => {
    const cluster = new StampedWorld();
    const { world } = cluster;
    cluster.ask(READ);
    for (const { pid } of world.nodes) {
      world.elect().replica.handOver({ to: pid, timeoutMs: 1_000 }, () => undefined);
      world.until(() => world.serving()?.pid === pid);
      cluster.ask({ kind: 'snapshot' });
    }
    for (const { pid } of world.nodes) world.crash(pid);
    world.mend();
    world.elect();
    world.ticks(5);
    cluster.wallMs -= 60_000;
    cluster.put('a', '1');
    cluster.wallMs += 61_000;
    cluster.put('a', '2');
    expect(cluster.stamps).toEqual([START_MS, START_MS - 60_000, START_MS + 1_000]);
  });

  it('fall with a corrected clock', () => {
    let wallMs = START_MS + 60_000;
    const world = new RedisWorld({ wallMs: () => wallMs });
    world.write('SET a 1');
    while (world.answer(world.leader, world.leader.ask(READ)).kind === 'refused');
    wallMs = START_MS;
    world.write('SET a 2');
    expect(world.leader.stateMachine.stampMs).toBe(START_MS);
  });
});

describe('a read of the decided log (Y2)', () => {
  it('returns a page, and nothing from below the compacted index', () => {
    const cluster = new StampedWorld({ pointBytes: 2 ** 20, keptBytes: 2 ** 18 });
    for (let n = 0; n < 3; n++) cluster.put(`k${n}`, 'v'.repeat(LOG_PAGE_BYTES / 2));
    const page = cluster.ask(READ);
    if (page.kind !== 'decidedLog') throw new Error(page.kind);
    const entries = cluster.world.leader.omniPaxos.readDecided(0);
    expect(unpackEntries(page.entries)).toEqual({ ok: true, value: entries.slice(0, 3) });
    expect(page).toMatchObject({ compactedIdx: 0, decidedIdx: entries.length, wallMs: START_MS });
    for (let n = 0; n < 3; n++) cluster.put(`k${n}`, 'w'.repeat(LOG_PAGE_BYTES / 2));
    cluster.world.until(() => cluster.world.leader.omniPaxos.getCompactedIdx() > 0);
    expect(cluster.ask(READ)).toMatchObject({ entries: new Uint8Array(0) });
  });
});

it('every node knows of the archive from its first read until an admin gives it up (Y11)', () => {
  const cluster = new StampedWorld();
  const statesAfter = (request: Parameters<StampedWorld['ask']>[0]) => {
    cluster.ask(request);
    cluster.world.ticks(3);
    return [...new Set(cluster.world.nodes.map((node) => archiveStateOf(node.stateMachine)))];
  };
  expect(statesAfter({ kind: 'logPage', fromIdx: 0, toIdx: 1 })).toEqual(['none']);
  expect(statesAfter(READ)).toEqual(['archived']);
  expect(statesAfter({ kind: 'forgetArchive' })).toEqual(['none']);
  expect(statesAfter(READ)).toEqual(['archived']);
});
