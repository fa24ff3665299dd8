/**
 * A batch of Redis commands, which a gateway sends to the leader, and its encoding. A batch is never
 * stored, so its encoding belongs to the protocol and not to the disk format.
 */

import { ByteReader } from '../../../../core/base/codec/byte-reader.ts';
import { readByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ByteWriter } from '../../../../core/base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../../core/base/codec/decode-failure.ts';
import { decodeAll } from '../../../../core/base/codec/decoded.ts';
import { SlabCopies } from '../../../../core/base/codec/slab-copies.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import type { Arguments } from '../model/command.ts';
import type { ProtocolVersion } from '../model/reply.ts';

/** One command or one EXEC, which takes effect atomically. */
export interface Unit {
  /** The commands of an EXEC, or one command. A unit that the gateway has dropped has none. */
  readonly commands: readonly Arguments[];
  readonly isTransaction: boolean;
  /** Whether a blocking command is being tried again after one of its keys has changed. */
  readonly isRetry: boolean;
  readonly protocol: ProtocolVersion;
  readonly db: number;
  /** The serial number of the user's credential, or 0 for the gateway's own. */
  readonly user: number;
  readonly watches: readonly Watch[];
  /** No application has sent the commands, so SLOWLOG and INFO omit them, and eviction ignores their reads. */
  readonly isUnlisted?: boolean;
  /** The client sent its scripts with EVAL, whatever form they have here. */
  readonly hadBodies?: boolean;
  /**
   * The result should name the keys that the unit's scripts read. This is encoded as an empty list of
   * watches, so a unit with watches cannot ask for it.
   */
  readonly wantsScriptReads?: boolean;
  /** The result should list what the unit's scripts call. */
  readonly wantsScriptCalls?: boolean;
  /** Whether the unit's batch has passed `allowHeldReply`. Only the decoder sets this. */
  readonly takesHeldReply?: boolean;
}

/** A unit that omnikv itself sends, in database 0. Several commands form one transaction. */
export function ownUnit(commands: Unit['commands']): Unit {
  const isTransaction = commands.length > 1;
  return { commands, isTransaction, isRetry: false, protocol: 2, db: 0, user: 0, watches: [] };
}

/** An EXEC aborts if the key was changed by an entry at or after `sinceIdx`. */
export interface Watch {
  readonly db: number;
  readonly key: ByteString;
  readonly sinceIdx: number;
  /** Whether the key existed at `sinceIdx`, which decides whether a flush changed it. */
  readonly existed: boolean;
}

/** The last two affect only statistics. */
const FLAGS = {
  isTransaction: 1,
  isRetry: 2,
  isResp3: 4,
  hasWatches: 8,
  isUnlisted: 16,
  hadBodies: 32,
} as const;
/** These flags of a batch's first byte apply to the whole batch. */
const TAKES_HELD_REPLY = 64;
const IS_UPLOADED = 128;
/** This flag is in the byte of a unit's database. */
const WANTS_SCRIPT_CALLS = 16;
/** A generous size of a unit or an argument without its bytes. */
const HEADER_BYTES = 8;
/** No command has a longer name. */
const MAX_NAME_BYTES = 64;

/** An upper bound for the unit's share of an encoded batch, unless `user` is huge. */
export function unitBytes({ commands, watches }: Unit): number {
  let sizeBytes = 2 * HEADER_BYTES;
  for (const args of commands) {
    sizeBytes += 3;
    for (const argument of args) sizeBytes += argument.length + (argument.length < 128 ? 1 : 4);
  }
  for (const { key } of watches) sizeBytes += key.length + 2 * HEADER_BYTES;
  return sizeBytes;
}

/** A batch lives until it is answered, and its sender has few in flight. */
const slabs = new SlabCopies();

export function encodeBatch(units: readonly Unit[]): Uint8Array {
  let sizeBytes = HEADER_BYTES;
  for (const unit of units) sizeBytes += unitBytes(unit);
  const writer = new ByteWriter(slabs.allocate(sizeBytes));
  for (const unit of units) writeUnit(writer, unit);
  return writer.finish();
}

function writeUnit(writer: ByteWriter, unit: Unit): void {
  const { commands, watches } = unit;
  const hasWatches = watches.length > 0 || unit.wantsScriptReads === true;
  writer.u8(
    (unit.isTransaction ? FLAGS.isTransaction : 0) |
      (unit.isRetry ? FLAGS.isRetry : 0) |
      (unit.protocol === 3 ? FLAGS.isResp3 : 0) |
      (hasWatches ? FLAGS.hasWatches : 0) |
      (unit.isUnlisted === true ? FLAGS.isUnlisted : 0) |
      (unit.hadBodies === true ? FLAGS.hadBodies : 0),
  );
  writer.u8(unit.db | (unit.wantsScriptCalls === true ? WANTS_SCRIPT_CALLS : 0));
  writer.uint(unit.user);
  writer.uint(commands.length);
  for (const args of commands) {
    writer.uint(args.length);
    for (const argument of args) writer.byteString(argument);
  }
  if (!hasWatches) return;
  writer.uint(watches.length);
  for (const { db, key, sinceIdx, existed } of watches) {
    writer.u8(db);
    writer.byteString(key);
    writer.uint(sinceIdx);
    writer.bool(existed);
  }
}

/** Marks the batch, in place, as one whose sender can fetch a held reply (G23). */
export function allowHeldReply(batch: Uint8Array): Uint8Array {
  if (batch.length > 0) batch[0]! |= TAKES_HELD_REPLY;
  return batch;
}

export function takesHeldReply(batch: Uint8Array): boolean {
  return ((batch[0] ?? 0) & TAKES_HELD_REPLY) !== 0;
}

export function beginsUnlisted(batch: Uint8Array): boolean {
  return ((batch[0] ?? 0) & FLAGS.isUnlisted) !== 0;
}

/** Returns a batch that stands for the one which was uploaded under this id. */
export function uploadReference(id: number): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(2 * HEADER_BYTES));
  writer.u8(IS_UPLOADED);
  writer.uint(id);
  return writer.finish();
}

/** Returns undefined unless the batch is a well-formed `uploadReference`. */
export function uploadIdOf(batch: Uint8Array): number | undefined {
  if (batch[0] !== IS_UPLOADED) return undefined;
  const id = decodeAll(batch.subarray(1), (reader) => reader.uint());
  return id.ok ? id.value : undefined;
}

/** The user and the name of the first command. The batch may be empty or malformed. */
export function headOfBatch(batch: Uint8Array): { user: number; name: ByteString } {
  const reader = new ByteReader(batch);
  try {
    reader.skip(2);
    const user = reader.uint();
    const length = reader.uint() > 0 && reader.uint() > 0 ? reader.uint() : 0;
    reader.skip(length);
    const from = reader.offset - length;
    return { user, name: readByteString(batch, from, from + Math.min(length, MAX_NAME_BYTES)) };
  } catch (error) {
    if (!(error instanceof DecodeFailure)) throw error;
    return { user: 0, name: '' };
  }
}

const NO_WATCHES: readonly Watch[] = [];

/**
 * Decodes the units one by one, because a batch may be executed only in part. Arguments are slices
 * of one string, so code that keeps one beyond the batch must copy it.
 */
export class BatchReader {
  readonly #takesHeldReply: boolean;
  readonly #reader: ByteReader;
  readonly #text: ByteString;

  constructor(batch: Uint8Array) {
    this.#takesHeldReply = takesHeldReply(batch);
    this.#reader = new ByteReader(batch);
    this.#text = readByteString(batch);
  }

  /** Returns undefined after the last unit. Throws `DecodeFailure`. */
  next(): Unit | undefined {
    const reader = this.#reader;
    if (reader.remainingBytes === 0) return undefined;
    const flags = reader.u8();
    const dbAndFlag = reader.uintUpTo(WANTS_SCRIPT_CALLS + REDIS_DATABASES - 1, 'database');
    const user = reader.uint();
    const count = reader.uint();
    // An array that grows from empty allocates space for many more items.
    const commands: Arguments[] = count === 0 ? [] : [this.#command()];
    while (commands.length < count) commands.push(this.#command());
    const isTransaction = (flags & FLAGS.isTransaction) !== 0;
    if (!isTransaction && commands.length > 1) throw new DecodeFailure('a unit of many commands');
    const hasWatches = (flags & FLAGS.hasWatches) !== 0;
    const watches = hasWatches ? this.#watches() : NO_WATCHES;
    return {
      commands,
      isTransaction,
      isRetry: (flags & FLAGS.isRetry) !== 0,
      protocol: (flags & FLAGS.isResp3) === 0 ? 2 : 3,
      db: dbAndFlag & ~WANTS_SCRIPT_CALLS,
      wantsScriptCalls: dbAndFlag >= WANTS_SCRIPT_CALLS,
      user,
      watches,
      wantsScriptReads: hasWatches && watches.length === 0,
      isUnlisted: (flags & FLAGS.isUnlisted) !== 0,
      hadBodies: (flags & FLAGS.hadBodies) !== 0,
      takesHeldReply: this.#takesHeldReply,
    };
  }

  #command(): Arguments {
    const args: ByteString[] = [];
    for (let left = this.#reader.uint(); left > 0; left--) args.push(this.#bytes());
    if (args.length === 0) throw new DecodeFailure('a command without a name');
    return args;
  }

  #watches(): readonly Watch[] {
    const reader = this.#reader;
    const watches: Watch[] = [];
    for (let left = reader.uint(); left > 0; left--) {
      const db = reader.uintUpTo(REDIS_DATABASES - 1, 'database');
      watches.push({ db, key: this.#bytes(), sinceIdx: reader.uint(), existed: reader.bool() });
    }
    return watches;
  }

  #bytes(): ByteString {
    const reader = this.#reader;
    const length = reader.uint();
    reader.skip(length);
    return this.#text.slice(reader.offset - length, reader.offset);
  }
}
