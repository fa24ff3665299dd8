/** Writes metrics in the Prometheus text format, version 0.0.4. */

import { printable } from '../../base/text.ts';

export type Labels = Readonly<Record<string, string | number>>;

/** One unlabelled value or a list of labelled ones. Undefined values are left out. */
export type Samples<Value> = Value | undefined | (readonly [Labels, Value | undefined])[];

/** The upper bound of the first bucket. Each further bucket doubles it, up to about 8 s. */
const FIRST_BOUND_MS = 0.25;
const BOUND_COUNT = 16;

/** A histogram of durations. */
export class Histogram {
  /** The last element counts the durations above the highest bound. */
  readonly counts = new Float64Array(BOUND_COUNT + 1);
  sumMs = 0;

  /** Records `count` events that each took `durationMs`. */
  record(durationMs: number, count = 1): void {
    const steps = Math.min(Math.ceil(durationMs / FIRST_BOUND_MS), 2 ** BOUND_COUNT);
    this.counts[steps <= 1 ? 0 : 32 - Math.clz32(steps - 1)]! += count;
    this.sumMs += durationMs * count;
  }
}

export class Exposition {
  readonly #lines: string[] = [];

  gauge(name: string, help: string, samples: Samples<number | boolean>): void {
    for (const [labels, value] of this.#begin({ name, help, type: 'gauge' }, samples)) {
      this.#sample(name, labels, Number(value));
    }
  }

  counter(name: `${string}_total`, help: string, samples: Samples<number>): void {
    for (const [labels, value] of this.#begin({ name, help, type: 'counter' }, samples)) {
      this.#sample(name, labels, value);
    }
  }

  histogram(name: `${string}_seconds`, help: string, samples: Samples<Histogram>): void {
    for (const [labels, histogram] of this.#begin({ name, help, type: 'histogram' }, samples)) {
      let total = 0;
      for (const [bucket, count] of histogram.counts.entries()) {
        total += count;
        const le = bucket === BOUND_COUNT ? '+Inf' : (FIRST_BOUND_MS * 2 ** bucket) / 1_000;
        this.#sample(`${name}_bucket`, { ...labels, le }, total);
      }
      this.#sample(`${name}_sum`, labels, histogram.sumMs / 1_000);
      this.#sample(`${name}_count`, labels, total);
    }
  }

  toString(): string {
    return `${this.#lines.join('\n')}\n`;
  }

  /** Writes the header of a metric, and returns those of its samples that have a value. */
  #begin<Value>(
    { name, help, type }: Readonly<Record<'name' | 'help' | 'type', string>>,
    samples: Samples<Value>,
  ): (readonly [Labels, Value])[] {
    this.#lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    const listed = Array.isArray(samples) ? samples : [[{}, samples] as const];
    return listed.filter((sample): sample is [Labels, Value] => sample[1] !== undefined);
  }

  #sample(name: string, labels: Labels, value: number): void {
    const pairs = Object.entries(labels).map(([key, text]) => `${key}="${escape(String(text))}"`);
    this.#lines.push(`${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}`);
  }
}

/** A label may hold text of another process, and the format has no escapes for control characters. */
function escape(text: string): string {
  return printable(text).replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
}
