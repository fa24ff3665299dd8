/** Runs a user's machine in one simulated cluster, and turns what goes wrong into an error. */

import { inspect } from 'node:util';

import { encodeCommand } from '../../features/machine/embedded/calls.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { EFFECTS_LEVEL } from '../../core/store/kv/model/format-constants.ts';
import { checkMachineData } from '../../core/store/kv/operations/machine.ts';
import { decodeData } from '../../features/machine/state/data-codec.ts';
import { isThenable } from '../../features/machine/state/machine-state.ts';
import type { AnyMachine } from '../../features/machine/state/machine.ts';
import { Prng, simulate as simulateSeed, type SimulationReport } from '../simulator/index.ts';
import { ReleaseCheck, type MachineFault } from '../simulator/invariants/release-check.ts';
import { AmbientSources } from './ambient-sources.ts';
import { SimulationError } from './simulation-error.ts';

/** The user's options of `simulate` that a seed needs. */
interface SeedOptions {
  readonly command: (random: Prng) => unknown;
  readonly check?: ((state: object) => void) | undefined;
}

/** Half of the store's default. More seeds reach more kinds of faults than longer runs do. */
const SAFETY_MS = 3_000;
const MAX_SHOWN_LENGTH = 400;

const HEADLINES: Readonly<Record<MachineFault['kind'], string>> = {
  unusable: 'a node cannot use its state',
  rejected: 'omnikv rejected a command',
  checkFailed: 'check failed',
};

export function runSeed(
  releases: readonly AnyMachine[],
  options: SeedOptions,
  seed: number,
): { readonly check: ReleaseCheck; readonly report: SimulationReport } {
  const sources = new AmbientSources(new Prng(`ambient ${seed}`));
  const check = new ReleaseCheck(
    releases.map((release) => watched(release, sources)),
    new Prng(`releases ${seed}`),
    synchronous(options.check),
  );
  // The simulator would report an exception of the user's generator as a bug in a client.
  let generatorError: { readonly error: unknown } | undefined;
  const drawCommand = (prng: Prng): string => {
    try {
      const command = encodeCommand(options.command(prng), EFFECTS_LEVEL);
      const violation = checkMachineData('command', command);
      if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
      return command;
    } catch (error) {
      generatorError ??= { error };
      throw error;
    }
  };
  const workload = {
    newStateMachine: check.newStateMachine,
    hasReleases: releases.length > 1,
    drawCommand,
  };
  let report: SimulationReport | undefined;
  try {
    report = sources.during(() =>
      simulateSeed({ seed: BigInt(seed), features: [], safetyMs: SAFETY_MS, workload }),
    );
  } catch (error) {
    // A fault in the initial state is thrown before the simulator catches violations.
    if (check.fault === undefined) throw error;
  }
  if (generatorError !== undefined) throw generatorError.error;
  if (check.fault !== undefined) throw errorOfFault(seed, check.fault, releases.length);
  if (sources.firstTimer !== undefined) {
    const message = `the machine called ${sources.firstTimer}, but it must be synchronous`;
    throw new SimulationError('OMNIKV_INVALID_MACHINE', message, { seed });
  }
  const { verdict } = report!;
  if (verdict.kind === 'passed') return { check, report: report! };
  const message = `omnikv broke its guarantee "${verdict.name}": ${verdict.message}`;
  throw new SimulationError('OMNIKV_INVARIANT_VIOLATED', message, { seed });
}

function watched(machine: AnyMachine, sources: AmbientSources): AnyMachine {
  const conversions = machine.save && {
    save: (state: object) => sources.watch(() => machine.save!(state)),
    restore: (saved: unknown) => sources.watch(() => machine.restore!(saved)),
  };
  return {
    name: machine.name,
    revision: machine.revision,
    initial: () => sources.watch(() => machine.initial()),
    apply: (state, command, context) => sources.watch(() => machine.apply(state, command, context)),
    ...conversions,
  };
}

/** An async check would pass whatever it finds. */
function synchronous(
  check: ((state: object) => unknown) | undefined,
): ((state: object) => void) | undefined {
  if (check === undefined) return undefined;
  return (state) => {
    const result = check(state);
    if (result === false) throw new Error('it returned false');
    if (!isThenable(result)) return;
    result.then(undefined, () => undefined);
    throw new Error('it returned a promise, but it must be synchronous');
  };
}

/** Builds the error for a fault that the simulator has found in a user's machine. */
function errorOfFault(seed: number, fault: MachineFault, releaseCount: number): SimulationError {
  const { kind, reason, cause, state } = fault;
  const isInitial = fault.command === undefined;
  const command = isInitial ? undefined : decodeData(fault.command);
  const hasState = kind === 'checkFailed';
  const message = [
    `${HEADLINES[kind]} ${isInitial ? 'in the initial state' : `at log index ${fault.index}`}: ${reason}`,
    ...(releaseCount > 1 ? [`on a node with release ${fault.release + 1} of ${releaseCount}`] : []),
    ...(isInitial ? [] : [`command: ${show(command)}`]),
    ...(hasState ? [`state: ${show(state)}`] : []),
  ].join('\n  ');
  const code = hasState ? 'OMNIKV_INVARIANT_VIOLATED' : 'OMNIKV_INVALID_MACHINE';
  const index = isInitial ? undefined : fault.index;
  const states = hasState ? [state] : [];
  return new SimulationError(code, message, { seed, index, command, states, cause });
}

function show(value: unknown): string {
  const text = inspect(value, { depth: 6, breakLength: Infinity, compact: true });
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}...` : text;
}
