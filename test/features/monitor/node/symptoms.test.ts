/** A node names a sick disk or a lack of CPU, and nothing else. All times are virtual. */

import { describe, expect, it } from 'vitest';

import { ZERO_BALLOT } from '../../../../src/core/log/omnipaxos/model/ballot.ts';
import { MeasuredSyncPace } from '../../../../src/core/base/platform/node/measured-sync-pace.ts';
import { DiskWatch } from '../../../../src/features/monitor/node/disk-watch.ts';
import { SymptomWatch } from '../../../../src/features/monitor/node/symptom-watch.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { entry, StorageBench } from '../../../support/storage-bench.ts';

const MiB = 2 ** 20;
const TICK_MS = 10;
const SEEDS = [1, 2, 3, 4, 5];

class WatchedNode {
  nowMs = 1_000;
  cpuMs = 0;
  cpuQuota = Infinity;
  isMember = true;
  readonly peer = { pid: 2, isConnected: true, isHeard: true, acceptedIdx: 7 };
  readonly lines: { readonly event: string; readonly fields: object | undefined }[] = [];
  /** Every kind of symptom that was ever reported. */
  readonly seen = new Set<string>();
  readonly starvedCalls: boolean[] = [];
  readonly #clock = { nowMs: () => this.nowMs };
  readonly #disk = new DiskWatch();
  readonly pace = new MeasuredSyncPace(this.#clock, undefined, this.#disk);
  readonly watch: SymptomWatch;

  constructor() {
    const log = (event: string, fields?: object) => void this.lines.push({ event, fields });
    const reply = { ballot: ZERO_BALLOT, followed: ZERO_BALLOT, isHappy: true };
    const isMember = () => this.isMember;
    this.watch = new SymptomWatch({
      disk: this.#disk,
      clock: this.#clock,
      cpuMs: () => this.cpuMs,
      cpuQuota: () => this.cpuQuota,
      onStarved: (isStarved) => this.starvedCalls.push(isStarved),
      logger: { info: log, warn: log, error: log },
      replica: {
        get isMember() {
          return isMember();
        },
        status: () => ({
          role: 'leader',
          acceptedIdx: 7,
          peers: [{ ...this.peer, lastReply: this.peer.isHeard ? reply : undefined }],
        }),
      },
    });
  }

  get events(): string[] {
    return this.lines.map(({ event }) => event);
  }

  tick(lateMs: number, isSuspension = false): void {
    this.watch.onTick(lateMs, isSuspension);
    for (const { kind } of this.watch.symptoms) this.seen.add(kind);
  }

  /** Time passes with punctual ticks. */
  run(durationMs: number): void {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= TICK_MS) {
      this.nowMs += Math.min(leftMs, TICK_MS);
      this.tick(0);
    }
  }

  beginSync(): void {
    this.pace.syncBegan(100, this.pace.isQuick);
  }

  /** A sync in the thread pool. */
  sync(durationMs: number): void {
    this.beginSync();
    this.run(durationMs);
    this.pace.syncEnded();
  }

  /** Enough quick syncs that the next one runs on the event loop. */
  warmUp(): void {
    for (let i = 0; i < 10; i++) this.sync(0.5);
    expect(this.pace.isQuick).toBe(true);
  }

  /** The event loop does not run, and a sync in the thread pool is seen to end only afterwards. */
  lose(durationMs: number, cause: 'suspended' | 'working' | 'waiting'): void {
    this.sync(3);
    this.beginSync();
    this.nowMs += durationMs;
    if (cause === 'working') this.cpuMs += durationMs;
    this.pace.syncEnded();
    this.tick(durationMs, cause === 'suspended');
  }
}

describe('the disk', () => {
  it('is named with its time while a sync right after quick ones does not end', () => {
    const node = new WatchedNode();
    node.warmUp();
    node.beginSync();
    node.run(2_200);
    expect(node.watch.symptoms).toMatchObject([{ kind: 'slowDisk', isUnfinished: true }]);
    node.run(5_800);
    expect(node.watch.symptoms).toMatchObject([{ kind: 'stalledDisk' }]);
    expect(node.watch.symptoms[0]?.durationMs).toBeCloseTo(8_000, -3);
    expect(node.events).toEqual(['disk-slow', 'disk-stalled']);
    node.pace.syncEnded();
    node.sync(1);
    node.run(3_200);
    expect(node.watch.symptoms).toEqual([]);
    expect(node.events.slice(2)).toEqual(['disk-stalled-ended', 'disk-slow-ended']);
  });

  it.each([300, 1_000, 3_000, 4_000])('is slow, and never stalled, at %d ms per sync', (syncMs) => {
    const node = new WatchedNode();
    const prng = new Prng(syncMs);
    for (let i = 0; i < 30; i++) node.sync(syncMs + prng.int(0, 50));
    expect([...node.seen]).toEqual(['slowDisk']);
    expect(node.watch.symptoms[0]?.durationMs).toBeGreaterThanOrEqual(syncMs);
    expect(node.watch.symptoms[0]?.durationMs).toBeLessThanOrEqual(syncMs + 50);
    expect(node.events).toEqual(['disk-slow']);
    node.run(31_000);
    expect(node.events).toEqual(['disk-slow', 'disk-slow-ended']);
  });

  it('counts as stalled only once if each sync takes 7 s, and again if it then stops', () => {
    const node = new WatchedNode();
    for (let i = 0; i < 5; i++) node.sync(7_000);
    expect(node.events).toEqual(['disk-slow', 'disk-stalled', 'disk-stalled-ended']);
    node.beginSync();
    node.run(15_000);
    expect(node.watch.symptoms).toMatchObject([{ kind: 'stalledDisk' }]);
  });

  it('is timed step by step in a segment switch', () => {
    const node = new WatchedNode();
    for (let i = 0; i < 5; i++) {
      node.pace.switchStep(true);
      node.run(3_000);
    }
    expect([...node.seen]).toEqual(['slowDisk']);
    node.run(4_000);
    expect(node.watch.symptoms).toMatchObject([{ kind: 'stalledDisk' }]);
  });

  it('gets the blame for writes that block the event loop', () => {
    const node = new WatchedNode();
    for (let i = 0; i < 5; i++) {
      node.warmUp();
      node.beginSync();
      node.nowMs += 2_500;
      node.pace.syncEnded();
      node.tick(2_500);
    }
    expect([...node.seen]).toEqual(['slowDisk']);
    expect(node.lines[0]).toMatchObject({ event: 'disk-slow', fields: { durationMs: 2_500 } });
  });

  it('is logged at most once a minute if it comes and goes, with an end for each beginning', () => {
    const node = new WatchedNode();
    while (node.nowMs < 600_000) {
      for (const durationMs of [300, 300, 300, 150, 1]) node.sync(durationMs);
      node.run(4_000);
    }
    const count = (event: string) => node.events.filter((each) => each === event).length;
    expect(count('disk-slow')).toBeGreaterThan(9);
    expect(count('disk-slow')).toBeLessThanOrEqual(13);
    expect(count('disk-slow-ended')).toBe(count('disk-slow'));
  });
});

describe('the CPU', () => {
  it.each([
    ['the quota of a control group', 'waiting', 90, 10],
    ['other processes', 'waiting', 1_500, 20],
    ['short suspensions', 'suspended', 50, 50],
    ['long suspensions', 'suspended', 1_900, 100],
  ] as const)('is named, and the disk is not, under %s', (name, cause, lostMs, runMs) => {
    const node = new WatchedNode();
    if (name.includes('quota')) node.cpuQuota = 0.1;
    while (node.nowMs < 10_000) {
      node.lose(lostMs, cause);
      node.run(runMs);
    }
    expect(node.watch.symptoms).toEqual([{ kind: 'starved', durationMs: lostMs }]);
    node.run(3_200);
    expect(node.events).toEqual(['cpu-starved', 'cpu-starved-ended']);
    expect(node.starvedCalls).toEqual([true, false]);
  });

  it('is not named while a joining node keeps its priority low', () => {
    const node = new WatchedNode();
    node.isMember = false;
    for (let i = 0; i < 50; i++) node.lose(400, 'waiting');
    expect([...node.seen]).toEqual([]);
  });
});

describe('a healthy node has no symptom', () => {
  it.each(['suspended', 'working', 'waiting'] as const)('after being %s for a minute', (cause) => {
    const node = new WatchedNode();
    node.lose(60, 'waiting');
    node.lose(60_000, cause);
    node.lose(60, 'waiting');
    node.run(1_000);
    expect(node.events).toEqual([]);
  });

  it('if a pause begins within a write on the event loop, or outlasts a sync', () => {
    const node = new WatchedNode();
    node.warmUp();
    for (const hasEnded of [true, false]) {
      node.beginSync();
      node.nowMs += 20_000;
      if (hasEnded) node.pace.syncEnded();
      node.tick(20_000, true);
    }
    node.run(100);
    expect(node.events).toEqual([]);
  });

  it('while it runs one long script after another', () => {
    const node = new WatchedNode();
    for (let i = 0; i < 20; i++) node.lose(2_000, 'working');
    expect(node.events).toEqual([]);
  });

  it('if it shares the CPUs with many other processes', () => {
    const node = new WatchedNode();
    node.cpuQuota = 2;
    for (let i = 0; i < 500; i++) node.lose(150, 'waiting');
    expect(node.events).toEqual([]);
  });

  it.each(SEEDS)('on a busy machine (seed %d)', (seed) => {
    const node = new WatchedNode();
    const prng = new Prng(seed);
    while (node.nowMs < 300_000) {
      node.sync(prng.chance(0.005) ? prng.int(200, 600) : prng.exponential(20));
      if (prng.chance(0.1)) node.lose(prng.int(50, 250), 'waiting');
      node.run(prng.int(0, 100));
    }
    expect(node.events).toEqual([]);
  });
});

describe('a follower that catches up', () => {
  /** Returns the function that writes one batch to a real log, and lets `wait` pass before it ends. */
  async function logOf(node: WatchedNode) {
    const logOptions = { segmentBytes: 32 * MiB };
    const bench = new StorageBench({ syncPace: node.pace, logOptions });
    const log = await bench.create();
    let fromIdx = 0;
    return async (sizeBytes: number, wait: () => void) => {
      const entries = [entry(0, sizeBytes)];
      log.submit([{ kind: 'appendOnPrefix', fromIdx: fromIdx++, entries }]);
      const flushed = new Promise((resolve) => log.startFlush(resolve));
      wait();
      await flushed;
      node.run(100);
    };
  }

  it('has no slow disk if it applies entries for seconds while a thread writes', async () => {
    const node = new WatchedNode();
    const write = await logOf(node);
    node.warmUp();
    await write(100_000, () => {
      node.nowMs += 2_500;
      node.cpuMs += 2_500;
      node.pace.syncEnded();
      node.tick(2_500);
    });
    expect(node.events).toEqual([]);
  });

  it.each([
    [250, []],
    [1_000, ['disk-slow']],
  ])('with batches of 4 MiB that take %d ms each, logs %j', async (syncMs, events) => {
    const node = new WatchedNode();
    const write = await logOf(node);
    for (let batch = 0; batch < 4; batch++) await write(4 * MiB, () => node.run(syncMs));
    expect(node.events).toEqual(events);
  });
});

describe('a peer', () => {
  it('is logged and timed while it is silent, and its host keeps or accepts a connection', () => {
    const node = new WatchedNode();
    node.peer.isHeard = false;
    node.run(4_000);
    node.watch.peers.watchDials(() => true);
    node.peer.isConnected = false;
    node.run(4_000);
    expect(node.watch.peers.connectedSilenceMs(2)).toBeCloseTo(8_000, -3);
    expect(node.watch.peers.timesOf(2).silentForMs).toBeCloseTo(8_000, -3);
    node.peer.isHeard = true;
    node.run(200);
    expect(node.events).toEqual(['peer-silent', 'peer-silent-ended']);
    expect(node.lines[0]?.fields).toMatchObject({ peer: 2 });
  });

  it('is not logged as silent if it is down, or if this node was paused', () => {
    const node = new WatchedNode();
    node.peer.isHeard = false;
    node.lose(60_000, 'suspended');
    node.peer.isConnected = false;
    node.run(8_000);
    expect(node.events).toEqual([]);
  });
});
