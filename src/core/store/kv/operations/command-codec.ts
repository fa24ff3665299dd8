/**
 * The encoding of commands, which are the entries of the log. command.ts explains their fields. A
 * `oneShot` is a request with an idempotency key (its nonce) instead of a session.
 *
 * Each command is one byte for its kind and then its fields, shown here with `|` between them:
 *
 *     command:   1 configure  | session limit | oneShot limit
 *                2 register   | nonce (16 bytes)
 *                3 request    | session id | sequence | operation
 *                4 oneShot    | nonce (16 bytes) | floor index | operation
 *                5 clock      | log time | Unix time
 *                6 level      | feature level
 *                7 stopSign   | configuration that ends | the next one
 *                8 effects    | its own index | session id | sequence | effects | results
 *                9 part       | its own index | bound on all parts | offset | bytes
 *               10 effects    | its own index | session id | sequence | size of its parts | results
 *               11 stamp      | Unix time
 *               20 configure  | session limit | oneShot limit | name of a user's machine
 *               21 outcomes   | index that it reaches | count | for each failure: index | message
 *
 * Each operation's file defines its bytes. The encoding is canonical: equal commands have equal
 * bytes, and no other bytes decode to them. Limits are checked in both directions, so no node
 * applies a command that another could not have encoded (R5). Kind numbers are stored on disk, so
 * they are never reused (D4).
 */

import { assert } from '../../../base/assert.ts';
import { notKnown } from '../../../base/codec/decode-failure.ts';
import type { Command, EffectsCommand, PartCommand } from './command.ts';
import { NONCE_BYTES } from '../model/nonce.ts';
import { readOperation, writeOperation } from './index.ts';
import {
  effectsPieceField,
  machineNameField,
  outcomeRecordField,
  recordedChecksField,
} from './machine.ts';
import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import type { Configuration } from '../../../base/membership.ts';
import type { Decoded } from '../../../base/codec/decoded.ts';
import { decodeAll } from '../../../base/codec/decoded.ts';
import { pid, record, uint, type Field } from '../../../base/codec/fields.ts';
import type { StopSigns } from '../../../log/omnipaxos/model/stop-sign.ts';
import {
  EFFECTS_LEVEL,
  MAX_REDIS_ENTRY_BYTES,
  MAX_REDIS_PARTS_BYTES,
} from '../model/format-constants.ts';

const COMMAND_KIND = {
  configure: 1,
  register: 2,
  request: 3,
  oneShot: 4,
  clock: 5,
  level: 6,
  stopSign: 7,
  effects: 8,
  part: 9,
  stamp: 11,
  outcomes: 21,
} as const satisfies Record<Command['kind'], number>;

const COMMIT_PARTS = 10;
const CONFIGURE_MACHINE = 20;
/** From feature level 9 on, a record of outcomes can have checksums. */
const CHECKED_OUTCOMES = 22;
/** From feature level 10 on, it has a piece of the effects instead. */
const EFFECT_OUTCOMES = 23;

export const members: Field<readonly number[]> = {
  write: (writer, pids) => {
    writer.uint(pids.length);
    for (const each of pids) writer.uint(each);
  },
  read: (reader) => {
    const count = reader.uintUpTo(reader.remainingBytes, 'member count');
    return Array.from({ length: count }, () => pid.read(reader));
  },
};

export const configuration = record<Configuration>({
  configurationId: uint,
  members,
  readQuorumSize: uint,
  writeQuorumSize: uint,
  sinceIdx: uint,
  lastPid: pid,
});

const SCRATCH_BYTES = 64 * 1_024;

/** A shared buffer for small commands. This is safe, as encoding is synchronous and not nested. */
const scratch = new Uint8Array(SCRATCH_BYTES);

/** Throws an `OmnikvError` if the operation is invalid or exceeds a limit (R5). */
export function encodeCommand(command: Command): Uint8Array {
  const writer = new ByteWriter(scratch);
  writeCommand(writer, command);
  // The log retains the result. V8 allocates up to 64 bytes cheaply on its own heap.
  return writer.finishApartFrom(scratch);
}

/**
 * Decodes a log entry. Binary values are views of `bytes`; the store copies those that it keeps.
 */
export function decodeCommand(bytes: Uint8Array): Decoded<Command> {
  return decodeAll(bytes, readCommand, 'views');
}

/**
 * Recognises stop signs. This runs for every entry, so it checks the first byte before decoding. A
 * damaged stop sign is ignored here, and stops the node when it is applied (D4).
 */
export const commandStopSigns: StopSigns<Uint8Array> = {
  of: (entry) => {
    if (entry[0] !== COMMAND_KIND.stopSign) return undefined;
    const decoded = decodeCommand(entry);
    return decoded.ok && decoded.value.kind === 'stopSign' ? decoded.value : undefined;
  },
  entryOf: ({ ends, next }) => encodeCommand({ kind: 'stopSign', ends, next }),
};

export function isClockEntry(entry: Uint8Array): boolean {
  return entry[0] === COMMAND_KIND.clock;
}

/** The leader's Unix time in a stamp or a clock entry, or 0 for any other entry. */
export function wallTimeOf(entry: Uint8Array): number {
  if (entry[0] !== COMMAND_KIND.stamp && !isClockEntry(entry)) return 0;
  const decoded = decodeCommand(entry);
  return decoded.ok && 'wallMs' in decoded.value ? decoded.value.wallMs : 0;
}

export function isPartEntry(entry: Uint8Array): boolean {
  return entry[0] === COMMAND_KIND.part;
}

export function isEffectsEntry(entry: Uint8Array): boolean {
  return entry[0] === COMMAND_KIND.effects || entry[0] === COMMIT_PARTS;
}

/** Whether the entry holds a client's operation. */
export function isOperationEntry(entry: Uint8Array): boolean {
  return entry[0] === COMMAND_KIND.request || entry[0] === COMMAND_KIND.oneShot;
}

export function isLevelEntry(entry: Uint8Array): boolean {
  return entry[0] === COMMAND_KIND.level;
}

export function isOutcomesEntry(entry: Uint8Array): boolean {
  return (
    entry[0] === COMMAND_KIND.outcomes ||
    entry[0] === CHECKED_OUTCOMES ||
    entry[0] === EFFECT_OUTCOMES
  );
}

function codeOf(command: Command): number {
  if (command.kind === 'request') return COMMAND_KIND.request;
  if (command.kind === 'configure' && command.machineName !== undefined) return CONFIGURE_MACHINE;
  if (command.kind === 'effects' && command.partBytes !== undefined) return COMMIT_PARTS;
  if (command.kind === 'outcomes' && command.checks !== undefined) return CHECKED_OUTCOMES;
  if (command.kind === 'outcomes' && command.effects !== undefined) return EFFECT_OUTCOMES;
  return COMMAND_KIND[command.kind];
}

export function writeCommand(writer: ByteWriter, command: Command): void {
  writer.u8(codeOf(command));
  switch (command.kind) {
    case 'configure':
      writer.uint(command.sessionLimit);
      writer.uint(command.oneShotLimit);
      if (command.machineName !== undefined) machineNameField.write(writer, command.machineName);
      return;
    case 'stopSign':
      writer.uint(command.ends);
      configuration.write(writer, command.next);
      return;
    case 'clock':
      writer.uint(command.logMs);
      writer.uint(command.wallMs);
      return;
    case 'stamp':
      writer.uint(command.wallMs);
      return;
    case 'level':
      writer.uint(command.level);
      return;
    case 'effects':
      writer.uint(command.index);
      writer.uint(command.sessionId);
      writer.uint(command.sequence);
      if (command.partBytes === undefined) writer.bytes(command.effects);
      else writer.uint(command.partBytes);
      writer.bytes(command.results);
      return;
    case 'part':
      writer.uint(command.index);
      writer.uint(command.maxTotalBytes);
      writer.uint(command.offset);
      writer.bytes(command.bytes);
      return;
    case 'outcomes':
      if (command.effects !== undefined) {
        writer.uint(command.untilIdx);
        effectsPieceField.write(writer, command.effects);
        return;
      }
      outcomeRecordField.write(writer, command);
      if (command.checks !== undefined) recordedChecksField.write(writer, command.checks);
      return;
    case 'register':
      writeNonce(writer, command.nonce);
      return;
    case 'request':
      writer.uint(command.sessionId);
      writer.uint(command.sequence);
      writeOperation(writer, command.operation);
      return;
    case 'oneShot':
      writeNonce(writer, command.nonce);
      writer.uint(command.floorIdx);
      writeOperation(writer, command.operation);
      return;
  }
}

export function readCommand(reader: ByteReader): Command {
  const kind = reader.u8();
  switch (kind) {
    case COMMAND_KIND.configure:
      return { kind: 'configure', sessionLimit: reader.uint(), oneShotLimit: reader.uint() };
    case CONFIGURE_MACHINE:
      return {
        kind: 'configure',
        sessionLimit: reader.uint(),
        oneShotLimit: reader.uint(),
        machineName: machineNameField.read(reader),
      };
    case COMMAND_KIND.stopSign:
      return { kind: 'stopSign', ends: reader.uint(), next: configuration.read(reader) };
    case COMMAND_KIND.clock:
      return { kind: 'clock', logMs: reader.uint(), wallMs: reader.uint() };
    case COMMAND_KIND.stamp:
      return { kind: 'stamp', wallMs: reader.uint() };
    case COMMAND_KIND.level:
      // A node stops at a level that it does not know, instead of diverging after it (O4).
      return { kind: 'level', level: reader.uintUpTo(EFFECTS_LEVEL, 'feature level') };
    case COMMAND_KIND.effects:
      return readEffectsCommand(reader);
    case COMMAND_KIND.part:
      return readPart(reader);
    case COMMIT_PARTS:
      return readCommit(reader);
    case COMMAND_KIND.outcomes:
      return { kind: 'outcomes', ...outcomeRecordField.read(reader) };
    case CHECKED_OUTCOMES: {
      const outcomes = outcomeRecordField.read(reader);
      return { kind: 'outcomes', ...outcomes, checks: recordedChecksField.read(reader) };
    }
    case EFFECT_OUTCOMES: {
      const untilIdx = reader.uint();
      return { kind: 'outcomes', untilIdx, failures: [], effects: effectsPieceField.read(reader) };
    }
    case COMMAND_KIND.register:
      return { kind: 'register', nonce: reader.fixedBytes(NONCE_BYTES) };
    case COMMAND_KIND.request:
      return {
        kind: 'request',
        sessionId: reader.uint(),
        sequence: reader.uint(),
        operation: readOperation(reader),
      };
    case COMMAND_KIND.oneShot:
      return {
        kind: 'oneShot',
        nonce: reader.fixedBytes(NONCE_BYTES),
        floorIdx: reader.uint(),
        operation: readOperation(reader),
      };
    default:
      throw notKnown(`command kind ${kind}`);
  }
}

function readEffectsCommand(reader: ByteReader): EffectsCommand {
  return {
    kind: 'effects',
    index: reader.uint(),
    sessionId: reader.uint(),
    sequence: reader.uint(),
    effects: reader.bytes(MAX_REDIS_ENTRY_BYTES, 'effects'),
    results: reader.bytes(MAX_REDIS_ENTRY_BYTES, 'results'),
  };
}

function readPart(reader: ByteReader): PartCommand {
  return {
    kind: 'part',
    index: reader.uint(),
    maxTotalBytes: reader.uintUpTo(MAX_REDIS_PARTS_BYTES, 'size of all parts'),
    offset: reader.uint(),
    bytes: reader.bytes(MAX_REDIS_ENTRY_BYTES, 'part'),
  };
}

function readCommit(reader: ByteReader): EffectsCommand {
  return {
    kind: 'effects',
    index: reader.uint(),
    sessionId: reader.uint(),
    sequence: reader.uint(),
    effects: new Uint8Array(0),
    partBytes: reader.uint(),
    results: reader.bytes(MAX_REDIS_ENTRY_BYTES, 'results'),
  };
}

function writeNonce(writer: ByteWriter, nonce: Uint8Array): void {
  assert(nonce.length === NONCE_BYTES, `a nonce of ${nonce.length} bytes, ${NONCE_BYTES} expected`);
  writer.fixedBytes(nonce);
}
