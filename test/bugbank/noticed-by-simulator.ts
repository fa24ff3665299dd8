import type * as Simulator from '../../src/lab/gateway-simulator/simulate-seed.ts';
import { loaderOf } from './loader.ts';
import { MUTANTS } from './mutants.ts';
import { SEEDS } from './seeds.ts';

/**
 * Whether the simulator reports a violation with the mutant applied. Any change to the source may
 * change what a seed does, so the first `seedCount` seeds are tried after the recorded one.
 */
export async function isNoticedBySimulator(id: number, seedCount: number): Promise<boolean> {
  const load = loaderOf(`?mutant=${id}`);
  const { simulateSeed } = await load<typeof Simulator>(
    'src/lab/gateway-simulator/simulate-seed.ts',
  );
  const { features = [] } = MUTANTS.find((mutant) => mutant.id === id)!;
  const firstSeeds = Array.from({ length: seedCount }, (_, i) => BigInt(i + 1));
  const seeds = new Set([SEEDS.get(id) ?? 1n, ...firstSeeds]);
  for (const seed of seeds) {
    if ((await simulateSeed({ seed, features })).verdict.kind === 'violated') return true;
  }
  return false;
}
