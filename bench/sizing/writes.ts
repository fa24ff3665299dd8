/** Puts that run in a process of their own during a measurement, and the times of their acknowledgements. */

import { fileURLToPath } from 'node:url';

import { startLineProcess } from '../harness/line-process.ts';

export const WRITERS = 256;
const WRITES_PROCESS = fileURLToPath(new URL('./writes-process.ts', import.meta.url));

/** The wall-clock time, which both processes share. */
export const nowMs = (): number => performance.timeOrigin + performance.now();

export interface WriteLoad {
  readonly directory: string;
  readonly keys: number;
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
  const child = startLineProcess('the writers', [
    process.execPath,
    WRITES_PROCESS,
    JSON.stringify(load),
  ]);
  try {
    await child.line();
    const output = child.line();
    const acting = act();
    // The writers print nothing more until their input ends, so only a failure can come first.
    await Promise.race([acting, output]);
    child.input.end();
    const bursts = JSON.parse(await output) as readonly Burst[];
    return { result: await acting, writes: new Writes(bursts) };
  } finally {
    child.kill();
  }
}

export class Writes {
  readonly #bursts: readonly Burst[];

  constructor(bursts: readonly Burst[]) {
    this.#bursts = bursts;
  }

  /** The rate over all these spans together. */
  perSecond(...spans: readonly Span[]): number {
    const count = spans.flatMap((span) => this.#within(span)).reduce((n, b) => n + b.count, 0);
    return (1_000 * count) / spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  }

  /** The longest gap between acknowledgements that overlaps the span, at its full length. */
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
