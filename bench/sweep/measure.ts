/** Measures one row on all sides, in interleaved slices. */

import { readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { Prng } from '../../src/lab/simulator/base/prng.ts';
import { median } from '../harness/figures.ts';
import { openRedis, type RedisClient } from '../redis/ioredis.ts';
import type { Job, Side, SweepRow } from './job.ts';

export interface SweepOptions {
  readonly size: number;
  readonly seed: number;
  readonly roundCount: number;
  readonly sliceMs: number;
}

export interface Cost {
  readonly cpuMs: number;
  readonly stallMs: number | undefined;
}

interface Prepared {
  readonly side: Side;
  readonly job: Job;
  readonly probe: RedisClient;
  readonly samples: Cost[];
}

const WARM_UP_SLICES = 5;
const IDLE_POLL_MS = 15;
const MAX_SETTLE_MS = 5_000;

/** Returns the cost on each side that can run the row, by the side's name. */
export async function measureRow(
  row: SweepRow,
  sides: readonly Side[],
  { size, seed, roundCount, sliceMs }: SweepOptions,
): Promise<Record<string, Cost>> {
  const prepared: Prepared[] = [];
  const cleanups: (() => unknown)[] = [];
  try {
    for (const side of sides) {
      if (side.rootPath === undefined && row.through !== 'redis') continue;
      const open = (): RedisClient => {
        const client = openRedis({ path: side.path });
        cleanups.push(() => client.disconnect());
        return client;
      };
      const probe = open();
      await probe.call('FLUSHALL');
      const scratch = await mkdtemp(join(side.directory, '..', 'row-'));
      cleanups.push(() => rm(scratch, { recursive: true }));
      const job = await row.prepare({ side, size, scratch, prng: new Prng(seed), openRedis: open });
      if (job?.close !== undefined) cleanups.push(job.close);
      if (job !== undefined) prepared.push({ side, job, probe, samples: [] });
    }
    // The first round lets V8 compile the code. The sides take turns to go first.
    for (let round = 0; round <= roundCount; round++) {
      for (const each of round % 2 === 0 ? prepared : prepared.toReversed()) {
        const cost = await measureSlice(
          row,
          each,
          round === 0 ? WARM_UP_SLICES * sliceMs : sliceMs,
        );
        if (round > 0) each.samples.push(cost);
      }
    }
  } finally {
    for (const cleanUp of cleanups.toReversed()) await cleanUp();
  }
  return Object.fromEntries(prepared.map(({ side, samples }) => [side.name, medianOf(samples)]));
}

function medianOf(samples: readonly Cost[]): Cost {
  const stalls = samples.flatMap(({ stallMs }) => stallMs ?? []);
  const cpuMs = median(samples.map((sample) => sample.cpuMs));
  return { cpuMs, stallMs: stalls.length > 0 ? median(stalls) : undefined };
}

/** A slice ends after its CPU time, so that a busy machine does not shorten it. */
async function measureSlice(row: SweepRow, prepared: Prepared, sliceMs: number): Promise<Cost> {
  const { side, job } = prepared;
  const cpuMs = (): number => cpuMsOfRow(row, side);
  // Redis needs so little that its slices end by the clock.
  const endMs = performance.now() + (side.rootPath === undefined ? 1 : 10) * sliceMs;
  let [count, usedMs] = [0, 0];
  do {
    await job.reset?.();
    await untilIdle(side);
    const fromMs = cpuMs();
    const goesOn = () => usedMs + cpuMs() - fromMs < sliceMs && performance.now() < endMs;
    do count += await job.run();
    while (job.reset === undefined && goesOn());
    await untilIdle(side);
    usedMs += cpuMs() - fromMs;
  } while (usedMs < sliceMs && performance.now() < endMs);
  const hasStall = row.measuresStall === true && side.rootPath !== undefined;
  return { cpuMs: usedMs / count, stallMs: hasStall ? await measureStall(prepared) : undefined };
}

async function measureStall({ side, job, probe }: Prepared): Promise<number> {
  await job.reset?.();
  await untilIdle(side);
  const state = { isDone: false, longestMs: 0 };
  const readMeanwhile = async (): Promise<void> => {
    // The last process is the gateway.
    const nodes = side.osPids.slice(0, -1);
    while (!state.isDone) {
      const before = nodes.map((osPid) => cpuMsOfThread(osPid, osPid));
      await probe.get('probe');
      const waits = nodes.map((osPid, at) => cpuMsOfThread(osPid, osPid) - before[at]!);
      state.longestMs = Math.max(state.longestMs, ...waits);
      await sleep(1);
    }
  };
  const running = Promise.resolve(job.run()).finally(() => (state.isDone = true));
  await Promise.all([running, readMeanwhile()]);
  return state.longestMs;
}

/** Waits for background work, so that a row pays for its own and for no other row's. */
async function untilIdle(side: Side): Promise<void> {
  const endMs = performance.now() + MAX_SETTLE_MS;
  for (let isBusy = true; isBusy && performance.now() < endMs;) {
    const fromMs = cpuMsOfServers(side);
    await sleep(IDLE_POLL_MS);
    isBusy = cpuMsOfServers(side) - fromMs > side.osPids.length || side.osPids.some(isRunnable);
  }
}

function cpuMsOfRow({ through }: SweepRow, side: Side): number {
  const { user, system } = process.cpuUsage();
  const ownMs = (user + system) / 1_000;
  if (through === 'library') return ownMs;
  if (through === 'client') return cpuMsOfServers(side) + ownMs;
  if (through === 'redis') return cpuMsOfServers(side);
  // These fields count the children that have exited, in units of 10 ms.
  const fields = statOf(process.pid);
  return cpuMsOfServers(side) + 10 * (Number(fields[13]) + Number(fields[14]));
}

function cpuMsOfServers({ osPids }: Side): number {
  return osPids
    .flatMap((osPid) => readdirSync(`/proc/${osPid}/task`).map((id) => cpuMsOfThread(osPid, id)))
    .reduce((sum, ms) => sum + ms, 0);
}

/** Unlike `stat`, this file counts nanoseconds. */
function cpuMsOfThread(osPid: number, threadId: number | string): number {
  return Number.parseInt(readFileSync(`/proc/${osPid}/task/${threadId}/schedstat`, 'utf8')) / 1e6;
}

function isRunnable(osPid: number): boolean {
  return statOf(osPid)[0] === 'R';
}

function statOf(osPid: number): readonly string[] {
  return readFileSync(`/proc/${osPid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
}
