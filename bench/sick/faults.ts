/** The faults of sick nodes. They act from outside the process, so both systems get the same. */

import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { interruption } from '../harness/script.ts';

const STALL_MS = 3_600_000;
/** The pause is shorter than either system's election timeout, so the leader never looks dead. */
const STARVED = { runMs: 10, pauseMs: 240 };

export interface Victims {
  readonly leader: number;
  readonly all: readonly number[];
  /** The control directory of slow-disk.c. */
  readonly control: string;
}

export interface Fault {
  /** The name for `--only`. */
  readonly name: string;
  readonly what: string;
  /** Resolves when the fault has ended. */
  inject(victims: Victims, durationMs: number): Promise<void>;
}

export const FAULTS: readonly Fault[] = [
  {
    name: 'slow-leader',
    what: "The leader's disk takes 300 ms per sync",
    inject: ({ control, leader }, durationMs) => delaySyncs(control, [leader], 300, durationMs),
  },
  {
    name: 'stalled-leader',
    what: "The leader's disk stalls",
    inject: ({ control, leader }, durationMs) =>
      delaySyncs(control, [leader], STALL_MS, durationMs),
  },
  {
    name: 'all-slow',
    what: 'All disks take 1.5 s per sync',
    inject: ({ control, all }, durationMs) => delaySyncs(control, all, 1_500, durationMs),
  },
  {
    name: 'starved-leader',
    what: `The leader runs for ${STARVED.runMs} ms in every ${STARVED.runMs + STARVED.pauseMs} ms`,
    inject: ({ leader }, durationMs) => starve(leader, durationMs),
  },
];

async function delaySyncs(
  control: string,
  osPids: readonly number[],
  delayMs: number,
  durationMs: number,
): Promise<void> {
  const paths = osPids.map((osPid) => join(control, String(osPid)));
  for (const path of paths) writeFileSync(path, String(delayMs));
  // The files must go before the nodes are stopped, also after Ctrl-C.
  await sleep(durationMs, undefined, { signal: interruption }).finally(() => {
    for (const path of paths) rmSync(path);
  });
  const missed = paths.find((path) => !existsSync(`${path}.delayed`));
  if (missed !== undefined) throw new Error(`no sync was delayed for ${missed}`);
}

async function starve(osPid: number, durationMs: number): Promise<void> {
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    process.kill(osPid, 'SIGSTOP');
    await sleep(STARVED.pauseMs, undefined, { signal: interruption }).finally(() => {
      process.kill(osPid, 'SIGCONT');
    });
    await sleep(STARVED.runMs);
  }
}
