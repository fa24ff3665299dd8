/**
 * Does a log that ends keep what it promises? The same keys are written round after round; after some of the rounds stand
 * the disk and a restart. Then clients write for some time: what do they lose to snapshots? And how long does one hold up
 * the event loop at a time?
 *
 * npm run bench:snapshot -- --keys 1000000 --after 1,4 --seconds 60
 *
 * The history grows with each round and the state does not, so neither may the disk and the restart.
 */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { readArguments } from './bench-options.js';
import { connectTo, fillKeys, runScript, withSystem } from './bench-run.js';
import { keepStops, restartInTurns } from './snapshot-restarts.js';
import { measureShare, type SnapshotShare } from './snapshot-share.js';
import { measureTurns, type Turns } from './snapshot-turns.js';
import { omnikvAlone } from './systems.js';
import { figure, reportTargets, say, type Target } from './targets.js';

const CONCURRENCY = 256;
/** Of the state, and beside it: segments that are being written or kept for followers. */
const MAX_DISK_FACTOR = 2;
const MAX_DISK_BESIDE_BYTES = 100e6;
const MAX_RESTART_GROWTH = 1.2;

interface Round {
  readonly puts: number;
  readonly putsPerSecond: number;
  readonly diskBytes: number;
  /** Of the newest snapshot; 0: there is none. */
  readonly stateBytes: number;
  readonly restartMs: number;
}

async function sizesOf(directory: string): Promise<readonly number[]> {
  const names = await readdir(directory);
  return await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
}

const sumOf = (sizes: readonly number[]): number => sizes.reduce((sum, size) => sum + size, 0);

await runScript('bench:snapshot', async () => {
  const given = readArguments({ keys: '1000000', after: '1,4', seconds: '60' });
  const keys = given.count('keys');
  const measuredRounds = given.list('after').map(Number);
  const { rounds, share } = await withSystem(omnikvAlone, 3, async ({ address }, directory) => {
    const measured: Omit<Round, 'restartMs'>[] = [];
    const stops: (readonly string[])[] = [];
    const write = async (count: number): Promise<void> => {
      const options = { address, concurrency: CONCURRENCY, valueBytes: 8 };
      const driver = await connectTo(omnikvAlone, options);
      await fillKeys(driver, { from: 0, to: count, concurrency: CONCURRENCY });
      await driver.close();
    };
    for (let round = 1; round <= Math.max(...measuredRounds); round++) {
      const startedMs = performance.now();
      await write(keys);
      const tookMs = performance.now() - startedMs;
      if (!measuredRounds.includes(round)) continue;
      stops.push(await keepStops(directory, keys, write));
      const snapshots = await sizesOf(join(directory, 'data/node1/snap'));
      const figures = {
        puts: round * keys,
        putsPerSecond: (keys / tookMs) * 1_000,
        diskBytes: sumOf(await sizesOf(join(directory, 'data/node1/log'))) + sumOf(snapshots),
        stateBytes: Math.max(0, ...snapshots),
      };
      measured.push(figures);
      say(JSON.stringify(figures));
    }
    const found = await measureShare(directory, keys, given.count('seconds'));
    const restartsMs = await restartInTurns(directory, stops);
    return {
      rounds: measured.map((round, i) => ({ ...round, restartMs: restartsMs[i]! })),
      share: found,
    };
  });
  const turns = measureTurns(keys);
  reportTargets(
    { targets: targetsOf(rounds, share, turns), figures: { rounds, share } },
    given.isJson,
  );
});

function targetsOf(
  rounds: readonly Round[],
  share: SnapshotShare,
  turns: Turns,
): readonly Target[] {
  const last = rounds.at(-1)!;
  const mostBytes = MAX_DISK_FACTOR * last.stateBytes + MAX_DISK_BESIDE_BYTES;
  const restartsMs = rounds.map(({ restartMs }) => restartMs);
  const slowestMs = Math.max(...restartsMs);
  const growth = slowestMs / Math.min(...restartsMs);
  const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`;
  const puts = last.puts.toLocaleString('en');
  return [
    {
      what: `disk of a node after ${puts} puts`,
      measured: megabytes(last.diskBytes),
      target: `≤ ${megabytes(mostBytes)}`,
      holds: last.diskBytes <= mostBytes,
    },
    figure(
      `restart after ${rounds.map((round) => round.puts / 1e6).join(', ')} million puts`,
      `${restartsMs.map((ms) => (ms / 1_000).toFixed(2)).join(', ')} s`,
    ),
    {
      what: 'the slowest of them, of the quickest',
      measured: growth.toFixed(2),
      target: `≤ ${MAX_RESTART_GROWTH}`,
      holds: growth <= MAX_RESTART_GROWTH,
    },
    figure('puts with snapshots in between, of those without', share.whole.toFixed(3)),
    figure(
      `puts while all nodes make a snapshot (${share.snapshotSeconds.toFixed(1)} s), of those without`,
      share.during.toFixed(3),
    ),
    figure('longest turn of the event loop while one is made', `${turns.makingMs.toFixed(1)} ms`),
    figure(
      'longest turn of the event loop while one is loaded',
      `${turns.loadingMs.toFixed(1)} ms`,
    ),
  ];
}
