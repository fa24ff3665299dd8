/**
 * Decides whether the process is starved of CPU: by other processes, by the quota of its control
 * group, or by a tool such as cpulimit that suspends it again and again.
 *
 * A single delay of any length is not starvation. It is a pause, a suspended virtual machine or a
 * long command, and it is over by the time that the node can report it.
 */

import type { Symptom } from '../../../core/store/wire/node-status.ts';

const WINDOW_MS = 8_000;
const MIN_DELAY_COUNT = 3;
/**
 * Any busy machine causes short waits. Only those that come close to the default election timeout
 * count, and they must fill half of the window.
 */
const LONG_WAIT_MS = 250;
const STARVED_MS = WINDOW_MS / 2;
/** A quota causes only short waits, so all waits count if it allows less than one CPU. */
const THROTTLED_MS = WINDOW_MS / 4;
/** A quota can change while the process runs. */
const QUOTA_KEPT_MS = 5_000;
/** A busy machine never suspends a process, so less evidence is enough for suspensions. */
const MIN_SUSPENSION_COUNT = 4;
const SUSPENDED_MS = 1_000;
/** Starvation ends with a period of this length that has no suspension and few delays. */
const RECOVERY_MS = 3_000;
const RECOVERY_LOST_MS = 500;

export interface CpuDelay {
  readonly endedAtMs: number;
  /** How long the event loop was ready to run, and did not. */
  readonly lostMs: number;
  readonly isSuspension: boolean;
}

export class CpuWatch {
  readonly #cpuQuota: () => number;
  #quota = { cpuCount: Infinity, readAtMs: -Infinity };
  #delays: CpuDelay[] = [];
  #isStarved = false;

  constructor(cpuQuota: () => number) {
    this.#cpuQuota = cpuQuota;
  }

  get symptom(): Symptom | undefined {
    if (!this.#isStarved) return undefined;
    const durationMs = Math.round(Math.max(...this.#delays.map(({ lostMs }) => lostMs)));
    return { kind: 'starved', durationMs };
  }

  record(delay: CpuDelay): void {
    this.#delays.push(delay);
  }

  evaluate(nowMs: number): void {
    const within = (ms: number) => this.#delays.filter(({ endedAtMs }) => nowMs - endedAtMs < ms);
    this.#delays = within(WINDOW_MS);
    if (totalOf(this.#delays) >= THROTTLED_MS && nowMs - this.#quota.readAtMs >= QUOTA_KEPT_MS) {
      this.#quota = { cpuCount: this.#cpuQuota(), readAtMs: nowMs };
    }
    const recent = within(RECOVERY_MS).filter((delay) => this.#counts(delay));
    if (totalOf(recent) < RECOVERY_LOST_MS && !recent.some((delay) => delay.isSuspension)) {
      if (this.#isStarved) this.#delays = [];
      this.#isStarved = false;
      return;
    }
    const delays = this.#delays.filter((delay) => this.#counts(delay));
    const suspensions = delays.filter((delay) => delay.isSuspension);
    const waits = delays.filter((delay) => !delay.isSuspension);
    const limitMs = this.#quota.cpuCount < 1 ? THROTTLED_MS : STARVED_MS;
    this.#isStarved ||=
      (waits.length >= MIN_DELAY_COUNT && cappedTotalOf(waits) >= limitMs) ||
      (suspensions.length >= MIN_SUSPENSION_COUNT && cappedTotalOf(suspensions) >= SUSPENDED_MS);
  }

  #counts({ isSuspension, lostMs }: CpuDelay): boolean {
    return isSuspension || lostMs >= LONG_WAIT_MS || this.#quota.cpuCount < 1;
  }
}

function totalOf(delays: readonly CpuDelay[]): number {
  return delays.reduce((sum, { lostMs }) => sum + lostMs, 0);
}

/** Counts the longest delay like the second longest, so that no single one decides. */
function cappedTotalOf(delays: readonly CpuDelay[]): number {
  const [longestMs = 0, secondMs = 0] = delays.map(({ lostMs }) => lostMs).sort((a, b) => b - a);
  return totalOf(delays) - longestMs + secondMs;
}
