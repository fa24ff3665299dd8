/**
 * The operations in the log of a user's state machine, which has none of the store's. Commands and
 * results are text that only the machine interprets.
 */

import { bytesUpTo, list, optional, pid, record, text, uint } from '../../../base/codec/fields.ts';
import { MAX_VALUE_BYTES } from '../../../base/limits.ts';
import { utf8ByteLength } from '../../../base/text.ts';
import { NETWORK_LEVEL } from '../model/format-constants.ts';
import { refuse, type Violation } from '../model/validate.ts';
import type { Declaration } from '../model/declaration.ts';
import type { OperationReply } from './replies.ts';

export interface Apply {
  readonly kind: 'apply';
  readonly command: string;
}

/** Records the id and the address of a node that is about to join. */
export interface Enroll {
  readonly kind: 'enroll';
  readonly pid: number;
  /** The random id of the node's data directory. */
  readonly dirId: string;
  readonly address: string;
}

/**
 * The leader's record of which commands have failed. It covers the entries below `untilIdx` that no
 * earlier record covers, and each command among them that it does not list has succeeded (F6).
 */
export interface OutcomeRecord {
  readonly untilIdx: number;
  readonly failures: readonly RecordedFailure[];
  /** Absent below feature level 9, if the leader's checks are off, or if no command has succeeded. */
  readonly checks?: RecordedChecks | undefined;
  /** From feature level 10 on. A record counts from the entry that has the last piece of its effects. */
  readonly effects?: EffectsPiece | undefined;
}

/** A range of the encoded effects of one record. A piece at offset 0 discards all earlier ones. */
export interface EffectsPiece {
  readonly offset: number;
  readonly totalBytes: number;
  readonly bytes: Uint8Array;
}

export type MachineReply = Extract<OperationReply, { kind: 'applied' | 'threw' | 'threwValue' }>;

/** What the entry at `index` has done. The patch of the entry of level 10 is the whole state. */
export interface RecordedEffect {
  readonly index: number;
  readonly reply: MachineReply;
  /** Empty if the state stays as it is. */
  readonly patch: string;
  /** The last later command whose changes the patch may hold too. It is derived from the record, and not stored. */
  lastIdx?: number;
}

/** What the leader's dry run has computed, for all nodes and later replays to compare (F11). */
export interface RecordedChecks {
  /** Identifies the code of the leader's machine. */
  readonly revision: number;
  readonly fromIdx: number;
  /** The checksum of the result of each entry from `fromIdx` on, or 0 if the entry has none. */
  readonly results: readonly number[];
  readonly state: RecordedState | undefined;
}

/** The checksum of the state after the command at `index`. Only states of one origin are compared. */
export interface RecordedState {
  readonly index: number;
  readonly origin: number;
  readonly checksum: number;
}

export interface RecordedSuccess {
  readonly revision: number;
  readonly result: number;
  readonly state: RecordedState | undefined;
}

export interface RecordedFailure {
  readonly index: number;
  readonly message: string;
}

/** What the log says about one command. */
export type RecordedOutcome = 'succeeded' | RecordedSuccess | RecordedFailure | RecordedEffect;

export function isEffect(recorded: RecordedOutcome | undefined): recorded is RecordedEffect {
  return typeof recorded === 'object' && 'patch' in recorded;
}

/**
 * The recorded message of a command that the leader has shed (F9). The text is part of the format:
 * nodes recognise it, and those of 0.6.0 pass it on as if `apply` had thrown it.
 */
export const SHED_MESSAGE =
  'the leader is overloaded with commands that throw and must be undone, and rejected this one because it would probably throw too; it had no effect';

/** With this many of the longest messages, a record is still smaller than the largest command. */
export const MAX_RECORDED_FAILURES = 256;
export const MAX_RECORDED_RESULTS = 4_096;
/** The message of a command that threw is cut to this many UTF-16 code units. */
export const MAX_MACHINE_MESSAGE_LENGTH = 1_024;
const MAX_NAME_BYTES = 128;
const MAX_ENROLL_TEXT_BYTES = 512;

export const machineNameField = text(MAX_NAME_BYTES, 'machine name');
export const machineDataField = text(MAX_VALUE_BYTES, 'machine data');
export const machineMessageField = text(3 * MAX_MACHINE_MESSAGE_LENGTH, 'message');

export const recordedChecksField = record<RecordedChecks>({
  revision: uint,
  fromIdx: uint,
  results: list(uint, MAX_RECORDED_RESULTS),
  state: optional(record<RecordedState>({ index: uint, origin: uint, checksum: uint })),
});

export const MAX_EFFECTS_PIECE_BYTES = 256 * 1_024;

export const effectsPieceField = record<EffectsPiece>({
  offset: uint,
  totalBytes: uint,
  bytes: bytesUpTo(MAX_EFFECTS_PIECE_BYTES, 'effects'),
});

export const outcomeRecordField = record<Omit<OutcomeRecord, 'checks' | 'effects'>>({
  untilIdx: uint,
  failures: list(record({ index: uint, message: machineMessageField }), MAX_RECORDED_FAILURES),
});

export function isMachineName(name: string): boolean {
  return name.length <= MAX_NAME_BYTES && /^[!-~]+$/.test(name);
}

export function isMachineOperation(operation: {
  readonly kind: string;
}): operation is Apply | Enroll {
  return operation.kind === 'apply' || operation.kind === 'enroll';
}

/** Checks the size of an encoded command or result. */
export function checkMachineData(what: 'command' | 'result', data: string): Violation | undefined {
  // A UTF-16 code unit takes at most three bytes, so most strings need not be measured.
  if (3 * data.length <= MAX_VALUE_BYTES) return undefined;
  if (data.length <= MAX_VALUE_BYTES && utf8ByteLength(data) <= MAX_VALUE_BYTES) return undefined;
  const message = `the encoded ${what} has more than ${MAX_VALUE_BYTES} bytes`;
  return { code: 'OMNIKV_VALUE_TOO_LARGE', message };
}

export const apply: Declaration<Apply> = {
  encodings: [
    {
      code: 50,
      level: NETWORK_LEVEL,
      write: (writer, { command }) => {
        refuse(checkMachineData('command', command));
        machineDataField.write(writer, command);
      },
      read: (reader) => ({ kind: 'apply', command: machineDataField.read(reader) }),
    },
  ],
  role: 'admin',
  keysOf: () => [],
  check: ({ command }) => checkMachineData('command', command),
  mayGrow: () => true,
  ttlCount: () => 0,
};

const enrollFields = record<Omit<Enroll, 'kind'>>({
  pid,
  dirId: text(MAX_ENROLL_TEXT_BYTES, 'directory id'),
  address: text(MAX_ENROLL_TEXT_BYTES, 'address'),
});

export const enroll: Declaration<Enroll> = {
  encodings: [
    {
      code: 51,
      level: NETWORK_LEVEL,
      write: (writer, operation) => {
        refuse(checkEnroll(operation));
        enrollFields.write(writer, operation);
      },
      read: (reader) => ({ kind: 'enroll', ...enrollFields.read(reader) }),
    },
  ],
  role: 'admin',
  keysOf: () => [],
  check: checkEnroll,
  // A nearly full disk must not prevent its own replacement.
  mayGrow: () => false,
  ttlCount: () => 0,
};

function checkEnroll({ dirId, address }: Enroll): Violation | undefined {
  const sizes = [dirId, address].map(utf8ByteLength);
  if (sizes.every((size) => size >= 0 && size <= MAX_ENROLL_TEXT_BYTES)) return undefined;
  const message = `an address is valid Unicode of at most ${MAX_ENROLL_TEXT_BYTES} bytes`;
  return { code: 'OMNIKV_USAGE', message };
}
