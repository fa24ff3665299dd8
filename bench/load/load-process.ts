/**
 * One load process, whose callers share a driver in a closed or an open loop. The load has its own
 * process, so that it does not share a heap with the harness.
 *
 * node load-process.ts DRIVER PART_JSON
 *
 * The process prints `ready`. Each line of its input then starts a round, and holds the wall-clock
 * time at which the measurement begins. The process warms up until then, measures, and prints one
 * line of JSON.
 */

import { createInterface } from 'node:readline';
import { keyDraw, keyName } from './keys.ts';
import { Latencies, type EncodedLatencies } from './latencies.ts';
import type { LoadPart } from './load-options.ts';
import { Pacer } from './pacer.ts';
import type { Connect, Driver } from '../systems/system.ts';

export interface PartResult {
  readonly latencies: EncodedLatencies;
  /**
   * Includes the warm-up. All these puts were acknowledged, because a failed put ends the process.
   */
  readonly putCount: number;
}

/** How long an open loop continues with overdue calls after the measured time. */
const DRAIN_MS = 10_000;
/** Each process has its own range of sequence numbers, so that its values are unique. */
const SEQUENCES_PER_PROCESS = 2 ** 40;

class Calls {
  putCount = 0;
  readonly #driver: Driver;
  readonly #part: LoadPart;
  readonly #drawKey: () => number;
  readonly #readRatio: number;

  constructor(driver: Driver, part: LoadPart) {
    this.#driver = driver;
    this.#part = part;
    this.#drawKey = keyDraw({ ...part, random: Math.random });
    this.#readRatio = { put: 0, get: 1, mixed: part.readRatio }[part.operation];
  }

  /** Writes this process's share of the keys, so that every get finds a value. */
  async fill(): Promise<void> {
    if (this.#readRatio === 0) return;
    const { processIndex, processCount, keyCount, concurrency } = this.#part;
    let key = processIndex;
    const fillNext = async (): Promise<void> => {
      while (key < keyCount) {
        const own = key;
        key += processCount;
        await this.#put(own);
      }
    };
    await Promise.all(Array.from({ length: concurrency }, fillNext));
  }

  /** Returns the driver's own promise, because another one would take CPU time from the nodes. */
  one(): Promise<unknown> {
    const key = this.#drawKey();
    return this.#readRatio > Math.random() ? this.#driver.get(keyName(key)) : this.#put(key);
  }

  #put(key: number): Promise<unknown> {
    const sequence = this.#part.processIndex * SEQUENCES_PER_PROCESS + this.putCount;
    this.putCount += 1;
    return this.#driver.put(keyName(key), sequence);
  }
}

interface Loop {
  readonly part: LoadPart;
  readonly calls: Calls;
  readonly latencies: Latencies;
  readonly endMs: number;
}

async function closedLoop({ part, calls, latencies, endMs }: Loop): Promise<void> {
  const caller = async (): Promise<void> => {
    for (let beganMs = performance.now(); beganMs < endMs;) {
      await calls.one();
      const nowMs = performance.now();
      latencies.record(beganMs, nowMs);
      beganMs = nowMs;
    }
  };
  await Promise.all(Array.from({ length: part.concurrency }, caller));
}

async function openLoop(loop: Loop, perSecond: number): Promise<void> {
  const { part, calls, latencies, endMs } = loop;
  // The processes are staggered within the first interval.
  const shiftMs = (1_000 / perSecond) * (part.processIndex / part.processCount);
  const pacer = new Pacer({
    firstMs: performance.now() + shiftMs,
    endMs,
    giveUpMs: endMs + DRAIN_MS,
    perSecond,
    now: () => performance.now(),
    wakeIn: (delayMs, wake) => setTimeout(wake, delayMs),
  });
  const caller = async (): Promise<void> => {
    for (;;) {
      const intendedMs = await pacer.next();
      if (intendedMs === undefined) return;
      await calls.one();
      latencies.record(intendedMs, performance.now());
    }
  };
  await Promise.all(Array.from({ length: part.concurrency }, caller));
  const nowMs = performance.now();
  for (const intendedMs of pacer.leftOver()) latencies.recordUnanswered(intendedMs, nowMs);
}

async function runRound(calls: Calls, part: LoadPart, startAtEpochMs: number): Promise<PartResult> {
  const startMs = performance.now() + startAtEpochMs - Date.now();
  const latencies = new Latencies({ startMs, durationMs: part.durationMs });
  const loop = { part, calls, latencies, endMs: startMs + part.durationMs };
  if (part.ratePerSecond === undefined) await closedLoop(loop);
  else await openLoop(loop, part.ratePerSecond);
  return { latencies: latencies.encode(), putCount: calls.putCount };
}

async function serve(connect: Connect, part: LoadPart): Promise<void> {
  const driver = await connect(part);
  const calls = new Calls(driver, part);
  await calls.fill();
  process.stdout.write('ready\n');
  for await (const line of createInterface({ input: process.stdin })) {
    process.stdout.write(`${JSON.stringify(await runRound(calls, part, Number(line)))}\n`);
  }
  await driver.close();
}

const [driverUrl, json] = process.argv.slice(2);
if (driverUrl === undefined || json === undefined) throw new Error('expected DRIVER PART_JSON');
const { connect } = (await import(driverUrl)) as { readonly connect: Connect };
await serve(connect, JSON.parse(json) as LoadPart);
