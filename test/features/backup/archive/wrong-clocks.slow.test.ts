import { expect, it } from 'vitest';

import { errorIdOf } from '../../../../src/core/base/errors.ts';
import { AGREEMENT_MS } from '../../../../src/features/backup/archive/model/clocks.ts';
import { placeTime } from '../../../../src/features/backup/archive/read/place-time.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import { ArchiveWorld, atOnce } from '../../../../src/lab/simulator/archive/archive-world.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';

const TICK_MS = 250;
/** The tolerance of the promise, and the travel time of a request. */
const SLACK_MS = AGREEMENT_MS + 100;
/** A new archiver first waits for the lease. */
const RESTART_MS = 4_000;
const ERRORS_MS = [500, 1_900, 2_200, 3_000, 6_000, 15_000, 600_000, 365 * 86_400_000];

/** Whose clock is wrong. With `either` they take turns, and with `shared` both are one host's. */
const SETUPS = ['none', 'leader', 'archiver', 'either', 'shared'] as const;
type Setup = (typeof SETUPS)[number];

/** Three periods in which a clock may be off or drift, the first from the start, and then a right one. */
class ClockRun {
  readonly world: ArchiveWorld;
  /** In true time. A killed archiver also loses the readings of its last interval. */
  readonly #absences: { readonly fromMs: number; readonly toMs: number }[] = [];
  /** The true times at which the leader's clock was wrong. */
  readonly #wrongTimes: number[] = [];
  readonly #prng: Prng;
  readonly #setup: Setup;
  readonly #start: () => { isAlive: boolean };
  #archiver: { isAlive: boolean } | undefined;

  constructor(prng: Prng, setup: Setup) {
    this.#prng = prng;
    this.#setup = setup;
    this.world = new ArchiveWorld(prng.split('world'));
    // The test compares indices, and a digest after each entry would take a sixth of its time.
    this.world.cluster.stateMachine.digest = () => '';
    this.world.cluster.holdsStamps = prng.chance(0.25);
    const plan = {
      pace: { ...PACE, leaseMs: 400, mergeMs: 8_000, quietMs: 2_000 },
      intervalMs: prng.pick([1_000, 5_000]),
      keepMs: prng.pick([16_000, 1e12, 1e12]),
      maxBytes: Infinity,
      onEvent: () => undefined,
      onReport: () => undefined,
    };
    this.#start = () => this.world.startArchiver(plan);
  }

  run(): void {
    const [prng, setup] = [this.#prng, this.#setup];
    for (let period = 0; period < 4; period++) {
      // A step puts the times in doubt only back to the previous one, so a shared clock is set right.
      const mayErr = setup !== 'none' && period < 3 && !(setup === 'shared' && period === 1);
      const owner = setup === 'either' ? prng.pick(['leader', 'archiver'] as const) : setup;
      const kind = mayErr ? prng.pick(['right', 'offset', 'offset', 'drift']) : 'right';
      const sign = prng.pick([-1, 1]);
      const offsetMs = kind === 'offset' ? sign * prng.pick(ERRORS_MS) : 0;
      const driftMs = kind === 'drift' ? sign * prng.int(25, 125) : 0;
      const writeChance = prng.pick([0, 0.05, 0.2, 0.4]);
      const tickCount = period === 3 ? 28 : prng.int(4, 48);
      for (let tick = 0; tick < tickCount; tick++) {
        const errorMs = offsetMs + tick * driftMs;
        this.world.cluster.clockErrorMs = owner === 'archiver' ? 0 : errorMs;
        this.world.clockErrorMs = owner === 'leader' ? 0 : errorMs;
        this.#attend(period < 3 && setup !== 'shared');
        this.world.run(TICK_MS);
        if (prng.chance(writeChance)) this.world.cluster.write();
      }
    }
  }

  /** Whether the time is in an absence of the archiver during which the leader's clock was wrong. */
  hasOnlyWrongClock(timeMs: number): boolean {
    return this.#absences.some(({ fromMs, toMs }) => {
      const isDuring = (each: number) => fromMs <= each && each <= toMs + RESTART_MS;
      return isDuring(timeMs) && this.#wrongTimes.some(isDuring);
    });
  }

  /** Begins and ends the archiver's absences. */
  #attend(mayLeave: boolean): void {
    const [prng, { cluster }] = [this.#prng, this.world];
    if (cluster.clockErrorMs !== 0) this.#wrongTimes.push(cluster.trueMs);
    if (this.#archiver !== undefined && mayLeave && prng.chance(0.015)) {
      if (prng.chance(0.5)) this.#archiver.isAlive = false;
      else cluster.isReachable = false;
      const fromMs = cluster.trueMs - (this.#archiver.isAlive ? 1_500 : 6_500);
      this.#absences.push({ fromMs, toMs: cluster.trueMs + prng.int(500, 10_000) });
    }
    if (mayLeave && cluster.trueMs < (this.#absences.at(-1)?.toMs ?? 0)) return;
    cluster.isReachable = true;
    if (this.#archiver?.isAlive !== true) this.#archiver = this.#start();
  }
}

/** Returns how many times were placed. */
function checkSeed(seed: number, setup: Setup): { placedCount: number; count: number } {
  const prng = new Prng(seed);
  const run = new ClockRun(prng, setup);
  run.run();
  const { instants, log, trueMs: endMs } = run.world.cluster;
  const catalog = run.world.catalog();
  const idxAt = (timeMs: number) =>
    instants.find(({ trueMs }) => trueMs >= timeMs)?.idx ?? log.length;
  const times = Array.from({ length: 16 }, () =>
    prng.chance(0.3)
      ? prng.pick(instants).trueMs
      : endMs - prng.int(0, endMs - instants[0]!.trueMs),
  );
  let placedCount = 0;
  for (const timeMs of times) {
    const what = `seed ${seed} (${setup}), ${timeMs - instants[0]!.trueMs} ms after the start`;
    let place;
    try {
      place = atOnce(placeTime(catalog, { kind: 'at', timeMs }));
    } catch (error) {
      if (errorIdOf(error) !== 'OMNIKV_NOT_ARCHIVED') throw error;
      const isKept = catalog.contents.ranges.some(
        ({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs,
      );
      if (setup === 'none' && isKept) throw new Error(`${what}: not placed`, { cause: error });
      continue;
    }
    placedCount += 1;
    const slackMs = setup === 'none' ? 0 : SLACK_MS;
    if (idxAt(timeMs - slackMs) <= place.idx && place.idx <= idxAt(timeMs + slackMs)) continue;
    if (place.isConfirmed || !run.hasOnlyWrongClock(timeMs))
      throw new Error(`${what}: placed at index ${place.idx} instead of ${idxAt(timeMs)}`);
  }
  return { placedCount, count: times.length };
}

function checkSeeds(setup: Setup, seedCount: number): number {
  let [placed, all] = [0, 0];
  const firstSeed = SETUPS.indexOf(setup) * 10_000 + 1;
  for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
    const { placedCount, count } = checkSeed(seed, setup);
    [placed, all] = [placed + placedCount, all + count];
  }
  return placed / all;
}

it(
  'places every kept time exactly if the clocks are right (Y7)',
  () => {
    expect(checkSeeds('none', sweep({ part: 10, whole: 500 }))).toBeGreaterThan(0.5);
  },
  sweep({ part: 600_000, whole: 2_400_000 }),
);

it.each(SETUPS.slice(1))(
  'places a time within 2 s or not at all, with a wrong clock: %s (Y20 to Y23)',
  (setup) => {
    // A reader that always failed would keep the promise too.
    expect(checkSeeds(setup, sweep({ part: 10, whole: 1_250 }))).toBeGreaterThan(0.3);
  },
  600_000,
);
