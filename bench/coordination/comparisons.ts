/** The comparisons of the coordination benchmark. Both sides of each run interleaved, on running clusters. */

import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'omnikv/client';

import { loadPuts } from '../systems/use-system.ts';
import { closedLoopRate, type Call } from '../load/closed-loop-rate.ts';
import { compare, type Comparison, type Contestants, type Rounds } from '../harness/comparison.ts';
import { keyName } from '../load/keys.ts';
import type { Coordinator } from './coordinator.ts';
import { etcdCoordinator } from './etcd-coordinator.ts';
import { omnikvCoordinator, watchPuts } from './omnikv-coordinator.ts';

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

type Side = keyof Contestants;

export async function compareWithEtcd(
  contestants: Contestants,
  rounds: Rounds,
): Promise<readonly Comparison[]> {
  const { durationMs } = rounds;
  const own = omnikvCoordinator(contestants.own.directory);
  const other = etcdCoordinator(contestants.other.running.address);
  const againstEtcd = (measure: (coordinator: Coordinator, side: Side) => Promise<number>) =>
    [() => measure(own, 'own'), () => measure(other, 'other')] as const;
  const transactions = againstEtcd((coordinator) =>
    coordinator.transactions({ concurrency: CALLERS, name: 'guard', keyCount: KEYS, durationMs }),
  );
  const handOvers = againstEtcd((coordinator) =>
    coordinator.locks({ concurrency: CONTENDERS, name: 'job', durationMs }),
  );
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
    const latency = coordinator.watches({
      concurrency: WATCHERS,
      name: 'watched/',
      durationMs: watchMs,
      intervalMs: WATCHED_PUT_INTERVAL_MS,
    });
    return (await Promise.all([latency, background]))[0];
  });
  const warmUpRounds = Math.ceil(LOCK_WARM_UP_MS / durationMs);
  return [
    await compare(
      `Two-key transactions with a check, ${CALLERS} callers`,
      '/s',
      'etcd',
      transactions,
      rounds,
      { atLeast: 3 },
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
      { atMost: 1 },
    ),
  ];
}

export async function compareWithPlainPuts(
  dir: string,
  rounds: Rounds,
): Promise<readonly Comparison[]> {
  const kv = await connect({ dir });
  const puts =
    (options: { readonly ttlMs?: number }, durationMs = rounds.durationMs) =>
    (): Promise<number> => {
      const call: Call = (n) => kv.put(keyName(n % KEYS), BigInt(n), options);
      return closedLoopRate(Array<Call>(CALLERS).fill(call), durationMs);
    };
  const longPuts = puts({}, Math.max(rounds.durationMs, IDLE_WATCH_ROUND_MS));
  const putsBesideWatches = async (): Promise<number> => {
    const watching = await connect({ dir });
    const watches = Array.from({ length: IDLE_WATCHES }, (_, n) =>
      watchPuts(watching, `idle/${n}/`, () => undefined),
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
