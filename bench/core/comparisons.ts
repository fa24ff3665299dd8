/** Compares the protocol core in memory with the Rust crate, or with another checkout. */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';

import { compare, type Comparison, type Rounds } from '../harness/comparison.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const RATE_SCRIPT = fileURLToPath(new URL('rate.js', import.meta.url));
const RUST_PATH = join(ROOT, 'bench/core/rust');

const LOADS = [
  { what: '256 entries at a time', batchSize: 256, entryCount: 1_000_000, atLeast: 0.7 },
  { what: 'one entry at a time', batchSize: 1, entryCount: 200_000, atLeast: 0.25 },
];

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
