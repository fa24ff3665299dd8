/** Evaluates the shipped alerting rules with promtool, on the metrics of real nodes. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';

import { ROOT } from '../style/sources.ts';
import type { TempCluster } from './temp-cluster.ts';
import { until, wallClockMs } from './until.ts';

const RULES = join(ROOT, 'deploy/alerts.yaml');
export const ALERT_NAMES = readFileSync(RULES, 'utf8').match(/(?<=- alert: )\w+/g)!;

const SCRAPE_TIMEOUT_MS = 2_000;
const COUNTER = /_(total|bucket|sum|count)\{/;

type Scrape = ReadonlyMap<string, number>;

/** How a fault goes on. Two scrapes are continued as if they were a minute apart. */
export interface Course {
  /** Runs between the scrapes, and so counts as happening once a minute. */
  readonly repeat?: () => Promise<unknown>;
  /** Counters and these gauges keep their increase. Other gauges keep their value. */
  readonly growing?: RegExp;
  /** These gauges measure time, so they gain 60 in each minute if they rose at all. */
  readonly ageing?: RegExp;
  readonly minutes?: number;
}

export class AlertRules {
  readonly cluster: TempCluster;
  readonly ports: () => readonly number[];

  constructor(cluster: TempCluster, ports: () => readonly number[]) {
    this.cluster = cluster;
    this.ports = ports;
  }

  /** Waits until all of these alerts fire. */
  async expectFiring(names: readonly string[], course: Course = {}): Promise<void> {
    await this.#until((firing) => names.every((name) => firing.includes(name)), course);
  }

  /** Waits until none of these alerts fires. */
  async expectNotFiring(names: readonly string[]): Promise<void> {
    await this.#until((firing) => !names.some((name) => firing.includes(name)), {});
  }

  async expectSilence(course: Course = {}): Promise<void> {
    await this.#until((firing) => firing.length === 0, course);
  }

  async #until(isRight: (firing: string[]) => boolean, course: Course): Promise<void> {
    let firing: string[] = [];
    await until(
      async () => isRight((firing = await this.#firing(course))),
      () => `other alerts than [${firing.join(', ')}]`,
    );
  }

  async #firing({ repeat, growing, ageing, minutes = 15 }: Course): Promise<string[]> {
    const before = await this.#scrape();
    await repeat?.();
    const input_series = [...(await this.#scrape())].map(([series, value]) => {
      const increase = Math.max(0, value - (before.get(series) ?? value));
      let step = COUNTER.test(series) || growing?.test(series) === true ? increase : 0;
      if (increase > 0 && ageing?.test(series) === true) step = 60;
      // The clock of promtool begins at 0.
      const first = series.includes('_timestamp_') ? value - wallClockMs() / 1_000 : value;
      return { series, values: `${first.toFixed(6)}+${step.toFixed(6)}x${minutes}` };
    });
    const query = { expr: 'ALERTS{alertstate="firing"}', eval_time: `${minutes}m` };
    const tests = [{ interval: '1m', input_series, promql_expr_test: [query] }];
    const path = join(this.cluster.root, 'alerts-test.json');
    writeFileSync(path, JSON.stringify({ rule_files: [RULES], tests }));
    // The query expects no sample, so promtool prints those that it got.
    const result = await execa('promtool', ['test', 'rules', path], { reject: false, all: true });
    if (!result.failed) return [];
    const names = result.all.match(/(?<=alertname=")\w+/g);
    if (names === null) throw new Error(result.message);
    return names;
  }

  /** Adds the labels and the series `up`, as Prometheus does. */
  async #scrape(): Promise<Scrape> {
    const samples = new Map<string, number>();
    for (const [at, port] of this.ports().entries()) {
      const signal = AbortSignal.timeout(SCRAPE_TIMEOUT_MS);
      const text = await fetch(`http://127.0.0.1:${port}/metrics`, { signal })
        .then(async (response) => `up ${Number(response.ok)}\n${await response.text()}`)
        .catch(() => 'up 0');
      for (const [, name, labels = '', value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        samples.set(`${name}{job="omnikv",instance="db${at + 1}",${labels}}`, Number(value));
      }
    }
    return samples;
  }
}
