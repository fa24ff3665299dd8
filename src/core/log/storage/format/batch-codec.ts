/**
 * Encodes and decodes the bodies of State records (the protocol state without the entries) and of
 * Batch records (a list of operations).
 *
 * One batch is one record, which makes it atomic (D12). A checksum proves only that the bytes are
 * undamaged, so the decoders validate them too. They distinguish a malformed body from one that a
 * newer version may have written (D4).
 */

import type { Configuration } from '../../../base/membership.ts';
import type { Ballot } from '../../omnipaxos/model/ballot.ts';
import type { StorageOperation, StoredState } from '../../omnipaxos/model/storage-port.ts';
import { MAX_PID } from '../../../base/limits.ts';
import { readU32, readU64, writeU32, writeU64 } from './little-endian.ts';
import { RECORD_HEADER_BYTES, type RecordDraft } from './record.ts';
import type { StateOperation } from './stored-state.ts';

/** An append of encoded entries. The caller owns the bytes, which are copied once, on flush. */
export interface EncodedAppend {
  readonly kind: 'appendOnPrefix';
  readonly fromIdx: number;
  readonly encoded: readonly Uint8Array[];
}
type SmallOperation = Exclude<StorageOperation<never>, { kind: 'appendOnPrefix' }>;
export type EncodedOperation = EncodedAppend | SmallOperation;

/** A decoded operation. `entriesOffset` is relative to the start of the record. */
export type StoredOperation =
  | SmallOperation
  | (Extract<StateOperation, { kind: 'appendOnPrefix' }> & { readonly entriesOffset: number });

const KIND = {
  appendOnPrefix: 1,
  setPromise: 2,
  setAcceptedRound: 3,
  setDecidedRound: 4,
  setDecidedIdx: 5,
  setSnapshot: 6,
  setConfiguration: 7,
} as const;

const BALLOT_BYTES = 32;
const COUNT_BYTES = 4;
const KIND_BYTES = 4;
const APPEND_BYTES = KIND_BYTES + 12;
/** The size of the length prefix of each entry. */
export const ENTRY_PREFIX_BYTES = 4;
const SNAPSHOT_BYTES = 16;
const STATE_BYTES = 3 * BALLOT_BYTES + 3 * 8 + 8;
/** The size of the `snapshotIdx` field, which begins the optional part of a State body. */
const STATE_SNAPSHOT_BYTES = 8;

/*
 * Encoding of a ballot. Each field is its byte offset, name and type, and `|` separates fields:
 *
 * 0 configurationId u64 | 8 n u64 | 16 priority u64 | 24 pid u32 | 28 zero u32
 */
function writeBallot(bytes: Uint8Array, offset: number, ballot: Ballot): void {
  writeU64(bytes, offset, ballot.configurationId);
  writeU64(bytes, offset + 8, ballot.n);
  writeU64(bytes, offset + 16, ballot.priority);
  writeU32(bytes, offset + 24, ballot.pid);
}

function readBallot(bytes: Uint8Array, offset: number): Ballot | undefined {
  const ballot = {
    configurationId: readU64(bytes, offset),
    n: readU64(bytes, offset + 8),
    priority: readU64(bytes, offset + 16),
    pid: readU32(bytes, offset + 24),
  };
  const isValid =
    Object.values(ballot).every(Number.isSafeInteger) && readU32(bytes, offset + 28) === 0;
  return isValid ? ballot : undefined;
}

function isBallotWritable({ configurationId, n, priority, pid }: Ballot): boolean {
  const isUint = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
  return isUint(configurationId) && isUint(n) && isUint(priority) && isUint(pid) && pid <= MAX_PID;
}

/** Whether the operation's numbers fit their fields on disk. Nothing is ever truncated (R5). */
export function isOperationWritable(operation: SmallOperation): boolean {
  switch (operation.kind) {
    case 'setDecidedIdx':
      return Number.isSafeInteger(operation.idx);
    case 'setSnapshot':
      return Number.isSafeInteger(operation.snapshotIdx) && operation.compactedIdx >= 0;
    case 'setConfiguration':
      return Number.isSafeInteger(operation.configuration.sinceIdx);
    default:
      return isBallotWritable(operation.ballot);
  }
}

function operationBytes(operation: EncodedOperation): number {
  switch (operation.kind) {
    case 'appendOnPrefix': {
      let bytes = APPEND_BYTES + operation.encoded.length * ENTRY_PREFIX_BYTES;
      for (const entry of operation.encoded) bytes += entry.length;
      return bytes;
    }
    case 'setDecidedIdx':
      return KIND_BYTES + 8;
    case 'setSnapshot':
      return KIND_BYTES + SNAPSHOT_BYTES;
    case 'setConfiguration':
      return KIND_BYTES + configurationBytes(operation.configuration);
    default:
      return KIND_BYTES + BALLOT_BYTES;
  }
}

/*
 * Encoding of a Batch body, in order, with `|` between fields:
 *
 * body:      operationCount u32 | the operations
 * operation: kind u8 | 3 zero bytes | the fields of that kind, which are one of:
 *   appendOnPrefix:   count u32 | fromIdx u64 | count × (length u32 | bytes)
 *   setPromise, setAcceptedRound, setDecidedRound: a ballot of 32 bytes
 *   setDecidedIdx:    idx u64
 *   setSnapshot:      snapshotIdx u64 | compactedIdx u64
 *   setConfiguration: see `MEMBERS_OFFSET`
 */
export function batchBodyBytes(operations: readonly EncodedOperation[]): number {
  return operations.reduce((bytes, operation) => bytes + operationBytes(operation), COUNT_BYTES);
}

/**
 * Writes the body into zeroed `bytes`. Calls `appended` with the offset of each append's entries.
 */
export function writeBatchBody(
  bytes: Uint8Array,
  offset: number,
  operations: readonly EncodedOperation[],
  appended: (entriesOffset: number) => void,
): void {
  writeU32(bytes, offset, operations.length);
  let at = offset + COUNT_BYTES;
  for (const operation of operations) {
    bytes[at] = KIND[operation.kind];
    at += KIND_BYTES;
    if (operation.kind === 'appendOnPrefix') {
      writeU32(bytes, at, operation.encoded.length);
      writeU64(bytes, at + 4, operation.fromIdx);
      at += APPEND_BYTES - KIND_BYTES;
      appended(at);
      for (const entry of operation.encoded) {
        writeU32(bytes, at, entry.length);
        bytes.set(entry, at + ENTRY_PREFIX_BYTES);
        at += ENTRY_PREFIX_BYTES + entry.length;
      }
    } else if (operation.kind === 'setDecidedIdx') {
      writeU64(bytes, at, operation.idx);
      at += 8;
    } else if (operation.kind === 'setSnapshot') {
      writeU64(bytes, at, operation.snapshotIdx);
      writeU64(bytes, at + 8, operation.compactedIdx);
      at += SNAPSHOT_BYTES;
    } else if (operation.kind === 'setConfiguration') {
      writeConfiguration(bytes, at, operation.configuration);
      at += configurationBytes(operation.configuration);
    } else {
      writeBallot(bytes, at, operation.ballot);
      at += BALLOT_BYTES;
    }
  }
}

export interface BodyFailure {
  readonly kind: 'unsupported' | 'malformed';
  readonly what: string;
}

const MALFORMED: BodyFailure = { kind: 'malformed', what: 'the body does not parse' };

/** Decodes the Batch record at `recordOffset`. The caller has verified its checksums. */
export function readBatchBody(
  bytes: Uint8Array,
  recordOffset: number,
  sizeBytes: number,
): readonly StoredOperation[] | BodyFailure {
  const end = recordOffset + sizeBytes;
  let at = recordOffset + RECORD_HEADER_BYTES;
  if (at + COUNT_BYTES > end) return MALFORMED;
  const operationCount = readU32(bytes, at);
  at += COUNT_BYTES;
  const operations: StoredOperation[] = [];
  while (at < end) {
    const next = readOperation(bytes, at, { recordOffset, end });
    if ('what' in next) return next;
    operations.push(next.operation);
    at = next.end;
  }
  return operations.length === operationCount && at === end ? operations : MALFORMED;
}

type ReadOperation = { readonly operation: StoredOperation; readonly end: number } | BodyFailure;

interface RecordBounds {
  readonly recordOffset: number;
  readonly end: number;
}

function readOperation(bytes: Uint8Array, at: number, bounds: RecordBounds): ReadOperation {
  const { end } = bounds;
  if (at + KIND_BYTES + 8 > end) return MALFORMED;
  const kind = bytes[at]!;
  const flags = bytes[at + 1]! | bytes[at + 2]! | bytes[at + 3]!;
  const from = at + KIND_BYTES;
  if (flags !== 0) return { kind: 'unsupported', what: `operation ${kind} with flags` };
  switch (kind) {
    case KIND.appendOnPrefix:
      return readAppend(bytes, from, bounds);
    case KIND.setPromise:
      return readBallotOperation('setPromise', bytes, from, end);
    case KIND.setAcceptedRound:
      return readBallotOperation('setAcceptedRound', bytes, from, end);
    case KIND.setDecidedRound:
      return readBallotOperation('setDecidedRound', bytes, from, end);
    case KIND.setDecidedIdx: {
      const idx = readU64(bytes, from);
      if (!Number.isSafeInteger(idx)) return MALFORMED;
      return { operation: { kind: 'setDecidedIdx', idx }, end: from + 8 };
    }
    case KIND.setSnapshot: {
      if (from + SNAPSHOT_BYTES > end) return MALFORMED;
      const snapshotIdx = readU64(bytes, from);
      const compactedIdx = readU64(bytes, from + 8);
      if (!Number.isSafeInteger(snapshotIdx) || compactedIdx > snapshotIdx) return MALFORMED;
      const operation = { kind: 'setSnapshot', snapshotIdx, compactedIdx } as const;
      return { operation, end: from + SNAPSHOT_BYTES };
    }
    case KIND.setConfiguration: {
      const configuration = readConfiguration(bytes, from, end);
      if (configuration === undefined) return MALFORMED;
      const operation = { kind: 'setConfiguration', configuration } as const;
      return { operation, end: from + configurationBytes(configuration) };
    }
    default:
      return { kind: 'unsupported', what: `operation ${kind} is not known to this version` };
  }
}

function readBallotOperation(
  kind: 'setPromise' | 'setAcceptedRound' | 'setDecidedRound',
  bytes: Uint8Array,
  from: number,
  end: number,
): ReadOperation {
  const ballot = from + BALLOT_BYTES <= end ? readBallot(bytes, from) : undefined;
  if (ballot === undefined) return MALFORMED;
  return { operation: { kind, ballot }, end: from + BALLOT_BYTES };
}

function readAppend(
  bytes: Uint8Array,
  from: number,
  { recordOffset, end }: RecordBounds,
): ReadOperation {
  if (from + 12 > end) return MALFORMED;
  const entryCount = readU32(bytes, from);
  const fromIdx = readU64(bytes, from + 4);
  if (!Number.isSafeInteger(fromIdx + entryCount)) return MALFORMED;
  let at = from + 12;
  for (let i = 0; i < entryCount; i++) {
    if (at + ENTRY_PREFIX_BYTES > end) return MALFORMED;
    at += ENTRY_PREFIX_BYTES + readU32(bytes, at);
  }
  if (at > end) return MALFORMED;
  const entriesOffset = from + 12 - recordOffset;
  return { operation: { kind: 'appendOnPrefix', fromIdx, entryCount, entriesOffset }, end: at };
}

/** Skips `count` entries, and returns the offset of the next one. */
export function skipEntries(bytes: Uint8Array, offset: number, count: number): number {
  let at = offset;
  for (let i = 0; i < count; i++) at += ENTRY_PREFIX_BYTES + readU32(bytes, at);
  return at;
}

/** The size in bytes of the encoded entry at `offset`. */
export function entrySize(bytes: Uint8Array, offset: number): number {
  return readU32(bytes, offset);
}

/** A view of the encoded entry at `offset`. */
export function entryAt(bytes: Uint8Array, offset: number, buffer = bytes.buffer): Uint8Array {
  const from = bytes.byteOffset + offset + ENTRY_PREFIX_BYTES;
  // The constructor takes half as long as `subarray`.
  return new Uint8Array(buffer, from, readU32(bytes, offset));
}

/*
 * Encoding of a State body, whose part from offset 128 on is optional. Each field is its byte
 * offset, its name and its type or size in bytes, and `|` separates fields:
 *
 *   0 promise 32 | 32 acceptedRound 32 | 64 decidedRound 32 | 96 decidedIdx u64
 * 104 acceptedIdx u64 | 112 compactedIdx u64 | 120 size of the optional part u64 (0 if absent)
 * 128 snapshotIdx u64 | 136 the configuration, if there is one
 */
export function stateDraft(state: StoredState): RecordDraft {
  // Omit the optional part if there is no snapshot and the members never changed, so that older
  // versions can still read the log.
  const { configuration } = state;
  const hasMore = state.snapshotIdx > 0 || configuration !== undefined;
  const ofConfiguration = configuration === undefined ? 0 : configurationBytes(configuration);
  const moreBytes = hasMore ? STATE_SNAPSHOT_BYTES + ofConfiguration : 0;
  return {
    type: 'state',
    flags: 0,
    firstIdx: state.acceptedIdx,
    count: 0,
    bodyBytes: STATE_BYTES + moreBytes,
    writeBody: (bytes, offset) => {
      writeBallot(bytes, offset, state.promise);
      writeBallot(bytes, offset + 32, state.acceptedRound);
      writeBallot(bytes, offset + 64, state.decidedRound);
      writeU64(bytes, offset + 96, state.decidedIdx);
      writeU64(bytes, offset + 104, state.acceptedIdx);
      writeU64(bytes, offset + 112, state.compactedIdx);
      writeU64(bytes, offset + 120, moreBytes);
      if (moreBytes > 0) writeU64(bytes, offset + 128, state.snapshotIdx);
      if (configuration !== undefined) writeConfiguration(bytes, offset + 136, configuration);
    },
    placed: () => undefined,
  };
}

export function readStateBody(
  bytes: Uint8Array,
  recordOffset: number,
  sizeBytes: number,
): StoredState | BodyFailure {
  if (sizeBytes < RECORD_HEADER_BYTES + STATE_BYTES) return MALFORMED;
  const at = recordOffset + RECORD_HEADER_BYTES;
  const moreBytes = readU64(bytes, at + 120);
  if (sizeBytes !== RECORD_HEADER_BYTES + STATE_BYTES + moreBytes) return MALFORMED;
  const hasConfiguration = moreBytes > STATE_SNAPSHOT_BYTES;
  const configuration = hasConfiguration
    ? readConfiguration(bytes, at + 136, at + STATE_BYTES + moreBytes)
    : undefined;
  const known = configuration === undefined ? 0 : configurationBytes(configuration);
  if (moreBytes !== 0 && moreBytes !== STATE_SNAPSHOT_BYTES + known) {
    return { kind: 'unsupported', what: `the state has ${moreBytes} bytes more` };
  }
  const promise = readBallot(bytes, at);
  const acceptedRound = readBallot(bytes, at + 32);
  const decidedRound = readBallot(bytes, at + 64);
  const decidedIdx = readU64(bytes, at + 96);
  const acceptedIdx = readU64(bytes, at + 104);
  const compactedIdx = readU64(bytes, at + 112);
  const snapshotIdx = moreBytes === 0 ? 0 : readU64(bytes, at + 128);
  if (!promise || !acceptedRound || !decidedRound) return MALFORMED;
  const areSafe = [decidedIdx, acceptedIdx, snapshotIdx, compactedIdx].every(Number.isSafeInteger);
  if (!areSafe) return MALFORMED;
  return {
    promise,
    acceptedRound,
    decidedRound,
    decidedIdx,
    acceptedIdx,
    snapshotIdx,
    compactedIdx,
    ...(configuration === undefined ? {} : { configuration }),
  };
}

/**
 * A configuration has the members and the quorum sizes:
 *
 *  0 configurationId u64 | 8 sinceIdx u64 | 16 lastPid u32 | 20 readQuorumSize u32
 * 24 writeQuorumSize u32 | 28 member count u32 | 32 count × pid u32
 */
const MEMBERS_OFFSET = 32;
const PID_BYTES = 4;

function configurationBytes({ members }: Configuration): number {
  return MEMBERS_OFFSET + members.length * PID_BYTES;
}

function writeConfiguration(bytes: Uint8Array, at: number, value: Configuration): void {
  writeU64(bytes, at, value.configurationId);
  writeU64(bytes, at + 8, value.sinceIdx);
  writeU32(bytes, at + 16, value.lastPid);
  writeU32(bytes, at + 20, value.readQuorumSize);
  writeU32(bytes, at + 24, value.writeQuorumSize);
  writeU32(bytes, at + 28, value.members.length);
  value.members.forEach((pid, i) => {
    writeU32(bytes, at + MEMBERS_OFFSET + i * PID_BYTES, pid);
  });
}

/** Returns undefined if the configuration is invalid or extends past `end`. */
function readConfiguration(bytes: Uint8Array, at: number, end: number): Configuration | undefined {
  if (at + MEMBERS_OFFSET > end) return undefined;
  const count = readU32(bytes, at + 28);
  if (count === 0 || at + MEMBERS_OFFSET + count * PID_BYTES > end) return undefined;
  const configurationId = readU64(bytes, at);
  const sinceIdx = readU64(bytes, at + 8);
  if (!Number.isSafeInteger(configurationId) || !Number.isSafeInteger(sinceIdx)) return undefined;
  return {
    configurationId,
    members: Array.from({ length: count }, (_, i) =>
      readU32(bytes, at + MEMBERS_OFFSET + i * PID_BYTES),
    ),
    readQuorumSize: readU32(bytes, at + 20),
    writeQuorumSize: readU32(bytes, at + 24),
    sinceIdx,
    lastPid: readU32(bytes, at + 16),
  };
}
