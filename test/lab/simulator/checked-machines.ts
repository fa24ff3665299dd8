/** Runs correct machines in simulated clusters, in which the checks must never raise an alarm (F10, F11). */

import { defineMachine } from '../../../src/index.ts';
import { encodeData } from '../../../src/features/machine/state/data-codec.ts';
import type { AnyMachine } from '../../../src/features/machine/state/machine.ts';
import { Prng, simulate } from '../../../src/lab/simulator/index.ts';
import { bank, forgetfulBook, randomTransfer } from '../../features/machine/state/machines.ts';
import { CommandCheck } from './command-check.ts';

const SAFETY_MS = 3_000;

interface Jobs {
  waiting: { readonly id: number; readonly at: Date }[];
  paused?: boolean;
}

/** Uses the context, deletes a field of its initial state, and has commands without a result. */
const jobs = defineMachine({
  name: 'jobs/1',
  initial: (): Jobs => ({ waiting: [], paused: false }),
  apply(state, { kind }: { readonly kind: string }, { index, wallMs }) {
    if (kind === 'pause') state.paused = true;
    else if (kind === 'resume') delete state.paused;
    else if (kind === 'add') state.waiting.push({ id: index, at: new Date(wallMs) });
    else if (state.paused === true) throw new Error('the queue is paused');
    else return state.waiting.splice(0, 3);
    return undefined;
  },
});

export const CHECKED_MACHINES: readonly {
  readonly machine: AnyMachine;
  readonly command: (random: Parameters<typeof randomTransfer>[0]) => unknown;
}[] = [
  { machine: bank, command: randomTransfer },
  { machine: forgetfulBook(false), command: (random) => ({ order: random.int(1, 9) }) },
  {
    machine: jobs,
    command: (random) => ({ kind: random.pick(['pause', 'resume', 'add', 'take']) }),
  },
];

/**
 * The cluster starts from an old log, and its upgrade is finished under the faults. Its first processes
 * neither record nor compare checksums, like those of 0.10.0. Returns the violation, if there is one.
 */
export function runRollingUpgrade(seed: number): string | undefined {
  const { machine, command } = CHECKED_MACHINES[seed % CHECKED_MACHINES.length]!;
  const prng = new Prng(`upgrade ${seed}`);
  const started = new Set<string>();
  const code = { ...machine, isChecked: true };
  const check = new CommandCheck(code);
  const { verdict } = simulate({
    seed: BigInt(seed),
    safetyMs: SAFETY_MS,
    features: ['old-log'],
    workload: {
      newStateMachine(replica) {
        code.isChecked = started.has(replica) || prng.chance(0.4);
        started.add(replica);
        return check.newStateMachine(replica);
      },
      drawCommand: (random) => encodeData(command(random)),
    },
  });
  return verdict.kind === 'passed' ? undefined : `${verdict.name}: ${verdict.message}`;
}
