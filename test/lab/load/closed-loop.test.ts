/** The closed loop against a fake client with a virtual clock, so that no test waits. */

import { describe, expect, it } from 'vitest';
import type { ClientPorts, Request } from '../../../src/core/client/index.ts';
import { OmnikvError, UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import {
  runClosedLoop,
  type ClosedLoopOptions,
  type LoadClient,
} from '../../../src/lab/load/index.ts';

/** Time passes only when a timer fires; the earliest goes first. */
class VirtualTime {
  #nowMs = 0;
  readonly #timers: { readonly atMs: number; readonly task: () => void }[] = [];
  #isRunning = false;

  readonly ports: ClientPorts = {
    clock: { nowMs: () => this.#nowMs },
    scheduler: {
      defer: (task) => this.after(0, task),
      after: (delayMs, task) => {
        this.after(delayMs, task);
        return { cancel: () => undefined };
      },
    },
    random: { bytes: (count) => new Uint8Array(count), fraction: () => 0.25 },
  };

  after(delayMs: number, task: () => void): void {
    this.#timers.push({ atMs: this.#nowMs + delayMs, task });
    this.#timers.sort((a, b) => a.atMs - b.atMs);
    if (!this.#isRunning) {
      this.#isRunning = true;
      setImmediate(() => this.#next());
    }
  }

  #next(): void {
    const timer = this.#timers.shift();
    this.#isRunning = timer !== undefined;
    if (timer === undefined) return;
    this.#nowMs = timer.atMs;
    timer.task();
    setImmediate(() => this.#next());
  }
}

class FakeClient implements LoadClient {
  readonly calls: string[] = [];
  inFlight = 0;
  maxInFlight = 0;
  readonly #time: VirtualTime;
  readonly #outcome: (call: number) => Error | undefined;

  constructor(time: VirtualTime, outcome: (call: number) => Error | undefined = () => undefined) {
    this.#time = time;
    this.#outcome = outcome;
  }

  readonly send = (async (request: Extract<Request, { kind: 'put' | 'get' | 'increment' }>) => {
    const { kind, key } = request;
    if (kind === 'put') await this.#answer(`put ${key} ${typeof request.value.value}`);
    else await this.#answer(`${kind === 'get' ? 'get' : 'incr'} ${key}`);
    // The load reads only the response to an increment.
    return { kind: 'number', value: 1n, version: 1 };
  }) as LoadClient['send'];

  async #answer(call: string): Promise<void> {
    const outcome = this.#outcome(this.calls.push(call));
    this.inFlight += 1;
    this.maxInFlight = Math.max(this.maxInFlight, this.inFlight);
    await new Promise<void>((resolve) => this.#time.after(2, resolve));
    this.inFlight -= 1;
    if (outcome !== undefined) throw outcome;
  }
}

const OPTIONS: ClosedLoopOptions = {
  operation: 'put',
  keyCount: 4,
  valueSizeBytes: 8,
  concurrency: 3,
  durationMs: 100,
};

describe('runClosedLoop', () => {
  it('keeps exactly as many calls in flight as callers, and measures only the time asked for', async () => {
    const time = new VirtualTime();
    const client = new FakeClient(time);
    const report = await runClosedLoop(client, OPTIONS, time.ports);
    expect(client.maxInFlight).toBe(3);
    expect(report).toMatchObject({ operationCount: 150, elapsedMs: 100, opsPerSecond: 1_500 });
    expect(report).toMatchObject({
      p50Ms: 2,
      p99Ms: 2,
      p999Ms: 2,
      maxMs: 2,
      errors: 0,
      unknown: 0,
    });
    // Each caller makes one warm-up call, so that connecting is not measured.
    expect(client.calls.length).toBe(153);
  });

  it('counts failures and unknown outcomes separately, and records no latency for them (C4)', async () => {
    const time = new VirtualTime();
    const client = new FakeClient(time, (call) => {
      if (call % 10 === 0) return new UnknownOutcomeError('sent, not answered');
      return call % 5 === 0 ? new OmnikvError('OMNIKV_NO_QUORUM', 'too few') : undefined;
    });
    const report = await runClosedLoop(client, OPTIONS, time.ports);
    expect(report.errors).toBeGreaterThan(0);
    expect(report.unknown).toBeGreaterThan(0);
    // None of the three warm-up calls fails here.
    expect(report.operationCount + report.errors + report.unknown).toBe(client.calls.length - 3);
    expect(report.firstError?.code).toBe('OMNIKV_NO_QUORUM');
  });

  it('does not hide a bug as an error of the cluster', async () => {
    const time = new VirtualTime();
    const client = new FakeClient(time, () => new TypeError('a bug'));
    await expect(runClosedLoop(client, OPTIONS, time.ports)).rejects.toThrow('a bug');
  });

  it.each([
    ['the measurement', 'put', 10],
    ['the filling of the keys', 'get', 1],
  ] as const)('stops all callers when an error aborts %s', async (_, operation, failing) => {
    const time = new VirtualTime();
    const error = new OmnikvError('OMNIKV_IO', 'the disk is full');
    const client = new FakeClient(time, (call) => (call === failing ? error : undefined));
    const options = { ...OPTIONS, operation, keyCount: 100 };
    await expect(runClosedLoop(client, options, time.ports)).rejects.toBe(error);
    const callCount = client.calls.length;
    await new Promise<void>((resolve) => time.after(OPTIONS.durationMs, resolve));
    expect(client.calls).toHaveLength(callCount);
  });

  it('fills every key before it measures gets', async () => {
    const time = new VirtualTime();
    const client = new FakeClient(time);
    await runClosedLoop(client, { ...OPTIONS, operation: 'get' }, time.ports);
    const filled = client.calls.slice(0, 4);
    expect(filled.map((call) => call.split(' ')[1])).toEqual([
      'bench-0',
      'bench-1',
      'bench-2',
      'bench-3',
    ]);
    expect(client.calls.slice(4).every((call) => call === 'get bench-1')).toBe(true);
  });

  it('uses separate keys for counters, so that incr never hits a string', async () => {
    const time = new VirtualTime();
    const client = new FakeClient(time);
    await runClosedLoop(client, { ...OPTIONS, operation: 'incr' }, time.ports);
    expect(new Set(client.calls)).toEqual(new Set(['incr bench-count-1']));
  });

  it('stores numbers at 8 bytes, and bytes of the size asked for otherwise', async () => {
    const time = new VirtualTime();
    const client = new FakeClient(time);
    await runClosedLoop(client, OPTIONS, time.ports);
    await runClosedLoop(client, { ...OPTIONS, valueSizeBytes: 100 }, time.ports);
    expect(new Set(client.calls)).toEqual(new Set(['put bench-1 bigint', 'put bench-1 object']));
  });
});
