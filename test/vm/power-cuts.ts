/** A power cut under load, and the check after the next boot. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';

import { Prng } from '../../src/lab/simulator/base/prng.ts';
import type { Deployment } from './deployment.ts';
import type { Ledger } from './ledger.ts';

/** Time for an acknowledgement that wrongly did not wait for the flush to reach the host. */
const STALL_MS = 300;

export interface Cut {
  /** The number of writes to acknowledge before the cut. */
  readonly writeCount: number;
  /** Whether the cut waits until the drive is asked to flush. */
  readonly isDuringFlush: boolean;
  /** See `Drive.cutPower`. */
  readonly survivingWrites: (count: number) => number;
}

/** The seed fixes the choices, but not the timing of the guest. */
export function drawCut(seed: number): Cut {
  const prng = new Prng(seed);
  return {
    writeCount: prng.int(60, 180),
    isDuringFlush: seed % 2 === 1,
    survivingWrites: seed % 3 === 1 ? () => 0 : (count) => prng.int(0, count),
  };
}

/** Writes through `redis`, cuts the power, and boots again. */
export async function cutUnderLoad(
  { machine }: Deployment,
  redis: Redis,
  ledger: Ledger,
  cut: Cut,
): Promise<void> {
  const lostBlocks = await ledger.writeUntil(redis, cut.writeCount, async () => {
    if (cut.isDuringFlush) await machine.drive.stallAtFlush().then(() => sleep(STALL_MS));
    return await machine.cutPower(cut.survivingWrites);
  });
  await machine.boot();
  const files = await machine.run(`grep -Eo 'snap/.*|[^/]*\\.seg' /opt/files-at-boot || true`);
  const names = files.split('\n');
  const segments = names.filter((name) => name.endsWith('.seg')).toSorted();
  const snapshots = names.filter((name) => name.startsWith('snap/'));
  console.log(
    `Cut after ${ledger.size} acknowledged writes in all. The drive lost ${lostBlocks} blocks. ` +
      `Last segment: ${segments.at(-1)}. Snapshots: ${snapshots.join(' ') || 'none'}.`,
  );
}
