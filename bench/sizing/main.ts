/**
 * The figures for sizing a cluster: memory per key, restart time and the cost of a snapshot.
 *
 * npm run bench -- sizing --keys 1000000 --repetitions 3 --rest 12
 *
 * `--rest` is the idle time in seconds before memory is read. V8 collects garbage by itself once a
 * node has been idle for eight seconds.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import { format, type Comparison } from '../harness/comparison.ts';
import { median } from '../harness/figures.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript } from '../harness/script.ts';
import { keyName } from '../load/keys.ts';
import { residentMb } from '../processes.ts';
import type { RunningSystem } from '../systems/system.ts';
import { omnikvAlone } from '../systems/systems.ts';
import { connectTo, withSystem } from '../systems/use-system.ts';
import { restartFollowerMs } from './restart.ts';
import { measureSnapshots } from './snapshots.ts';
import { WRITERS } from './writes.ts';

/** The goal for a million keys. */
const MAX_BYTES_PER_KEY = 240;
const RESTART_PAUSE_MS = 1_000;

async function fill({ address }: RunningSystem, keyCount: number): Promise<void> {
  const driver = await connectTo(omnikvAlone, { address, concurrency: WRITERS, valueBytes: 8 });
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keyCount) await driver.put(keyName(next), next++);
  };
  await Promise.all(Array.from({ length: WRITERS }, write)).finally(() => driver.close());
}

async function largestNodeMb({ nodes }: RunningSystem, restMs: number): Promise<number> {
  await sleep(restMs);
  return Math.max(...nodes.map(({ osPid }) => residentMb(osPid)));
}

async function medianRestartMs(directory: string, count: number): Promise<number> {
  const timesMs: number[] = [];
  while (timesMs.length < count) {
    await sleep(RESTART_PAUSE_MS);
    timesMs.push(await restartFollowerMs(directory));
  }
  return median(timesMs);
}

function beside(
  what: string,
  unit: Comparison['unit'],
  against: string,
  [own, other]: readonly [number, number],
): Row {
  return rowOf({ what, unit, against, own, other, goal: undefined });
}

await runScript('sizing', async () => {
  const given = readArguments({ keys: '1000000', repetitions: '3', rest: '12' });
  const [keyCount, count] = [given.count('keys'), given.count('repetitions')];
  const restMs = 1_000 * given.count('rest');
  const emptyRestartMs = await withSystem(omnikvAlone, 3, (_, directory) =>
    medianRestartMs(directory, count),
  );
  const rows = await withSystem(omnikvAlone, 3, async (running, directory): Promise<Row[]> => {
    const emptyMb = await largestNodeMb(running, restMs);
    await fill(running, keyCount);
    const fullMb = await largestNodeMb(running, restMs);
    const { durationMs, sizeMb, during, between } = await measureSnapshots(
      directory,
      keyCount,
      count,
    );
    const restartMs = await medianRestartMs(directory, count);
    const keys = `${keyCount.toLocaleString('en')} keys`;
    const bytesPerKey = Math.round((1e6 * (fullMb - emptyMb)) / keyCount);
    const [what, measured] = ['Memory per key', `${bytesPerKey} bytes`];
    const target = `≤ ${MAX_BYTES_PER_KEY} bytes`;
    return [
      beside(`Memory of a node with ${keys}`, 'MB', 'empty', [fullMb, emptyMb]),
      {
        cells: [what, measured, '', ''],
        target: { what, measured, target, holds: bytesPerKey <= MAX_BYTES_PER_KEY },
      },
      beside(`Restart of a follower with ${keys}`, 'ms', 'empty', [restartMs, emptyRestartMs]),
      { cells: [`Size of a snapshot of ${keys}`, format(sizeMb, 'MB'), '', ''] },
      { cells: ['Time for a snapshot under full load', format(durationMs, 'ms'), '', ''] },
      beside('Puts during a snapshot', '/s', 'between snapshots', [
        during.putsPerSecond,
        between.putsPerSecond,
      ]),
      beside('Longest gap between puts during a snapshot', 'ms', 'between snapshots', [
        during.gapMs,
        between.gapMs,
      ]),
    ];
  });
  reportRows(rows, given.isJson);
});
