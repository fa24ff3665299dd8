/**
 * The disk of one node, which persists across restarts of its process.
 *
 * Unsynced writes are visible to the next process until a power cut; synced writes are permanent,
 * unless they are corrupted on purpose. Faults and latencies depend only on the plan (the run's
 * fault settings) and the seed. Nothing here blocks: completions are events in the queue.
 */

import { assert } from '../../../core/base/assert.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import type { EventQueue } from '../base/event-queue.ts';
import type { DiskPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import { cutPower, type CrashSummary } from './crash.ts';
import { damageAtRest, damageSnapshot } from './damage.ts';
import { SyncDelay, type SlowSyncs } from './sync-delay.ts';
import { Faults, type DiskEvent } from './faults.ts';
import { ProcessFiles, type ProcessEvents } from './process-files.ts';
import { Volume } from './volume.ts';

export interface SimulatedDiskOptions {
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly plan: DiskPlan;
  readonly onEvent?: ((event: DiskEvent) => void) | undefined;
}

export class SimulatedDisk {
  readonly #options: SimulatedDiskOptions;
  readonly #volume = new Volume();
  readonly #faults: Faults;
  readonly #syncDelay: SyncDelay;
  readonly #crashes: Prng;
  readonly #damages: Prng;
  #life: ProcessFiles | undefined;

  constructor(options: SimulatedDiskOptions) {
    const { prng, plan, onEvent } = options;
    this.#options = options;
    this.#faults = new Faults({ prng, plan, onEvent });
    this.#syncDelay = new SyncDelay(options.queue, prng.split('slow syncs'));
    this.#crashes = prng.split('crash');
    this.#damages = prng.split('damage');
  }

  /** Returns the file system for a new process. The previous process must have died. */
  openLife(process = UNWATCHED): FileSystem {
    assert(this.#life?.isDead !== false, 'the life before has not ended');
    this.#faults.beginLife();
    const { queue } = this.#options;
    this.#life = new ProcessFiles({
      volume: this.#volume,
      faults: this.#faults,
      after: (delayUs, run) => queue.after(delayUs, run),
      delaySync: (end) => this.#syncDelay.delay(end),
      process,
    });
    return this.#life;
  }

  /** The page cache survives the process, and calls in flight may partly take effect. */
  processDied(): void {
    if (this.#life?.isDead === false) this.#life.die();
  }

  /** Keeps, drops, tears or garbles each piece of unsynced data, according to the plan. */
  powerCut(): CrashSummary {
    this.processDied();
    const summary = cutPower(this.#volume, this.#options.plan, this.#crashes);
    this.#faults.report('crash', JSON.stringify(summary));
    return summary;
  }

  /** Disables all errors, latency spikes and the capacity limit from now on. */
  mend(): void {
    this.#faults.mend();
  }

  /** Makes all later syncs slow, or with undefined ends the delay of every sync now. */
  slowDown(slow: SlowSyncs | undefined): void {
    this.#syncDelay.slowDown(slow);
  }

  /** Lets no later sync end until `slowDown` is called. */
  stall(): void {
    this.#syncDelay.stall();
  }

  /** Lets another program take the free space, or release it. */
  setFilled(isFilled: boolean): void {
    this.#faults.isFilled = isFilled;
  }

  /** Runs setup code with all faults and the capacity limit disabled. */
  withoutFaults<Result>(run: () => Result): Result {
    return this.#faults.pausedDuring(run);
  }

  /**
   * Corrupts a file while the process is dead. Returns undefined if there is nothing to corrupt.
   */
  damageAtRest(): string | undefined {
    assert(this.#life?.isDead !== false, 'the disk is in use');
    const detail = damageAtRest(this.#volume, this.#damages);
    if (detail !== undefined) this.#faults.report('damage', detail);
    return detail;
  }

  /**
   * Corrupts a snapshot, even while the process runs. Returns undefined if there is no snapshot.
   */
  damageSnapshot(): string | undefined {
    const detail = damageSnapshot(this.#volume, this.#damages);
    if (detail !== undefined) this.#faults.report('damage', detail);
    return detail;
  }

  /**
   * Returns an independent copy that holds only the synced data, as after the worst power cut. Its
   * asynchronous calls never complete, and it draws no random numbers.
   */
  durableCopy(): FileSystem {
    const volume = this.#volume.durableCopy();
    const faults = new Faults({ prng: this.#options.prng, plan: NO_FAULTS, onEvent: undefined });
    return new ProcessFiles({ volume, faults, after: () => undefined, process: UNWATCHED });
  }
}

const UNWATCHED: ProcessEvents = {
  tell: (news) => news(),
  onRenamed: () => undefined,
  onRemoved: () => undefined,
};

const NO_FAULTS: DiskPlan = {
  writeLatencyUs: 0,
  syncLatencyUs: 0,
  quickSyncProbability: 0,
  spikeProbability: 0,
  spikeUs: 0,
  errorProbability: 0,
  isErrorForEver: false,
  syncErrorProbability: 0,
  shortWriteProbability: 0,
  capacityBytes: Infinity,
  crash: { keep: 1, drop: 0, tear: 0, garbage: 0 },
  entryLossProbability: 0,
};
