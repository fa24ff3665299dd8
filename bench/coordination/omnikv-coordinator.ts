/** omnikv's side of each measurement. bench/peers/etcd/coordination.go does the same for etcd. */

import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Kv } from 'omnikv/client';

import { closedLoopRate, type Call } from '../load/closed-loop-rate.ts';
import { keyName } from '../load/keys.ts';
import type { Coordinator } from './coordinator.ts';

export function omnikvCoordinator(dir: string): Coordinator {
  const connected =
    <W>(measure: (kv: Kv, workload: W) => Promise<number>) =>
    async (workload: W): Promise<number> => {
      const kv = await connect({ dir });
      return await measure(kv, workload).finally(() => kv.close());
    };
  return {
    transactions: connected((kv, { concurrency, name, keyCount, durationMs }) => {
      const call: Call = (n) =>
        kv
          .transaction()
          .ifAbsent(name)
          .put(keyName(n % keyCount), BigInt(n))
          .put(keyName((n + 1) % keyCount), BigInt(n))
          .commit();
      return closedLoopRate(Array<Call>(concurrency).fill(call), durationMs);
    }),
    locks: connected((kv, { concurrency, name, durationMs }) => {
      const call: Call = async () => await (await kv.lock(name)).release();
      return closedLoopRate(Array<Call>(concurrency).fill(call), durationMs);
    }),
    watches: connected(watchP99Ms),
  };
}

/** Resolves when the watch is established. Closing `kv` ends it. */
export async function watchPuts(
  kv: Kv,
  prefix: string,
  onValue: (value: number) => void,
): Promise<void> {
  const changes = kv.watch({ prefix });
  await changes.ready;
  void (async () => {
    for await (const change of changes) if (change.type === 'put') onValue(Number(change.value));
  })();
}

async function watchP99Ms(
  kv: Kv,
  { concurrency, name, durationMs, intervalMs }: Parameters<Coordinator['watches']>[0],
): Promise<number> {
  const startsMs: number[] = [];
  const latenciesMs: number[] = [];
  const onValue = (value: number): void =>
    void latenciesMs.push(performance.now() - startsMs[value]!);
  await Promise.all(Array.from({ length: concurrency }, () => watchPuts(kv, name, onValue)));
  const puts: Promise<unknown>[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    puts.push(kv.put(`${name}key`, BigInt(startsMs.push(performance.now()) - 1)));
    await sleep(intervalMs);
  }
  await Promise.all(puts);
  for (const endMs = performance.now() + 10_000; latenciesMs.length < puts.length * concurrency;) {
    if (performance.now() > endMs) throw new Error('a watcher missed a put');
    await sleep(10);
  }
  return latenciesMs.sort((a, b) => a - b)[Math.floor(latenciesMs.length * 0.99)]!;
}
