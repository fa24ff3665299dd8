/** The archiver at its real pace in virtual time, and the stories that the bug bank shares. */

import assert from 'node:assert/strict';

import type { ArchiveReport } from '../../../../src/core/store/wire/client-messages.ts';
import type { LogPage } from '../../../../src/features/backup/archive/model/ports.ts';
import { PACE, type ArchiveEvent } from '../../../../src/features/backup/archive/write/context.ts';
import type { Divergence } from '../../../../src/features/backup/archive/write/divergence.ts';
import { StoreError } from '../../../../src/features/backup/object-store/store.ts';
import { ArchiveRun } from '../../../../src/lab/simulator/archive/archive-run.ts';
import {
  ArchiveWorld,
  type ArchiverPlan,
} from '../../../../src/lab/simulator/archive/archive-world.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';

export const LATEST = { kind: 'latest' } as const;
export const YEAR_MS = 365 * 86_400_000;

export class Scenario {
  readonly world = new ArchiveWorld(new Prng(1));
  readonly cluster = this.world.cluster;
  readonly store = this.world.store;
  readonly events: ArchiveEvent[] = [];
  report: ArchiveReport | undefined;

  /** Starts an archiver, and lets it wait out the lease of a killed one. */
  start(changes: Partial<ArchiverPlan> = {}) {
    const hasLease = this.names('.lease').length > 0;
    const archiver = this.world.startArchiver({
      pace: PACE,
      intervalMs: 1_000,
      keepMs: YEAR_MS,
      maxBytes: Infinity,
      onEvent: (event) => this.events.push(event),
      onReport: (report) => (this.report = report),
      ...changes,
    });
    this.world.run(hasLease ? 30_000 : 2_000);
    return archiver;
  }

  /** Starts an archiver as `adopt --yes` does, and returns it with what it has given up. */
  adopt() {
    let givenUp: Divergence | undefined;
    const archiver = this.start({ onDivergence: (divergence) => (givenUp = divergence) });
    return { archiver, givenUp };
  }

  /** The names of the snapshots and the log objects. */
  get objects(): string[] {
    return [...this.names('.snapshot'), ...this.names('.log')];
  }

  /** Writes every 1.5 s, and returns the instant of the last write. */
  write(count: number) {
    for (let n = 0; n < count; n++) {
      this.cluster.write();
      this.world.run(1_500);
    }
    return this.cluster.instants.at(-1)!;
  }

  names(ending: string): string[] {
    return [...this.store.objects.keys()].filter((name) => name.endsWith(ending));
  }

  flip(name: string): void {
    const bytes = this.store.objects.get(name)!;
    bytes[bytes.length >> 1]! ^= 1;
  }

  /** Makes the entries from `idx` on look undecided, until the returned function is called. */
  hideLogFrom(idx: number): () => void {
    const readLog = this.cluster.readLog.bind(this.cluster);
    this.cluster.readLog = function* (fromIdx) {
      const page = yield* readLog(fromIdx);
      const entries = page.entries.slice(0, Math.max(0, idx - fromIdx));
      return { ...page, entries, decidedIdx: Math.min(idx, page.decidedIdx) };
    };
    return () => (this.cluster.readLog = readLog);
  }

  get gaps(): string[] {
    return this.events.flatMap((event) => (event.kind === 'gap' ? event.cause : []));
  }

  at({ trueMs }: { readonly trueMs: number }, clock?: 'leader'): string {
    return this.world.restore({ kind: 'at', timeMs: trueMs, clock });
  }

  assertLatest(): void {
    assert.equal(this.world.restore(LATEST), this.cluster.stateMachine.digest());
  }
}

/** Runs the simulator's archive phase with a seed in which a disputed time has writes around it (Y23). */
export function archiveUnderWrongClocks(): void {
  const { cluster } = new ArchiveWorld(new Prng(1));
  for (let n = 0; n < 40; n++) cluster.write();
  new ArchiveRun({ prng: new Prng(116), decided: cluster.log }).run();
}

export const STORIES = {
  'keeps the history of older disks apart, although their log has grown longer (Y6)'(s: Scenario) {
    const first = s.start();
    const undone = s.write(8);
    first.isAlive = false;
    s.cluster.rollBack(3);
    s.write(8);
    assert.equal(s.start().refusal?.code, 'OMNIKV_ARCHIVE_DIFFERS');
    s.adopt();
    s.assertLatest();
    assert.equal(s.at(undone), undone.digest);
    assert.deepEqual(s.gaps, ['differs']);
  },

  'writes and prunes nothing for older disks, whether or not it was running (Y71)'(s: Scenario) {
    const first = s.start();
    s.write(8);
    const [digest, objects] = [s.cluster.stateMachine.digest(), s.objects];
    s.cluster.rollBack(3);
    s.world.run(5_000);
    const second = s.start({ keepMs: 1, maxBytes: 1 });
    for (const { refusal } of [first, second])
      assert.equal(refusal?.code, 'OMNIKV_ARCHIVE_DIFFERS');
    assert.deepEqual(
      objects.filter((name) => !s.store.objects.has(name)),
      [],
    );
    assert.equal(s.world.restore(LATEST), digest);
  },

  'rejects older disks also while their archiver holds the lease (Y71)'(s: Scenario) {
    s.start();
    s.write(3);
    const readLog = s.cluster.readLog.bind(s.cluster);
    // The first archiver goes on renewing its lease, but hears nothing more of the cluster.
    s.cluster.readLog = function* (fromIdx) {
      if (fromIdx === s.world.catalog().contents.logs.at(-1)!.endIdx) yield YEAR_MS;
      return yield* readLog(fromIdx);
    };
    s.world.run(5_000);
    s.cluster.rollBack(2);
    assert.equal(s.start().refusal?.code, 'OMNIKV_ARCHIVE_DIFFERS');
  },

  'keeps older disks apart if its log ends with a stamp that both logs repeat (Y6)'(s: Scenario) {
    const { cluster } = s;
    cluster.holdsStamps = true;
    let archiver = s.start();
    cluster.clockErrorMs = -YEAR_MS;
    for (const isRestarted of [false, true]) {
      s.write(2);
      const { appliedIdx: stampIdx } = cluster.stateMachine;
      const showAll = s.hideLogFrom(stampIdx + 1);
      s.write(1);
      s.world.run(10_000);
      do {
        cluster.rollBack(2);
        cluster.write();
        cluster.write();
      } while (cluster.instants.at(-1)!.idx !== stampIdx);
      showAll();
      archiver.isAlive = !isRestarted;
      if (isRestarted) archiver = s.start();
      s.write(2);
      assert.equal(archiver.refusal?.code, 'OMNIKV_ARCHIVE_DIFFERS');
      s.adopt().archiver.isAlive = false;
      archiver = s.start();
      s.assertLatest();
    }
    assert.deepEqual(s.gaps, ['differs', 'differs']);
  },

  'places no time among the writes whose stamps stood still while it was away (Y7)'(s: Scenario) {
    s.cluster.holdsStamps = true;
    const first = s.start();
    const before = s.write(2);
    first.isAlive = false;
    s.write(2);
    s.cluster.clockErrorMs = -YEAR_MS;
    const during = s.write(3);
    s.cluster.clockErrorMs = 0;
    s.write(2);
    s.start();
    const after = s.write(2);
    assert.throws(() => s.at(during), /cannot be placed/);
    for (const instant of [before, after]) assert.equal(s.at(instant), instant.digest);
  },

  'places no time at the correction of a clock that was ahead and then behind (Y7)'(s: Scenario) {
    s.start();
    const instants = [YEAR_MS, 0, YEAR_MS, -YEAR_MS, 0].map((errorMs) => {
      s.cluster.clockErrorMs = errorMs;
      return s.write(3);
    });
    assert.throws(() => s.at(instants[0]!), /cannot be placed/);
    assert.equal(s.at(instants[4]!), instants[4]!.digest);
  },

  'places no time between wrong clocks if a write lies between them (Y23)'(s: Scenario) {
    s.cluster.clockErrorMs = 5_000;
    s.start();
    const instant = s.write(5);
    s.write(5);
    assert.throws(() => s.at(instant), /cannot be placed/);
  },

  'takes no jump for a pause if only the stamps count (Y7)'(s: Scenario) {
    s.start();
    s.write(2);
    s.cluster.clockErrorMs = YEAR_MS;
    const during = s.write(3);
    s.cluster.clockErrorMs = 0;
    s.write(2);
    assert.throws(() => s.at(during, 'leader'), /cannot be placed/);
  },

  'places no time at the correction of a slow leader (Y20)'(s: Scenario) {
    s.cluster.clockErrorMs = -600_000;
    s.start();
    const during = s.write(3);
    s.write(2);
    s.cluster.clockErrorMs = 0;
    const after = s.write(3);
    assert.throws(() => s.at(during), /cannot be placed: the leader's clock was .* behind/);
    assert.equal(s.at(after), after.digest);
  },

  'places no time in an absence during which the time fell (Y21)'(s: Scenario) {
    s.start().isAlive = false;
    s.cluster.clockErrorMs = -YEAR_MS;
    const slow = s.write(2);
    s.write(3);
    s.cluster.clockErrorMs = 0;
    s.start();
    assert.throws(() => s.at(slow), /cannot be placed/);
  },

  'doubts the times before a step of the clock that it shares with the leader (Y22)'(s: Scenario) {
    s.cluster.clockErrorMs = s.world.clockErrorMs = -6_000;
    s.start();
    const during = s.write(3);
    s.write(8);
    s.cluster.clockErrorMs = s.world.clockErrorMs = 0;
    const after = s.write(3);
    assert.throws(() => s.at(during), /cannot be placed: the archiver's clock was set forward/);
    assert.equal(s.at(after), after.digest);
  },

  "does not take the leader's time in a backlog for a new one (Y20)"(s: Scenario) {
    s.start().isAlive = false;
    const unseen = s.write(4);
    const readLog = s.cluster.readLog.bind(s.cluster);
    let last: (LogPage & { readonly nextIdx: number }) | undefined;
    s.cluster.readLog = function* (fromIdx) {
      const page = yield* readLog(fromIdx);
      const isContinued = last?.nextIdx === fromIdx && fromIdx < last.decidedIdx;
      if (isContinued) yield 1_000;
      const entries = page.entries.slice(0, 1);
      last = { ...(isContinued ? last! : page), entries, isContinued, nextIdx: fromIdx + 1 };
      return last;
    };
    s.start();
    s.world.run(20_000);
    assert.equal(s.at(unseen), unseen.digest);
  },

  'notices a deleted snapshot within 20 s, and begins again (Y9)'(s: Scenario) {
    s.start();
    s.write(2);
    const lostAtMs = s.cluster.trueMs;
    s.store.delete(s.names('.snapshot')[0]!);
    s.world.run(20_000);
    assert.ok(s.report!.windowStartMs! > lostAtMs);
    s.assertLatest();
  },

  'recovers from an outage between the put of its first snapshot and the check (Y9)'(s: Scenario) {
    const { objects } = s.store;
    objects.get = (name) => {
      if (name.endsWith('.snapshot')) throw new StoreError('unavailable', 'no answer');
      return Map.prototype.get.call(objects, name) as Uint8Array | undefined;
    };
    s.start();
    Reflect.deleteProperty(objects, 'get');
    s.write(5);
    assert.ok(s.events.some(({ kind }) => kind === 'current'));
    assert.deepEqual([s.report!.gapCount, s.names('.snapshot').length], [0, 1]);
    const { logs } = s.world.catalog().contents;
    s.store.delete(logs.findLast(({ firstIdx, endIdx }) => endIdx > firstIdx)!.name);
    s.write(1);
    assert.throws(() => s.world.restore(LATEST), /are missing/);
    s.world.run(20_000);
    s.assertLatest();
  },

  'has no gap after it was away, because the nodes keep what it will compare (Y10)'(s: Scenario) {
    const first = s.start();
    s.write(3);
    s.world.run(5_000);
    first.isAlive = false;
    const unseen = s.write(5);
    s.start();
    assert.deepEqual(s.gaps, []);
    assert.equal(s.at(unseen), unseen.digest);
  },

  'gives no older state for a damaged object (Y4)'(s: Scenario) {
    s.start();
    s.write(6);
    s.flip(s.world.catalog().contents.logs.find(({ firstIdx, endIdx }) => endIdx > firstIdx)!.name);
    assert.throws(() => s.world.restore(LATEST), /\.log is damaged/);
  },

  'deletes nothing below a snapshot that is damaged (Y5)'(s: Scenario) {
    s.start({ keepMs: 20_000 });
    while (s.names('.snapshot').length < 2) s.write(1);
    const first = s.names('.snapshot')[0]!;
    s.world.run(3_000);
    s.flip(s.names('.snapshot')[1]!);
    s.world.run(25_000);
    assert.ok(s.store.objects.has(first));
    s.assertLatest();
  },

  'keeps the parts of a merged object that is damaged (Y3)'(s: Scenario) {
    s.start({ pace: { ...PACE, mergeMs: 8_000 } });
    while (s.names('-merged.log').length === 0) s.write(1);
    s.flip(s.names('-merged.log')[0]!);
    s.write(10);
    s.assertLatest();
  },

  'places the times after a clock that was ahead, and none during it (Y7)'(s: Scenario) {
    s.start();
    const before = s.write(2);
    s.cluster.clockErrorMs = YEAR_MS;
    const during = s.write(2);
    s.cluster.clockErrorMs = 0;
    s.write(2);
    s.world.run(1_000);
    const after = { trueMs: s.cluster.trueMs - 1_000, digest: s.cluster.stateMachine.digest() };
    s.write(1);
    for (const instant of [before, after]) assert.equal(s.at(instant), instant.digest);
    assert.throws(() => s.at(during), /cannot be placed: the leader's clock was .* ahead/);
  },
};
