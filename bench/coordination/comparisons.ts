/** The comparisons of the coordination benchmark. Both sides of each run interleaved, on running clusters. */

import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'omnikv/client';

import { loadPuts } from '../bench-run.js';
import { closedLoopRate, type Call } from '../closed-loop-rate.js';
import { compare, type Comparison, type Contestants, type Rounds } from '../comparison.js';
import { keyName } from '../keys.js';
import type { Coordinator } from './coordinator.js';
import { etcdCoordinator } from './etcd-coordinator.js';
import { omnikvCoordinator } from './omnikv-coordinator.js';

const CALLERS = 256;
const KEYS = 1_000;
const CONTENDERS = 16;
/** Hand-overs are rare compared with puts, so V8 takes longer than one round to compile their code. */
const LOCK_WARM_UP_MS = 10_000;
const WATCHERS = 100;
const IDLE_WATCHES = 10_000;
/** Under load, idle watches get a new cursor every few seconds, and a round must include that. */
const IDLE_WATCH_ROUND_MS = 5_000;
/** Both systems get the same load while watches are timed, at a rate that both can serve. */
const BACKGROUND_PUTS_PER_SECOND = 1_000;
const WATCHED_PUT_INTERVAL_MS = 20;
const TTL_MS = 60_000;

type Side = keyof Pick<Contestants, 'omnikv' | 'etcd'>;

export async function compareCoordination(
  contestants: Contestants,
  rounds: Rounds,
): Promise<readonly Comparison[]> {
  const { durationMs } = rounds;
  const againstEtcd = (measure: (coordinator: Coordinator, side: Side) => Promise<number>) => {
    const on = (side: Side) => async (): Promise<number> => {
      const coordinator = await open(contestants, side);
      return await measure(coordinator, side).finally(() => coordinator.close());
    };
    return [on('omnikv'), on('etcd')] as const;
  };
  const transactions = againstEtcd((coordinator) => {
    const call: Call = (n) => coordinator.writeTwo(keyName(n % KEYS), keyName((n + 1) % KEYS), n);
    return closedLoopRate(Array<Call>(CALLERS).fill(call), durationMs);
  });
  const handOvers = againstEtcd(async (coordinator) => {
    const contenders = Array.from({ length: CONTENDERS }, () => coordinator.contender('job'));
    return await closedLoopRate(await Promise.all(contenders), durationMs);
  });
  const watchLatency = againstEtcd(async (coordinator, side) => {
    const { measured, running } = contestants[side];
    const load = { concurrency: 16, keyCount: KEYS, ratePerSecond: BACKGROUND_PUTS_PER_SECOND };
    // A 99th percentile of fewer than 200 puts would only be the slowest of them.
    const watchMs = Math.max(durationMs, 200 * WATCHED_PUT_INTERVAL_MS);
    const background = loadPuts(measured, running, {
      ...load,
      durationMs: watchMs,
      warmUpMs: 1_000,
    });
    await sleep(1_000);
    return (await Promise.all([watchP99Ms(coordinator, watchMs), background]))[0];
  });
  const warmUpRounds = Math.ceil(LOCK_WARM_UP_MS / durationMs);
  return [
    await compare(
      `Two-key transactions with a check, ${CALLERS} callers`,
      '/s',
      'etcd',
      transactions,
      rounds,
      { atLeast: 15 },
    ),
    await compare(
      `Lock hand-overs, ${CONTENDERS} contenders`,
      '/s',
      'etcd',
      handOvers,
      { ...rounds, warmUpRounds },
      {
        atLeast: 5,
      },
    ),
    await compare(
      `Put to watcher, p99, ${WATCHERS} watchers under load`,
      'ms',
      'etcd',
      watchLatency,
      rounds,
      { atMost: 0.5 },
    ),
    ...(await compareWithPlainPuts(contestants.omnikv.directory, rounds)),
  ];
}

async function open({ omnikv, etcd }: Contestants, side: Side): Promise<Coordinator> {
  if (side === 'etcd') return etcdCoordinator(etcd.running.address);
  return omnikvCoordinator(await connect({ dir: omnikv.directory }));
}

async function compareWithPlainPuts(dir: string, rounds: Rounds): Promise<readonly Comparison[]> {
  const kv = await connect({ dir });
  const puts =
    (options: { readonly ttlMs?: number }, durationMs = rounds.durationMs) =>
    (): Promise<number> => {
      const call: Call = (n) => kv.put(keyName(n % KEYS), BigInt(n), options);
      return closedLoopRate(Array<Call>(CALLERS).fill(call), durationMs);
    };
  const longPuts = puts({}, Math.max(rounds.durationMs, IDLE_WATCH_ROUND_MS));
  const putsBesideWatches = async (): Promise<number> => {
    const watching = omnikvCoordinator(await connect({ dir }));
    const watches = Array.from({ length: IDLE_WATCHES }, (_, n) =>
      watching.watch(`idle/${n}/`, () => undefined),
    );
    await Promise.all(watches);
    await sleep(1_000);
    const rate = await longPuts().finally(() => watching.close());
    // The node drops the polls of the closed client, and that must not slow the other side.
    await sleep(3_000);
    return rate;
  };
  try {
    return [
      await compare(
        'Puts that all have a TTL',
        '/s',
        'plain puts',
        [puts({ ttlMs: TTL_MS }), puts({})],
        rounds,
        { atLeast: 0.85 },
      ),
      await compare(
        'Puts beside 10,000 idle watches',
        '/s',
        'plain puts',
        [putsBesideWatches, longPuts],
        rounds,
        { atLeast: 0.9 },
      ),
    ];
  } finally {
    await kv.close();
  }
}

/** The time from the start of a put until a watcher has it, over all puts and watchers. */
async function watchP99Ms(coordinator: Coordinator, durationMs: number): Promise<number> {
  const startsMs: number[] = [];
  const latenciesMs: number[] = [];
  const onValue = (value: number): void =>
    void latenciesMs.push(performance.now() - startsMs[value]!);
  await Promise.all(Array.from({ length: WATCHERS }, () => coordinator.watch('watched/', onValue)));
  const puts: Promise<unknown>[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    puts.push(coordinator.put('watched/key', startsMs.push(performance.now()) - 1));
    await sleep(WATCHED_PUT_INTERVAL_MS);
  }
  await Promise.all(puts);
  for (const endMs = performance.now() + 10_000; latenciesMs.length < puts.length * WATCHERS;) {
    if (performance.now() > endMs) throw new Error('a watcher missed a put');
    await sleep(10);
  }
  return latenciesMs.sort((a, b) => a - b)[Math.floor(latenciesMs.length * 0.99)]!;
}
