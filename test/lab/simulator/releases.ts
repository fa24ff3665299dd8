/** Runs the ledger in simulated clusters, in which each start of a node draws one of its releases. */

import { encodeData } from '../../../src/features/machine/state/data-codec.ts';
import { Prng, simulate } from '../../../src/lab/simulator/index.ts';
import { ReleaseCheck } from '../../../src/lab/simulator/invariants/release-check.ts';
import * as ledger from '../../features/machine/state/releases.ts';
import { bank, randomTransfer } from '../../features/machine/state/machines.ts';

const SAFETY_MS = 3_000;

const RELEASES = [
  [ledger.first, ledger.withFees],
  [ledger.savingFirst, ledger.savingFees],
  [ledger.first, ledger.savingFirst, ledger.withFees, ledger.savingFees],
];

/** One seed in ten starts from an old log instead, whose upgrade is finished under the faults. */
export function runReleases(seed: number) {
  const isUpgrade = seed % 10 === 0;
  const prng = new Prng(`releases ${seed}`);
  const check = isUpgrade
    ? new ReleaseCheck([bank], prng)
    : new ReleaseCheck(RELEASES[seed % RELEASES.length]!, prng, watchFees());
  const draw = isUpgrade ? randomTransfer : ledger.randomPayment;
  const { verdict } = simulate({
    seed: BigInt(seed),
    safetyMs: SAFETY_MS,
    features: isUpgrade ? ['old-log'] : [],
    workload: {
      hasReleases: true,
      newStateMachine: check.newStateMachine,
      drawCommand: (random) => encodeData(draw(random)),
    },
  });
  const violation = verdict.kind === 'passed' ? undefined : `${verdict.name}: ${verdict.message}`;
  return { violation, ...check.counts };
}

/** Besides the ledger's own check, the fees of a later state are never lower (F17). */
function watchFees(): (state: object) => void {
  let latest = { count: 0, fees: 0 };
  return (state) => {
    ledger.checkLedger(state as ledger.Ledger);
    const { count, fees = 0 } = state as ledger.Ledger;
    if (count <= latest.count) return;
    if (fees < latest.fees) throw new Error(`the fees have fallen from ${latest.fees} to ${fees}`);
    latest = { count, fees };
  };
}
