/**
 * Decides which disk calls fail and how, by drawing from the probabilities in the plan, which holds
 * the fault settings of one simulation run.
 *
 * This class never modifies the disk. A fault with probability 0 draws no random number, so a plan
 * that disables a fault runs exactly as if that fault did not exist.
 */

import type { DiskPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';

/** An injected fault, reported for the run's trace and its coverage counters. */
export interface DiskEvent {
  readonly kind: 'error' | 'syncError' | 'shortWrite' | 'full' | 'spike' | 'crash' | 'damage';
  readonly detail: string;
}

export interface FaultsOptions {
  readonly prng: Prng;
  readonly plan: DiskPlan;
  readonly onEvent: ((event: DiskEvent) => void) | undefined;
}

export interface WriteFault {
  readonly code: 'EIO' | 'ENOSPC';
  /** How many bytes reached the file before the write failed. */
  readonly prefixBytes: number;
}

export class Faults {
  /** Whether the disk reports no free space. The few writes that a node then makes still fit. */
  isFilled = false;
  readonly #plan: DiskPlan;
  readonly #faults: Prng;
  readonly #latency: Prng;
  readonly #onEvent: FaultsOptions['onEvent'];
  #isMended = false;
  #isPaused = false;
  /**
   * Set when `isCallFailing` draws an EIO and the plan has `isErrorForEver`. All calls then fail
   * until the next start, unless faults are turned off.
   */
  #isBroken = false;

  constructor({ prng, plan, onEvent }: FaultsOptions) {
    this.#plan = plan;
    this.#faults = prng.split('faults');
    this.#latency = prng.split('latency');
    this.#onEvent = onEvent;
  }

  get capacityBytes(): number {
    return this.#isOff ? Infinity : this.#plan.capacityBytes;
  }

  beginLife(): void {
    this.#isBroken = false;
  }

  mend(): void {
    this.#isMended = true;
  }

  pausedDuring<Result>(run: () => Result): Result {
    const wasPaused = this.#isPaused;
    this.#isPaused = true;
    try {
      return run();
    } finally {
      this.#isPaused = wasPaused;
    }
  }

  /** Whether the call fails with EIO. */
  isCallFailing(action: string, path: string): boolean {
    if (this.#isOff) return false;
    if (this.#isBroken) return true;
    if (!this.#faults.chance(this.#plan.errorProbability)) return false;
    this.#isBroken = this.#plan.isErrorForEver;
    this.report('error', `EIO ${action} ${path}`);
    return true;
  }

  isSyncFailing(path: string): boolean {
    if (this.isCallFailing('fsync', path)) return true;
    if (this.#isOff || !this.#faults.chance(this.#plan.syncErrorProbability)) return false;
    this.report('syncError', `EIO fsync ${path}`);
    return true;
  }

  /** Whether a page of a failed sync reached the disk anyway. */
  hasPageArrived(): boolean {
    return this.#faults.chance(0.25);
  }

  writeFault(path: string, sizeBytes: number): WriteFault | undefined {
    if (this.isCallFailing('write', path)) {
      return { code: 'EIO', prefixBytes: this.prefixBytes(sizeBytes) };
    }
    if (this.#isOff || !this.#faults.chance(this.#plan.shortWriteProbability)) return undefined;
    const prefixBytes = this.prefixBytes(sizeBytes);
    this.report('shortWrite', `${prefixBytes} of ${sizeBytes} bytes ${path}`);
    return { code: 'ENOSPC', prefixBytes };
  }

  prefixBytes(sizeBytes: number): number {
    return this.#faults.int(0, sizeBytes);
  }

  /** Whether a sync that was in flight when its process died still completed. */
  hasSyncEnded(): boolean {
    return this.#faults.chance(0.5);
  }

  writeLatencyUs(path: string): number {
    return this.#latencyUs(this.#plan.writeLatencyUs, path);
  }

  syncLatencyUs(path: string): number {
    return this.#latencyUs(this.#plan.syncLatencyUs, path);
  }

  report(kind: DiskEvent['kind'], detail: string): void {
    this.#onEvent?.({ kind, detail });
  }

  #latencyUs(meanUs: number, path: string): number {
    const latencyUs = this.#latency.exponential(meanUs);
    if (this.#isOff || !this.#latency.chance(this.#plan.spikeProbability)) return latencyUs;
    this.report('spike', `${this.#plan.spikeUs} us ${path}`);
    return latencyUs + this.#plan.spikeUs;
  }

  get #isOff(): boolean {
    return this.#isMended || this.#isPaused;
  }
}
