/**
 * Lets many callers without pipelines share fuller batches (G99).
 *
 * Each batch costs a sync and a wake-up on every node. With two batches in flight, such callers split
 * into small groups that take turns. While a user's batches consist of many short runs, that user
 * therefore has only one in flight, and the next one waits briefly for the callers that were just answered.
 *
 * This pays only if the gateway and the nodes compete for the CPU of one host. Across a network, a
 * second batch in flight hides a round trip, which is worth more.
 */

import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import type { ClusterPorts, CrowdPolicy } from './cluster.ts';

const MIN_CROWD_RUNS = 8;
/** A crowd's runs have at most this many units and bytes on average. */
const MAX_RUN_UNITS = 2;
const MAX_RUN_BYTES = 1_024;
/** A crowd counts as gone after this many other batches. */
const CROWD_BATCHES = 3;
/** The batch leaves once this share of the answered callers has returned, because some always pause. */
const RETURNED_SHARE = 0.85;
/** This is the shortest delay of Node's timers. */
const MAX_WAIT_MS = 1;
/** After a wait in vain, the next batches do not wait. Their number doubles up to this one. */
const MAX_SKIPPED_WAITS = 64;
const HOST_CHECK_MS = 1_000;

interface ShortRun {
  readonly units: readonly unknown[];
  readonly sizeBytes: number;
}

interface Crowd {
  batchesLeft: number;
  /** The number of further runs for which the next batch waits, until `untilMs`. */
  awaitedCount: number;
  untilMs: number;
  /** Runs only while a batch waits, so that an idle gateway has no work. */
  timer: Timer | undefined;
  skipsLeft: number;
  skipCount: number;
}

export class Crowds {
  readonly #ports: ClusterPorts;
  readonly #policy: Required<CrowdPolicy>;
  readonly #flush: () => void;
  /** By lane, so that one user's crowd never delays another user (G30). */
  readonly #crowds = new Map<number, Crowd>();
  #host = { isOne: false, checkedAtMs: -Infinity };

  constructor(ports: ClusterPorts, policy: CrowdPolicy, flush: () => void) {
    this.#ports = ports;
    this.#policy = { minRuns: MIN_CROWD_RUNS, ...policy };
    this.#flush = flush;
  }

  onSubmitted(lane: number): void {
    const crowd = this.#crowds.get(lane);
    if (crowd !== undefined && crowd.awaitedCount > 0 && --crowd.awaitedCount === 0)
      crowd.skipCount = 0;
  }

  onSent(lane: number, runs: readonly ShortRun[]): void {
    const crowd = this.#crowds.get(lane);
    if (crowd !== undefined) endWait(crowd);
    if (!this.#isCrowd(runs)) {
      // A pipeline or a large value may be slow, and must not have the lane to itself.
      if (crowd !== undefined && (--crowd.batchesLeft === 0 || !areShort(runs)))
        this.#crowds.delete(lane);
    } else if (crowd !== undefined) crowd.batchesLeft = CROWD_BATCHES;
    else {
      const waits = { awaitedCount: 0, untilMs: 0, timer: undefined, skipsLeft: 0, skipCount: 0 };
      this.#crowds.set(lane, { batchesLeft: CROWD_BATCHES, ...waits });
    }
  }

  /** Call this before the runs get their results. */
  onAnswered(lane: number, runCount: number): void {
    const crowd = this.#crowds.get(lane);
    if (crowd === undefined || runCount < this.#policy.minRuns) return;
    if (crowd.skipsLeft > 0) crowd.skipsLeft--;
    else {
      crowd.awaitedCount = Math.ceil(runCount * RETURNED_SHARE);
      crowd.untilMs = this.#ports.clock.nowMs() + MAX_WAIT_MS;
    }
  }

  /** Whether the lane's next batch, which is not full, must stay for now. */
  holds(lane: number, batchesInFlight: number): boolean {
    const crowd = this.#crowds.get(lane);
    if (crowd === undefined) return false;
    if (batchesInFlight > 0) return true;
    if (crowd.awaitedCount === 0) return false;
    if (this.#ports.clock.nowMs() >= crowd.untilMs) {
      giveUp(crowd);
      return false;
    }
    crowd.timer ??= this.#ports.scheduler.after(MAX_WAIT_MS, () => {
      giveUp(crowd);
      this.#flush();
    });
    return true;
  }

  #isCrowd(runs: readonly ShortRun[]): boolean {
    if (runs.length < this.#policy.minRuns || !areShort(runs)) return false;
    const nowMs = this.#ports.clock.nowMs();
    if (nowMs - this.#host.checkedAtMs >= HOST_CHECK_MS)
      this.#host = { isOne: this.#policy.isOneHost(), checkedAtMs: nowMs };
    return this.#host.isOne;
  }
}

function areShort(runs: readonly ShortRun[]): boolean {
  let [unitCount, sizeBytes] = [0, 0];
  for (const run of runs) {
    unitCount += run.units.length;
    sizeBytes += run.sizeBytes;
  }
  return unitCount <= MAX_RUN_UNITS * runs.length && sizeBytes <= MAX_RUN_BYTES * runs.length;
}

function giveUp(crowd: Crowd): void {
  if (crowd.awaitedCount > 0) {
    crowd.skipCount = Math.min(2 * crowd.skipCount + 1, MAX_SKIPPED_WAITS);
    crowd.skipsLeft = crowd.skipCount;
  }
  endWait(crowd);
}

function endWait(crowd: Crowd): void {
  crowd.timer?.cancel();
  crowd.timer = undefined;
  crowd.awaitedCount = 0;
}
