/** Counts the jobs of the programs in load/, from their timestamped output. */

import assert from 'node:assert/strict';
import { loadavg } from 'node:os';

import { until } from './lab.js';

/** The guide's first recipe: a gateway beside the application. */
export const RECIPE = ['bullmq:beside', 'celery:beside'];
/** BullMQ needs up to a minute to run a job again whose reply its worker has missed. */
const STALLED_MS = 90_000;
/** An archiver writes to a bucket every 5 s, and powering the machines off takes a while too. */
const UNARCHIVED_MS = 30_000;

export class Jobs {
  #readLog;
  #names;
  #sinceMs = 0;

  constructor(names, readLog) {
    this.#names = names;
    this.#readLog = readLog;
  }

  /** Waits until all loads work, and counts from then on. */
  async begin() {
    await this.untilWorking();
    this.#sinceMs = Date.now();
    return this;
  }

  /** Waits until each load has run a job that was added after this call. A job's id is its time. */
  async untilWorking() {
    const nowMs = Date.now();
    await until(`a new job of ${this.#names.join(', ')}`, async () => {
      const runs = (await this.#events()).filter(({ verb, id }) => verb === 'ran' && id > nowMs);
      return this.#names.every((name) => runs.some((run) => run.name === name));
    });
  }

  /** Returns the counts of each load since the last count or `begin`, once all loads work. */
  async count() {
    await this.untilWorking();
    const [sinceMs, endMs] = [this.#sinceMs, Date.now()];
    const counts = await until('the acknowledged jobs', async () => {
      const events = await this.#events();
      const all = this.#names.map((name) => countOf(name, events, sinceMs, endMs));
      const isFinal = all.every(({ lost }) => lost.length === 0) || Date.now() > endMs + STALLED_MS;
      return isFinal && all;
    });
    this.#sinceMs = endMs;
    return counts;
  }

  /** Checks that every acknowledged job has run once, and that no program has exited. */
  async check({ maxPauseSeconds = Infinity } = {}) {
    const counts = await this.count();
    for (const { lost, doubled, exits, pauseSeconds } of counts)
      assert(
        lost.length + doubled + exits === 0 && pauseSeconds <= maxPauseSeconds,
        describe(counts),
      );
    return describe(counts);
  }

  /**
   * A rescue loses the writes that neither a survivor nor the archive has, and may run a job again.
   * Checks that no job from after `lostAtMs` or from long before it is lost, and that no program has exited.
   */
  async checkAfterRescue(lostAtMs) {
    const counts = await this.count();
    const mayBeLost = ({ atMs }) => atMs > lostAtMs - UNARCHIVED_MS && atMs <= lostAtMs;
    for (const { lost, exits } of counts)
      assert(lost.every(mayBeLost) && exits === 0, describe(counts));
    return describe(counts);
  }

  async #events() {
    const lines = (await this.#readLog()).matchAll(/^(\S+) (\w+:\w+) (added|ran|exited) (\d+)/gm);
    return Array.from(lines, ([, time, name, verb, id]) => {
      return { atMs: Date.parse(time), name, verb, id: Number(id) };
    });
  }
}

function countOf(name, events, sinceMs, endMs) {
  const own = events.filter((event) => event.name === name && event.atMs >= sinceMs);
  const of = (verb) => own.filter((event) => event.verb === verb);
  const pauseOf = (verb) => {
    const times = [sinceMs, ...of(verb).map(({ atMs }) => Math.min(atMs, endMs)), endMs];
    return Math.max(...times.slice(1).map((atMs, at) => atMs - times[at]));
  };
  const added = of('added').filter(({ id, atMs }) => id >= sinceMs && atMs <= endMs);
  const ran = new Set(of('ran').map(({ id }) => id));
  return {
    name,
    acknowledged: added.length,
    lost: added.filter(({ id }) => !ran.has(id)),
    doubled: of('ran').length - ran.size,
    exits: of('exited').length,
    pauseSeconds: Math.max(pauseOf('added'), pauseOf('ran')) / 1_000,
  };
}

/** A pause depends on what else the machine does, so the text has its load average. */
export function describe(counts) {
  const lines = counts.map(({ name, acknowledged, lost, doubled, exits, pauseSeconds }) => {
    const jobs = `${acknowledged} jobs, ${lost.length} lost, ${doubled} run twice`;
    return `  ${name}: ${jobs}, ${exits} exits, longest pause ${pauseSeconds.toFixed(1)} s`;
  });
  return [`(load average ${loadavg()[0].toFixed(1)})`, ...lines].join('\n');
}
