/** Builds the error for a fault that the simulator has found in a user's machine. */

import { inspect } from 'node:util';

import { decodeData } from '../../features/machine/state/data-codec.ts';
import type { MachineFault } from '../simulator/invariants/release-check.ts';
import { SimulationError } from './simulation-error.ts';

const MAX_SHOWN_LENGTH = 400;

const HEADLINES: Readonly<Record<MachineFault['kind'], string>> = {
  unusable: 'a node cannot use its state',
  rejected: 'omnikv rejected a command',
  checkFailed: 'check failed',
};

export function errorOfFault(
  seed: number,
  fault: MachineFault,
  releaseCount: number,
): SimulationError {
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
