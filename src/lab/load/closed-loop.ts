/**
 * A closed-loop load generator: each of N callers sends its next call when the last is answered.
 *
 * Only acknowledged calls contribute a latency. Definite failures and unknown outcomes are counted
 * separately (C4). Each caller makes one call before the measurement starts, so that connecting and
 * registering sessions are not measured. If that call fails, its error is still counted.
 */

import type { ClientPorts } from '../../core/client/index.ts';
import { UnknownOutcomeError, type OmnikvError } from '../../core/base/errors.ts';
import { LatencyRecorder } from './latency-recorder.ts';
import {
  RecordedWorkload,
  type RecordedLoadClient,
  type RecordedWorkloadOptions,
} from './recorded-workload.ts';
import { isCallFailure, Workload, type LoadClient, type WorkloadOptions } from './workload.ts';

/** The pause after an error, which keeps an unavailable cluster from being flooded with calls. */
const PAUSE_AFTER_ERROR_MS = 10;

interface LoopOptions {
  readonly concurrency: number;
  readonly durationMs: number;
  /** Ends the loop before `durationMs` has passed. Calls in flight complete. */
  readonly signal?: { readonly aborted: boolean } | undefined;
}

export interface ClosedLoopOptions extends WorkloadOptions, LoopOptions {}

export interface RecordedLoopOptions extends RecordedWorkloadOptions, LoopOptions {}

export interface LoadReport {
  /** The number of calls that were acknowledged during the measurement. */
  readonly operationCount: number;
  readonly elapsedMs: number;
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  readonly errors: number;
  readonly unknown: number;
  /** The first error, to explain the error counts. */
  readonly firstError: OmnikvError | undefined;
}

export async function runClosedLoop(
  client: LoadClient,
  options: ClosedLoopOptions,
  ports: ClientPorts,
): Promise<LoadReport> {
  const workload = new Workload(options, ports.random);
  if (workload.needsKeys) await fillKeys(client, workload, options);
  const call = () => workload.call(client);
  return await new ClosedLoop(call, options, ports).run();
}

/**
 * Runs a load whose history can be checked, then reads every key. A key that is left unread counts
 * as an error. `client` records the history.
 */
export async function runRecordedLoop(
  client: RecordedLoadClient,
  options: RecordedLoopOptions,
  ports: ClientPorts,
): Promise<LoadReport> {
  const workload = new RecordedWorkload(options, ports.random);
  const call = () => workload.call(client);
  const report = await new ClosedLoop(call, options, ports).run();
  const unreadCount = await workload.readAll(client);
  return { ...report, errors: report.errors + unreadCount };
}

async function fillKeys(
  client: LoadClient,
  workload: Workload,
  options: ClosedLoopOptions,
): Promise<void> {
  let next = 0;
  const filler = async () => {
    try {
      while (next < options.keyCount) await workload.fill(client, next++);
    } finally {
      // After an error, this stops the other fillers.
      next = options.keyCount;
    }
  };
  await Promise.all(Array.from({ length: options.concurrency }, filler));
}

class ClosedLoop {
  readonly #call: () => Promise<unknown>;
  readonly #options: LoopOptions;
  readonly #ports: ClientPorts;
  readonly #latencies = new LatencyRecorder();
  #errors = 0;
  #unknown = 0;
  #isAborted = false;
  #firstError: OmnikvError | undefined;

  constructor(call: () => Promise<unknown>, options: LoopOptions, ports: ClientPorts) {
    this.#call = call;
    this.#options = options;
    this.#ports = ports;
  }

  async run(): Promise<LoadReport> {
    const callers = Array.from({ length: this.#options.concurrency });
    await Promise.all(callers.map(() => this.#callOnce()));
    const startMs = this.#ports.clock.nowMs();
    const endMs = startMs + this.#options.durationMs;
    await Promise.all(callers.map(() => this.#callUntil(endMs)));
    return this.#report(this.#ports.clock.nowMs() - startMs);
  }

  async #callUntil(endMs: number): Promise<void> {
    const { clock } = this.#ports;
    const { signal } = this.#options;
    let startedMs = clock.nowMs();
    while (startedMs < endMs && !this.#isAborted && signal?.aborted !== true) {
      try {
        await this.#call();
        const nowMs = clock.nowMs();
        this.#latencies.record(nowMs - startedMs);
        startedMs = nowMs;
      } catch (error) {
        this.#count(error);
        await this.#pause();
        startedMs = clock.nowMs();
      }
    }
  }

  async #callOnce(): Promise<void> {
    try {
      await this.#call();
    } catch (error) {
      this.#count(error);
    }
  }

  /** Counts a call that failed or has an unknown outcome. Rethrows errors that abort the run. */
  #count(error: unknown): void {
    if (!isCallFailure(error)) {
      this.#isAborted = true;
      throw error;
    }
    if (error instanceof UnknownOutcomeError) this.#unknown += 1;
    else this.#errors += 1;
    this.#firstError ??= error;
  }

  async #pause(): Promise<void> {
    await new Promise<void>((resume) => {
      this.#ports.scheduler.after(PAUSE_AFTER_ERROR_MS, resume);
    });
  }

  #report(elapsedMs: number): LoadReport {
    const latencies = this.#latencies;
    return {
      operationCount: latencies.count,
      elapsedMs,
      opsPerSecond: elapsedMs === 0 ? 0 : (latencies.count * 1_000) / elapsedMs,
      p50Ms: latencies.percentileMs(0.5),
      p99Ms: latencies.percentileMs(0.99),
      p999Ms: latencies.percentileMs(0.999),
      maxMs: latencies.maxMs,
      errors: this.#errors,
      unknown: this.#unknown,
      firstError: this.#firstError,
    };
  }
}
