/** Builds the error for a fault that the simulator has found in a user's machine. */

import { inspect, isDeepStrictEqual } from 'node:util';

import { reasonOf } from '../../base/errors.js';
import { decodeData } from '../../logic/machine/data-codec.js';
import type { MachineFault, Observation } from '../../tools/simulator/invariants/machine-check.js';
import { SimulationError } from './simulation-error.js';

const MAX_SHOWN_LENGTH = 400;

/** `ambientUse` names a clock or another global source that the machine has used. */
export function errorOfFault(
  seed: number,
  fault: MachineFault,
  ambientUse: string | undefined,
): SimulationError {
  const isInitial = fault.command === undefined;
  const command = isInitial ? undefined : decodeData(fault.command);
  const finding = { seed, index: isInitial ? undefined : fault.index, command };
  const where = isInitial ? 'in the initial state' : `at log index ${fault.index}`;
  const lines = [
    ...(isInitial ? [] : [`command: ${show(command)}`]),
    ...(ambientUse === undefined ? [] : [`the machine called ${ambientUse}`]),
  ];
  if (fault.kind === 'diverged') {
    const [a, b] = fault.seen;
    const states = [decodeData(a.state), decodeData(b.state)];
    const message = [
      `replicas diverge ${where}`,
      ...lines,
      ...describe(a),
      ...describe(b),
      ...hintsOn(a.state, b.state),
    ];
    return new SimulationError('OMNIKV_STATES_DIFFER', message.join('\n  '), {
      ...finding,
      states,
    });
  }
  const { error: cause, state } = fault;
  if (state === undefined) {
    const message = [`a node would stop ${where}: ${reasonOf(cause)}`, ...lines].join('\n  ');
    return new SimulationError('OMNIKV_INVALID_MACHINE', message, { ...finding, cause });
  }
  const states = [decodeData(state)];
  const message = [
    `check failed ${where}: ${reasonOf(cause)}`,
    ...lines,
    `state: ${show(states[0])}`,
  ].join('\n  ');
  return new SimulationError('OMNIKV_INVARIANT_VIOLATED', message, { ...finding, states, cause });
}

function describe({ replica, state, outcome }: Observation): readonly string[] {
  const lines = [`${replica}:`, `  state: ${show(decodeData(state))}`];
  if (outcome?.kind === 'applied') lines.push(`  result: ${show(decodeData(outcome.result))}`);
  if (outcome?.kind === 'threw') lines.push(`  threw: ${show(outcome.message)}`);
  return lines;
}

/** Points at a difference that the printed states would not show. */
function hintsOn(a: string, b: string): readonly string[] {
  if (a === b) return [];
  if (isDeepStrictEqual(decodeData(a), decodeData(b))) {
    return [
      'the states differ only in the order of keys, or in which objects are shared: copy a constant before you store it',
    ];
  }
  if (a.length <= MAX_SHOWN_LENGTH) return [];
  let at = 0;
  while (a[at] === b[at]) at += 1;
  const near = (text: string): string => show(text.slice(Math.max(0, at - 60), at + 40));
  return [`the encoded states first differ in ${near(a)} and ${near(b)}`];
}

function show(value: unknown): string {
  const text = inspect(value, { depth: 6, breakLength: Infinity, compact: true });
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}...` : text;
}
