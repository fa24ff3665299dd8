/** Decides for every drill whether the programs of load/ have lost or repeated more than it allows. */

import assert from 'node:assert/strict';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

import { eventsIn, excessOf, isList, tally } from './tally.js';

/** A worker holds this many jobs at most. A failure can hide their completion, so that they run again. */
export const IN_FLIGHT = 4;
/** BullMQ needs up to a minute to run a job again whose reply its worker has missed. */
const STALLED_MS = 90_000;
const TIMEOUT_MS = 480_000;
/** At least this many jobs are held back when a fault begins. No drill may lose as many. */
const MIN_BACKLOG = 3;

/**
 * A restore must have every write from before `securedAtMs`, and may lack those from then to `lostAtMs`.
 * It can also keep the BRPOP whose reply Celery's worker never got.
 */
export function afterRestore(securedAtMs, lostAtMs) {
  const rollback = { fromMs: securedAtMs, toMs: lostAtMs };
  return { rollback, lost: { celery: 1 }, repeated: IN_FLIGHT };
}

/** counter.d.ts describes the methods and the allowances. */
export class JobCounter {
  #names;
  #load;
  #log = '';
  #periods = [];
  #begunMs = 0;
  /** The time since which the store has had a backlog. */
  #readyMs;

  constructor(names, load) {
    this.#names = names;
    this.#load = load;
  }

  async begin() {
    await this.untilWorking();
    this.#begunMs = this.#readyMs = Date.now();
    return this;
  }

  async untilWorking() {
    const nowMs = Date.now();
    await this.#untilEach('new jobs', (events, name) => {
      const idsOf = (verb) =>
        events.filter((each) => each.verb === verb && each.atMs > nowMs).map(({ id }) => id);
      const ran = new Set(idsOf('ran'));
      const hasBacklog = isList(name) || idsOf('held').length >= MIN_BACKLOG;
      // The first acknowledgement may be that of a job from before this call.
      return hasBacklog && idsOf('added').some((id, at) => at > 0 && ran.has(id));
    });
  }

  async check(allowance = {}) {
    const { counts, excesses } = await this.#count(allowance);
    // A lock can expire while the backlog runs. The pauses end before that, so only the log shows it.
    const report = [...excesses.map(({ text }) => text), describe(counts), ...this.#unusualLines()];
    assert(excesses.length === 0, report.join('\n'));
    return describe(counts);
  }

  async checkControl(emptyStore) {
    await emptyStore();
    const { counts, excesses } = await this.#count({ stalledMs: 0 });
    for (const name of this.#names) {
      const isNoticed = excesses.some((each) => each.name === name && each.kind === 'lost');
      assert(isNoticed, `${name} has not noticed the emptied store ${describe(counts)}`);
    }
    return describe(counts);
  }

  async #count(allowance) {
    const readyMs = this.#readyMs;
    assert(readyMs !== undefined, 'the count has not begun');
    const { rollback, lost = {}, stalledMs = STALLED_MS } = allowance;
    const excusesAll =
      (rollback !== undefined && !(rollback.fromMs >= readyMs)) ||
      Object.values(lost).some((count) => count >= MIN_BACKLOG);
    assert(!excusesAll, 'this allowance could excuse an emptied store');

    await this.untilWorking();
    const [fromMs, toMs] = [this.#periods.at(-1)?.toMs ?? 0, Date.now()];
    this.#periods.push({ fromMs, toMs, readyMs, begunMs: this.#begunMs, allowance });
    await this.#load.release(toMs);
    await this.#untilEach('the release of the backlog', (events, name) => {
      return isList(name) || events.some(({ verb, id }) => verb === 'released' && id === toMs);
    });
    // The new jobs queue behind the released ones, and also are the backlog of the next count.
    await this.untilWorking();
    const deadlineMs = Date.now() + stalledMs;
    let result = this.#compare();
    while (result.excesses.some(({ kind }) => kind === 'lost') && Date.now() < deadlineMs) {
      await this.#poll();
      result = this.#compare();
    }
    this.#readyMs = Date.now();
    return result;
  }

  /** A job can run again, and a session can vanish, long after its period, so all periods are compared. */
  #compare() {
    const rollbacks = this.#periods.flatMap(({ allowance }) => allowance.rollback ?? []);
    const byLoad = this.#names.map((name) => {
      const events = eventsIn(this.#log, name);
      return this.#periods.map((period) => tally(name, events, period, rollbacks));
    });
    return { counts: byLoad.map((all) => all.at(-1)), excesses: byLoad.flat().flatMap(excessOf) };
  }

  #unusualLines() {
    const lines = this.#log.split('\n').filter((line) => !/ (added|held|stored|ran) /.test(line));
    return lines.slice(-40);
  }

  async #poll() {
    await sleep(this.#load.pollMs ?? 1_000);
    this.#log = await this.#load.readLog();
  }

  /** The log cannot be read while the load's machine starts, so a failure to read it counts as not yet. */
  async #untilEach(what, isDone) {
    for (const endMs = Date.now() + TIMEOUT_MS; ;) {
      const cause = await this.#poll().catch((error) => error);
      const waiting = this.#names.filter((name) => !isDone(eventsIn(this.#log, name), name));
      if (waiting.length === 0) return;
      if (Date.now() <= endMs) continue;
      const head = `waited in vain for ${what} of ${waiting.join(', ')}`;
      throw new Error([head, ...this.#unusualLines()].join('\n'), { cause });
    }
  }
}

/** A pause depends on what else the machine does, so the text has its load average. */
function describe(counts) {
  const lines = counts.map((count) => {
    const { name, jobCount, lost, repeated, sessionCount, missing, exits, pauseSeconds } = count;
    const jobs = `${jobCount} jobs, ${lost.length} lost, ${repeated.length} repeated`;
    const sessions = sessionCount > 0 ? `; ${sessionCount} sessions, ${missing.length} lost` : '';
    return `  ${name}: ${jobs}${sessions}; ${exits.length} exits, longest pause ${pauseSeconds.toFixed(1)} s`;
  });
  return [`(load average ${loadavg()[0].toFixed(1)})`, ...lines].join('\n');
}
