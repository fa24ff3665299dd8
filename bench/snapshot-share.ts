/**
 * What clients lose to snapshots: puts over the same keys, with snapshots in between that all nodes make at the same
 * moment.
 */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { WARM_UP_MS } from './system.js';
import { nowMs, whileWriting, type Span } from './writes.js';

const SAMPLE_MS = 250;
/** A file that has its name is still read back, and the log loses its beginning. */
const AFTERMATH_SAMPLES = 4;

export interface SnapshotShare {
  /** Puts per second, of those while no node makes a snapshot. */
  readonly whole: number;
  /** The same while one is made. */
  readonly during: number;
  readonly snapshotSeconds: number;
}

interface Sample extends Span {
  readonly isMaking: boolean;
}

export async function measureShare(
  directory: string,
  keys: number,
  seconds: number,
): Promise<SnapshotShare> {
  const load = { directory, keys, valueBytes: 8 };
  const { result: samples, writes } = await whileWriting(load, () => watch(directory, seconds));
  const during = samples.filter(({ isMaking }) => isMaking);
  const without = samples.filter((_, at) => {
    return !samples
      .slice(Math.max(0, at - AFTERMATH_SAMPLES), at + 2)
      .some((near) => near.isMaking);
  });
  return {
    whole: writes.perSecond(...samples) / writes.perSecond(...without),
    during: writes.perSecond(...during) / writes.perSecond(...without),
    snapshotSeconds: (during.length * SAMPLE_MS) / 1_000,
  };
}

async function isMadeIn(directory: string): Promise<boolean> {
  for (const node of await readdir(join(directory, 'data'))) {
    const files = await readdir(join(directory, 'data', node, 'snap')).catch(() => []);
    if (files.some((name) => name.endsWith('.tmp'))) return true;
  }
  return false;
}

async function watch(directory: string, seconds: number): Promise<readonly Sample[]> {
  await sleep(WARM_UP_MS);
  const samples: Sample[] = [];
  for (const endMs = nowMs() + seconds * 1_000; nowMs() < endMs;) {
    const fromMs = nowMs();
    await sleep(SAMPLE_MS);
    const isMaking = await isMadeIn(directory);
    samples.push({ fromMs, toMs: nowMs(), isMaking });
  }
  return samples;
}
