/** The faults of `omnikv dev --chaos`, which hit each leader for as long as the user's work lasts. */

import type { OmnikvError } from '../../core/base/errors.ts';
import type { ChaosKind } from '../faults/chaos-draws.ts';
import { manage, type Cluster } from '../../core/cluster/index.ts';
import { runChaos, type ChaosAction } from '../faults/chaos.ts';
import { toOmnikvError } from '../../cli/base/to-omnikv-error.ts';
import { counted } from '../../cli/terminal/counted.ts';
import type { Output } from '../../cli/terminal/output.ts';
import { describeAction, describeChaos } from './render-chaos.ts';
import { formatSeed, randomOf } from './seeds.ts';

/** A longer list would push the report of a test runner off the screen. */
const LISTED_FAULTS = 10;

export interface BackgroundChaos {
  readonly seed: bigint;
  readonly mix: readonly ChaosKind[];
  /** Prints each step at once, instead of a list at the end. */
  readonly isLive: boolean;
  readonly signal: AbortSignal;
}

/** Resolves to the problem that ended the faults before `signal` did, if any. Never rejects. */
export async function injectFaults(
  cluster: Cluster,
  output: Output,
  { seed, mix, isLive, signal }: BackgroundChaos,
): Promise<OmnikvError | undefined> {
  const faults: ChaosAction[] = [];
  const seedFlag = `--seed ${formatSeed(seed)}`;
  output.note(`chaos: faults begin, with ${seedFlag}`);
  try {
    const report = await runChaos(manage(cluster), {
      durationMs: Infinity,
      mix,
      aim: 'leader',
      randomOf: (lane) => randomOf(seed, `lane ${lane}`),
      atOnce: 'minority',
      signal,
      onAction: (action) => {
        if (isLive || action.kind === 'problem') output.note(describeAction(action));
        else if ('holdMs' in action) faults.push(action);
      },
    });
    output.note(`chaos: ${describeChaos(report)}`);
    if (faults.length > LISTED_FAULTS)
      output.note(`    after ${counted(faults.length - LISTED_FAULTS, 'earlier fault')}:`);
    for (const fault of faults.slice(-LISTED_FAULTS)) output.note(describeAction(fault));
    if (!isLive && faults.length === 0 && report.problem === undefined)
      output.warn('the command ended before the first fault, so it has seen no failover');
    return report.problem;
  } catch (error) {
    const problem = toOmnikvError(error);
    output.warn(`the faults have stopped: ${problem.message}`);
    return problem;
  } finally {
    output.note(`chaos: ${seedFlag} repeats this sequence of faults`);
  }
}
