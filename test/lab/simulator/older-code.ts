/** Runs a bank in simulated clusters in which some nodes have older code, which throws. */

import { encodeData } from '../../../src/features/machine/state/data-codec.ts';
import { simulate } from '../../../src/lab/simulator/index.ts';
import { bank, randomTransfer } from '../../features/machine/state/machines.ts';
import { CommandCheck } from './command-check.ts';

const SAFETY_MS = 4_000;

export interface OlderCodeRun {
  /** Undefined if the run has passed. */
  readonly violation: string | undefined;
  /** How often a node stopped because it could not apply a command. */
  readonly stopCount: number;
  readonly threwCount: number;
}

export function runWithOlderCode(seed: number): OlderCodeRun {
  const check = new CommandCheck(bank);
  const { verdict } = simulate({
    seed: BigInt(seed),
    safetyMs: SAFETY_MS,
    workload: {
      hasOlderCode: true,
      newStateMachine: (replica, isUnknown) => check.newStateMachine(replica, isUnknown),
      drawCommand: (prng) => encodeData(randomTransfer(prng)),
    },
  });
  const violation = verdict.kind === 'passed' ? undefined : `${verdict.name}: ${verdict.message}`;
  return { violation, stopCount: check.stopCount, threwCount: check.threwCount };
}
