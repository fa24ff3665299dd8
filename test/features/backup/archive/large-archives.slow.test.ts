/** Archives in buckets over weeks and months: what they cost, and what a restore holds in memory. */

import { beforeAll, describe, expect, it } from 'vitest';

import { packEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import { objectsOf } from '../../../../src/features/backup/archive/model/contents.ts';
import { leaseName, nameOf } from '../../../../src/features/backup/archive/model/names.ts';
import { planPrune } from '../../../../src/features/backup/archive/model/plan-upkeep.ts';
import { pass, positionAt } from '../../../../src/features/backup/archive/model/position.ts';
import {
  encodeBlock,
  encodeFirst,
  LOG_HEAD,
} from '../../../../src/features/backup/archive/model/records.ts';
import { countParts, partsOf } from '../../../../src/features/backup/archive/model/runs.ts';
import { Catalog } from '../../../../src/features/backup/archive/read/catalog.ts';
import { replayMoment } from '../../../../src/features/backup/archive/read/replay.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import { atOnce } from '../../../../src/lab/simulator/archive/archive-world.ts';
import { StoreClient } from '../../../../src/lab/simulator/archive/simulated-store.ts';
import { sweep } from '../../../support/sweep.ts';
import { BUCKET_STORIES } from './bucket-stories.ts';
import { LATEST, Scenario } from './scenarios.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const INTERVAL_MS = 5_000;

describe('the archiver', () => {
  it.each(Object.entries(BUCKET_STORIES))('%s', (_, story) => story(new Scenario()));
});

/** Adds the names of a merged archive that ends now. The archiver lists them, but never reads them. */
function addPast({ store, cluster }: Scenario, dayCount: number, snapshotMs = DAY_MS): void {
  const [history, bytes] = ['000000-00000000', new Uint8Array(1)];
  const perDay = DAY_MS / PACE.mergeMs;
  for (let idx = 0; idx < dayCount * perDay; idx++) {
    const fromMs = cluster.trueMs - dayCount * DAY_MS + idx * PACE.mergeMs;
    const span = { firstIdx: idx, endIdx: idx + 1, fromMs, toMs: fromMs + PACE.mergeMs };
    store.objects.set(nameOf({ kind: 'log', history, era: 0, form: 'merged', ...span }), bytes);
    if (idx % (snapshotMs / PACE.mergeMs) === 0)
      store.objects.set(nameOf({ kind: 'snapshot', history, idx, timeMs: fromMs }), bytes);
  }
}

it('needs at most a fifth more requests for --keep 90d than for 7d (Y26)', () => {
  // Only the hourly listing depends on --keep, so every hour of a month has the same ratio.
  const [week, quarter] = [7, 90].map((dayCount) => {
    const s = new Scenario();
    // The slower polls of the leader save time, and change no request to the store.
    const pace = { ...PACE, pollMs: 2_000 };
    s.start({ keepMs: dayCount * DAY_MS, intervalMs: INTERVAL_MS, pace });
    s.world.run(30_000);
    addPast(s, dayCount);
    // The past is unknown until the first whole listing, which ends this hour.
    for (let ms = 0; ms < HOUR_MS; ms += INTERVAL_MS) {
      s.cluster.write();
      s.world.run(INTERVAL_MS);
    }
    return s.store.requestCounts;
  });
  const totalOf = (counts: typeof week) => Object.values(counts!).reduce((a, b) => a + b);
  expect(quarter!.list - week!.list).toBeGreaterThan(20);
  expect(quarter!.list / week!.list).toBeLessThan(1.2);
  expect(totalOf(quarter) / totalOf(week)).toBeLessThan(1.2);
});

describe('a merged archive of months', () => {
  function writersCatalog(s: Scenario) {
    const catalog = new Catalog(new StoreClient(s.store));
    catalog.foldedForm = 'merged';
    atOnce(catalog.refresh());
    return catalog;
  }

  function aged(dayCount: number, snapshotMs?: number): Scenario {
    const s = new Scenario();
    addPast(s, dayCount, snapshotMs);
    return s;
  }

  it.each([
    ['a lower --keep', { keepMs: 7 * DAY_MS, maxBytes: Infinity }],
    ['a new --max-size', { keepMs: 400 * DAY_MS, maxBytes: 1_000 }],
  ])('is pruned after %s with work in proportion to its size', (_, retention) => {
    const [month, four] = [30, 120].map((dayCount) => {
      const s = aged(dayCount, 600_000);
      const { contents } = writersCatalog(s);
      let visitCount = 0;
      const logs = contents.logs.map((log) => ({
        ...log,
        get endIdx() {
          visitCount += 1;
          return log.endIdx;
        },
      }));
      const pruning = planPrune({ ...contents, logs }, { ...retention, nowMs: s.cluster.trueMs });
      expect(pruning!.objects.length).toBeGreaterThan(logs.length);
      return visitCount;
    });
    expect(four! / month!).toBeLessThan(4.5);
  });

  it("takes a few entries for each day in its writer's catalog", () => {
    const [month, four] = [30, 120].map((dayCount) => {
      const s = aged(dayCount);
      const { contents } = writersCatalog(s);
      expect(contents.logs.flatMap(partsOf).map(({ name }) => name)).toEqual(s.names('.log'));
      return objectsOf(contents).length;
    });
    expect((four! - month!) / 90).toBeLessThan(10);
  });

  it.each([
    ['missing', undefined, /an object between .* is missing/],
    ['resized', new Uint8Array(2), /has 2 bytes instead of 1/],
  ])('has its writer notice an object that is %s within a run', (_, bytes, problem) => {
    const s = aged(30);
    const catalog = writersCatalog(s);
    const { name } = partsOf(catalog.contents.logs.findLast(({ run }) => run)!)[5]!;
    const problems: string[] = [];
    catalog.onLoss = (loss) => problems.push(loss.problem);
    atOnce(catalog.refresh());
    expect(problems).toEqual([]);
    if (bytes === undefined) s.store.delete(name);
    else s.store.objects.set(name, bytes);
    atOnce(catalog.refresh());
    expect(problems).toEqual([expect.stringMatching(problem)]);
  });

  it('reports no loss if listings fold its runs anew while they are deleted', () => {
    const s = aged(20);
    const catalog = writersCatalog(s);
    const problems: string[] = [];
    catalog.onLoss = (loss) => problems.push(loss.problem);
    const retention = { keepMs: 2.5 * DAY_MS, maxBytes: Infinity, nowMs: s.cluster.trueMs };
    const { objects } = planPrune(catalog.contents, retention)!;
    expect(objects.some((object) => object.kind === 'log' && object.run)).toBe(true);
    const kept = [...s.store.objects.keys()].length - countParts(objects);
    for (const [at, object] of objects.entries()) {
      // The listing begins before the deletion, and ends after it.
      const listing = at % 100 === 0 ? catalog.refresh() : undefined;
      listing?.next();
      atOnce(catalog.delete(object));
      if (listing) atOnce(listing);
    }
    atOnce(catalog.refresh());
    expect(problems).toEqual([]);
    expect([s.store.objects.size, countParts(objectsOf(catalog.contents))]).toEqual([kept, kept]);
  });
});

/** Stores what an archiver with --append-only would, with a write every quarter of an hour. */
function generate({ world, cluster, store }: Scenario, durationMs: number): void {
  const history = '000001-0000abcd';
  const end = positionAt(0);
  for (const entry of cluster.log) pass(end, entry);
  for (let at = 0; at * INTERVAL_MS < durationMs; at++) {
    if ((at * INTERVAL_MS) % DAY_MS === 0) {
      const snapshot = atOnce(cluster.openSnapshot());
      const chunks = [];
      for (let chunk; (chunk = atOnce(snapshot.next())) !== undefined;) chunks.push(chunk);
      const name = nameOf({ kind: 'snapshot', history, idx: end.idx, timeMs: end.timeMs });
      store.objects.set(name, Buffer.concat(chunks));
    }
    world.run(INTERVAL_MS - 1_000);
    if (at % 180 === 90) cluster.write();
    world.run(1_000);
    const [start, entries] = [{ ...end }, cluster.log.slice(end.idx)];
    for (const entry of entries) pass(end, entry);
    end.timeMs = cluster.trueMs;
    const span = { firstIdx: start.idx, endIdx: end.idx, fromMs: start.timeMs, toMs: end.timeMs };
    const head = encodeFirst(LOG_HEAD, { clusterId: cluster.clusterId, start });
    const block = encodeBlock({
      firstIdx: start.idx,
      untilMs: end.timeMs,
      entries: packEntries(entries),
    });
    const name = nameOf({ kind: 'log', history, era: 0, form: 'plain', ...span });
    store.objects.set(name, Buffer.concat([head, block]));
    if (at % 2 === 0) store.objects.set(leaseName(at / 2 + 1), Buffer.from('released'));
  }
}

describe('an append-only archive', () => {
  const dayCount = sweep({ part: 2, whole: 7 });
  const s = new Scenario();
  beforeAll(() => generate(s, dayCount * DAY_MS));

  it('is restored without an entry in memory for each object, from the snapshot before the moment', () => {
    const catalog = s.world.catalog();
    const objects = objectsOf(catalog.contents);
    expect(objects.length + catalog.otherNames.length).toBeLessThan(6_500);
    expect(countParts(catalog.contents.logs)).toBe((dayCount * DAY_MS) / INTERVAL_MS);
    expect(catalog.contents.logs.flatMap(partsOf).map(({ name }) => name)).toEqual(s.names('.log'));
    expect(atOnce(replayMoment(catalog, LATEST)).stateMachine.digest()).toBe(
      s.cluster.stateMachine.digest(),
    );
    const { trueMs: timeMs, digest } = s.cluster.instants.at(-90)!;
    s.store.requestCounts.get = 0;
    expect(atOnce(replayMoment(catalog, { kind: 'at', timeMs })).stateMachine.digest()).toBe(
      digest,
    );
    expect(s.store.requestCounts.get).toBeLessThan(300);
  });

  it('names a damaged object within a run, and restores the states before it', () => {
    const { idx, digest } = s.cluster.instants.at(-5)!;
    const catalog = s.world.catalog();
    const run = catalog.contents.logs.find(({ endIdx }) => endIdx > idx)!;
    const { name } = partsOf(run).find(({ endIdx }) => endIdx > idx)!;
    expect(run.run).toBeDefined();
    s.flip(name);
    try {
      expect(() => atOnce(replayMoment(catalog, LATEST))).toThrow(`${name} is damaged`);
      expect(atOnce(replayMoment(catalog, { kind: 'before', idx })).stateMachine.digest()).toBe(
        digest,
      );
    } finally {
      s.flip(name);
    }
  });

  it('is continued by an archiver, which notices the loss of an object within a run', () => {
    const pace = { ...PACE, verifyMs: 60_000 };
    s.start({ isAppendOnly: true, keepMs: 30 * DAY_MS, intervalMs: INTERVAL_MS, pace });
    s.write(2);
    expect([s.gaps, s.report]).toMatchObject([[], { gapCount: 0, error: undefined }]);
    const { idx } = s.cluster.instants.at(-20)!;
    s.store.delete(
      s.world
        .catalog()
        .contents.logs.flatMap(partsOf)
        .find(({ endIdx }) => endIdx > idx)!.name,
    );
    s.world.run(50_000);
    expect(s.events).toContainEqual({
      kind: 'problem',
      message: expect.stringMatching(/an object between .* is missing/) as unknown,
    });
    expect(s.report!.gapCount).toBe(1);
    s.assertLatest();
  });
});
