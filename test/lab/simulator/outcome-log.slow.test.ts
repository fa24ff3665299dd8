/** Invariant 50 fails for each way in which nodes could disagree on a command's failure. */

import { expect, it } from 'vitest';

import { KvStateMachine } from '../../../src/core/store/kv/kv-state-machine.ts';
import { encodeCommand } from '../../../src/core/store/kv/operations/command-codec.ts';
import type { Command, CommandReply } from '../../../src/core/store/kv/operations/command.ts';
import { MachineApplication } from '../../../src/features/machine/state/application/machine-application.ts';
import { checkFailure, OutcomeLog } from '../../../src/lab/simulator/invariants/outcome-log.ts';

const MACHINE = { name: 'one/1', initial: () => ({}), apply: () => 1 };
const operation = { kind: 'apply', command: '0' } as const;
const START: readonly Command[] = [
  { kind: 'configure', sessionLimit: 1, oneShotLimit: 1, machineName: MACHINE.name },
  { kind: 'level', level: 7 },
  { kind: 'oneShot', nonce: new Uint8Array(16), floorIdx: 0, operation },
];
const SUCCESS: Command = { kind: 'outcomes', untilIdx: 3, failures: [] };
const FAILURE: Command = { ...SUCCESS, failures: [{ index: 2, message: 'no' }] };
const VIOLATION = expect.objectContaining({ invariant: 50 });

/** The reply to the command, in a log that has these records after it. */
function replyWith(...records: Command[]): CommandReply {
  const log = new OutcomeLog([...START, ...records].map(encodeCommand));
  const machine = new KvStateMachine(undefined, new MachineApplication(MACHINE));
  return START.map((command) => log.apply(machine, command)).at(-1)!;
}

it('a command needs exactly one decided record', () => {
  expect(() => replyWith()).toThrow(VIOLATION);
  expect(() => replyWith(SUCCESS, FAILURE)).toThrow(VIOLATION);
});

it('a node must give the outcome of the record', () => {
  const [success, failure] = [replyWith(SUCCESS), replyWith(FAILURE)];
  expect(() => checkFailure(1, 2, failure, failure)).not.toThrow();
  expect(() => checkFailure(1, 2, success, failure)).toThrow(VIOLATION);
  expect(() => checkFailure(1, 2, failure, success)).toThrow(VIOLATION);
});
