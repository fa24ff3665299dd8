/**
 * Writes that go on while something happens to the cluster, and when they were acknowledged.
 *
 * They come from a process of their own, and find new nodes by themselves.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';

/** By the clock that the nodes' logs have, too. */
export const nowMs = (): number => performance.timeOrigin + performance.now();

export interface WriteLoad {
  readonly directory: string;
  /** Set: they go to etcd there instead. */
  readonly etcdAddress?: string;
  readonly keys: number;
  /** 8: numbers. */
  readonly valueBytes: number;
}

/** The acknowledgements of one millisecond. */
export interface Burst {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Rejects if a write fails. */
export async function whileWriting<Result>(
  load: WriteLoad,
  act: () => Promise<Result>,
): Promise<{ readonly result: Result; readonly writes: Writes }> {
  const child = fork(new URL('./writes-process.js', import.meta.url), [JSON.stringify(load)]);
  const ended = once(child, 'exit').then(() => {
    throw new Error('the writers ended without a result');
  });
  try {
    await Promise.race([once(child, 'message'), ended]);
    const result = await Promise.race([act(), ended]);
    child.send('end');
    const [bursts] = (await Promise.race([once(child, 'message'), ended])) as [readonly Burst[]];
    return { result, writes: new Writes(bursts) };
  } finally {
    child.kill('SIGKILL');
  }
}

export class Writes {
  readonly #bursts: readonly Burst[];

  constructor(bursts: readonly Burst[]) {
    this.#bursts = bursts;
  }

  /** In all these spans together. */
  perSecond(...spans: readonly Span[]): number {
    const count = spans.flatMap((span) => this.#within(span)).reduce((n, b) => n + b.count, 0);
    return (1_000 * count) / spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  }

  /** The longest time without an acknowledgement that reaches into the span: all of it. */
  silenceMs({ fromMs, toMs }: Span): number {
    let longestMs = 0;
    let sinceMs = fromMs;
    for (const { firstMs, lastMs } of this.#bursts) {
      if (firstMs > fromMs) longestMs = Math.max(longestMs, firstMs - sinceMs);
      if (lastMs >= toMs) return longestMs;
      sinceMs = lastMs;
    }
    return Math.max(longestMs, toMs - sinceMs);
  }

  #within({ fromMs, toMs }: Span): readonly Burst[] {
    return this.#bursts.filter(({ firstMs }) => firstMs >= fromMs && firstMs < toMs);
  }
}
