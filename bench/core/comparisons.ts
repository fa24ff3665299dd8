/** Compares the protocol core in memory with the Rust crate or another checkout, and large bursts with small ones. */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';

import { compare, type Comparison, type Rounds } from '../harness/comparison.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const RATE_SCRIPT = fileURLToPath(new URL('rate.ts', import.meta.url));
const BURST_SCRIPT = fileURLToPath(new URL('burst.ts', import.meta.url));
const RUST_PATH = join(ROOT, 'bench/core/rust');

const LOADS = [
  { what: '256 entries at a time', batchSize: 256, entryCount: 1_000_000, atLeast: 0.7 },
  { what: 'one entry at a time', batchSize: 1, entryCount: 200_000, atLeast: 0.25 },
];

/** The large burst stays within the limit on undecided entries. Both sizes append the same total. */
const LARGE_BURST = { entryCount: 50_000, repetitions: 3 };
const SMALL_BURST = { entryCount: 5_000, repetitions: 30 };

/** A program that takes a batch size and an entry count, and prints entries per second. */
interface RateProgram {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  readonly hasGoal: boolean;
}

export function checkoutProgram(name: string, path: string): RateProgram {
  return { name, command: [process.execPath, RATE_SCRIPT, path], hasGoal: false };
}

/** Builds the Rust program, which takes about a minute the first time. */
export async function rustProgram(): Promise<RateProgram> {
  await execa('cargo', ['build', '--release', '--quiet'], { cwd: RUST_PATH });
  const command = [join(RUST_PATH, 'target/release/core-rate')] as const;
  return { name: 'Rust crate', command, hasGoal: true };
}

export async function compareCore(
  other: RateProgram,
  rounds: Pick<Rounds, 'count'>,
  clusterName?: string,
): Promise<Comparison[]> {
  const own = checkoutProgram('omnikv', ROOT);
  const comparisons: Comparison[] = [];
  for (const { what, batchSize, entryCount, atLeast } of LOADS) {
    const rateOf =
      ({ command: [file, ...args] }: RateProgram, ...more: string[]) =>
      async (): Promise<number> =>
        Number(
          (await execa(file, [...args, String(batchSize), String(entryCount), ...more])).stdout,
        );
    const title = `The log library in memory, ${what}`;
    const goal = other.hasGoal ? { atLeast } : undefined;
    comparisons.push(
      await compare(
        title,
        '/s',
        other.name,
        [rateOf(own, clusterName ?? ''), rateOf(other)],
        rounds,
        goal,
      ),
    );
  }
  return comparisons;
}

/** Ten times the entries would take 10 times as long in linear time, and 100 times in quadratic time. */
export async function compareBursts(
  rounds: Pick<Rounds, 'count'>,
  clusterName = '',
): Promise<Comparison[]> {
  const comparisons: Comparison[] = [];
  for (const role of ['leader', 'follower']) {
    const msOf =
      ({ entryCount, repetitions }: typeof LARGE_BURST) =>
      async (): Promise<number> => {
        const args = [ROOT, role, String(entryCount), String(repetitions), clusterName];
        return Number((await execa(process.execPath, [BURST_SCRIPT, ...args])).stdout);
      };
    comparisons.push(
      await compare(
        `CPU time of a burst of ${LARGE_BURST.entryCount.toLocaleString('en')} appends at a ${role}`,
        'ms',
        `${SMALL_BURST.entryCount.toLocaleString('en')} appends`,
        [msOf(LARGE_BURST), msOf(SMALL_BURST)],
        // Each process warms itself up.
        { ...rounds, warmUpRounds: 0 },
        { atMost: 15 },
      ),
    );
  }
  return comparisons;
}
