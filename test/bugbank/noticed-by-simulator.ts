import type * as Simulator from '../../src/core/tools/simulator/index.js';
import { loaderOf } from './loader.js';
import { MUTANTS } from './mutants.js';
import { SEEDS } from './seeds.js';

/**
 * Whether the simulator reports a violation with the mutant applied. Any change to the source may
 * change what a seed does, so the mutant's first `seedCount` seeds are tried after the recorded one.
 */
export async function isNoticedBySimulator(id: number, seedCount: number): Promise<boolean> {
  const load = loaderOf(`?mutant=${id}`);
  const { simulate } = await load<typeof Simulator>('src/core/tools/simulator/index.ts');
  const { firstSeed = 1n } = MUTANTS.find((mutant) => mutant.id === id)!;
  const firstSeeds = Array.from({ length: seedCount }, (_, i) => firstSeed + BigInt(i));
  const seeds = new Set([SEEDS.get(id) ?? firstSeed, ...firstSeeds]);
  return [...seeds].some((seed) => simulate({ seed }).verdict.kind === 'violated');
}
