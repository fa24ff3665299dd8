/**
 * The leader's answer to a batch, and its encoding. Replies are RESP bytes in the protocol of their
 * unit, so the gateway passes them on unchanged.
 *
 * A session stores these bytes for a retry, but no node interprets them, so their encoding belongs
 * to the protocol and not to the disk format.
 */

import { ByteReader } from '../../../../core/base/codec/byte-reader.ts';
import { readByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ByteWriter } from '../../../../core/base/codec/byte-writer.ts';
import { oneOf } from '../../../../core/base/codec/fields.ts';
import { saysWouldWrite } from '../../../../core/base/error-texts.ts';
import type { Arguments, Wait } from '../model/command.ts';

export type UnitResult = {
  /** The keys that scripts have read, if the unit has asked for them and they are not too many. */
  readonly scriptReads?: readonly ByteString[];
  /** The commands that scripts have called, each after its database, if the unit has asked for them. */
  readonly scriptCalls?: readonly Arguments[];
} &
  /** The reply of one command, or the null of an EXEC whose watched key has changed. */
  (
    | {
        readonly kind: 'reply';
        readonly reply: ByteString;
        /** A long reply as it has arrived. Each use of `reply` then joins these pieces. */
        readonly pieces?: readonly Uint8Array[];
        /** When the key expires from which a pop has taken this reply. Leaders up to 0.11.0 omit it. */
        readonly deadlineUnixMs?: number;
      }
    /** The reply of each command of an EXEC. */
    | { readonly kind: 'transaction'; readonly replies: readonly ByteString[] }
    /** A blocking command found nothing. `reply` is for its timeout. */
    | { readonly kind: 'blocked'; readonly reply: ByteString; readonly wait: Wait }
    /** The unit changed nothing. `error` is the text of its error reply, which begins with a code. */
    | { readonly kind: 'discarded'; readonly error: ByteString }
  );

class ReplyInPieces {
  readonly pieces: readonly Uint8Array[];
  readonly kind = 'reply';

  constructor(pieces: readonly Uint8Array[]) {
    this.pieces = pieces;
  }

  get reply(): ByteString {
    return this.pieces.map((piece) => readByteString(piece)).join('');
  }
}

export function wouldWrite(result: UnitResult): boolean {
  return result.kind === 'discarded' && saysWouldWrite(result.error);
}

/** Why the unit after the last result did not run. */
export type Stop =
  /** The batch is complete, or the round was full. The rest can be sent again as it is. */
  | 'none'
  /** The unit has an EVALSHA whose script the leader lacks, and must be sent with EVAL instead. */
  | 'needsScripts'
  /** The unit only reads, and has a large reply. It must be sent in a batch without writes. */
  | 'largeRead';

export interface BatchResult {
  /** The results of the first units. The other units had no effect. */
  readonly results: readonly UnitResult[];
  readonly stop: Stop;
  /** Every change that the units did not see is in an entry at or after this index. */
  readonly sinceIdx: number;
}

/** `rest` is a last result whose reply consists of all the bytes that follow. */
const code = oneOf(
  {
    reply: 1,
    transaction: 2,
    blocked: 3,
    discarded: 4,
    rest: 5,
    none: 6,
    needsScripts: 7,
    largeRead: 8,
    scriptReads: 9,
    scriptCall: 10,
  },
  'result kind',
);

/** These codes take the place of all results. */
const HELD = 32;
const NEEDS_UPLOAD = 33;
const MAX_INDEX_BYTES = 8;

/** An answer consists of its index, its results, and either the rest or a `Stop` and the deadlines. */
export function beginResults(writer: ByteWriter, sinceIdx: number): void {
  writer.uint(sinceIdx);
}

/** Precedes the result of the unit that has asked for these keys. */
export function writeScriptReads(writer: ByteWriter, keys: readonly ByteString[]): void {
  code.write(writer, 'scriptReads');
  writeStrings(writer, keys);
}

export function writeScriptCalls(writer: ByteWriter, calls: UnitResult['scriptCalls']): void {
  if (calls === undefined) return;
  for (const call of calls) {
    code.write(writer, 'scriptCall');
    writeStrings(writer, call);
  }
}

export function writeResult(writer: ByteWriter, result: UnitResult): void {
  writeScriptCalls(writer, result.scriptCalls);
  code.write(writer, result.kind);
  if (result.kind === 'transaction') writeStrings(writer, result.replies);
  else writer.byteString(result.kind === 'discarded' ? result.error : result.reply);
  if (result.kind !== 'blocked') return;
  const { keys, timeoutMs, retry = [] } = result.wait;
  writeStrings(writer, keys);
  writer.uint(Math.min(Math.ceil(timeoutMs), Number.MAX_SAFE_INTEGER));
  writeStrings(writer, retry);
}

/**
 * `deadlines` has the `deadlineUnixMs` of results, by their positions. They follow the `Stop`, because a
 * gateway that does not know them ignores the bytes after it.
 */
export function endResults(
  writer: ByteWriter,
  end: Stop | 'rest',
  deadlines?: ReadonlyMap<number, number>,
): void {
  code.write(writer, end);
  if (deadlines === undefined) return;
  for (const [at, unixMs] of deadlines) {
    writer.uint(at);
    writer.uint(Math.min(Math.ceil(unixMs), Number.MAX_SAFE_INTEGER));
  }
}

function readDeadlines(reader: ByteReader, results: readonly UnitResult[]): void {
  while (reader.remainingBytes > 0) {
    const result = results[reader.uintUpTo(results.length - 1, 'position')]!;
    Object.assign(result, { deadlineUnixMs: reader.uint() });
  }
}

function writeStrings(writer: ByteWriter, strings: readonly ByteString[]): void {
  writer.uint(strings.length);
  for (const string of strings) writer.byteString(string);
}

/**
 * Decodes an answer. The parts in `more` continue the reply with which `bytes` ends, and are ignored
 * unless that is a `rest`. Throws `DecodeFailure`.
 */
export function decodeResults(bytes: Uint8Array, more?: readonly Uint8Array[]): BatchResult {
  const reader = new ByteReader(bytes);
  let text: ByteString | undefined;
  const string = (): ByteString => {
    const length = reader.uint();
    reader.skip(length);
    return (text ??= readByteString(bytes)).slice(reader.offset - length, reader.offset);
  };
  const strings = (): ByteString[] =>
    Array.from({ length: reader.uintUpTo(reader.remainingBytes, 'count') }, string);
  const sinceIdx = reader.uint();
  const results: UnitResult[] = [];
  let notes: { scriptReads?: ByteString[]; scriptCalls?: Arguments[] } | undefined;
  const add = (result: UnitResult): void => {
    results.push(notes === undefined ? result : Object.assign(result, notes));
    notes = undefined;
  };
  for (;;) {
    const kind = code.read(reader);
    if (kind === 'reply') add({ kind, reply: string() });
    else if (kind === 'transaction') add({ kind, replies: strings() });
    else if (kind === 'discarded') add({ kind: 'discarded', error: string() });
    else if (kind === 'scriptReads') (notes ??= {}).scriptReads = strings();
    else if (kind === 'scriptCall') ((notes ??= {}).scriptCalls ??= []).push(strings());
    else if (kind === 'blocked') {
      const [reply, keys, timeoutMs, retry] = [string(), strings(), reader.uint(), strings()];
      const wait = { keys, timeoutMs, retry: retry.length > 0 ? retry : undefined };
      add({ kind, reply, wait });
    } else if (kind === 'rest') {
      const first = bytes.subarray(reader.offset);
      if (more === undefined) add({ kind: 'reply', reply: readByteString(first) });
      else add(new ReplyInPieces([first, ...more]));
      return { results, stop: 'none', sinceIdx };
    } else {
      readDeadlines(reader, results);
      return { results, stop: kind, sinceIdx };
    }
  }
}

/** The encoded results without their index. */
export function bodyOfResults(results: Uint8Array): Uint8Array {
  const reader = new ByteReader(results);
  reader.uint();
  return results.subarray(reader.offset);
}

/** Joins an index and the pieces of a body. */
export function resultsAt(sinceIdx: number, pieces: readonly Uint8Array[]): Uint8Array {
  const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, MAX_INDEX_BYTES);
  const writer = new ByteWriter(new Uint8Array(sizeBytes));
  beginResults(writer, sinceIdx);
  for (const piece of pieces) writer.fixedBytes(piece);
  return writer.finish();
}

/** Refers to large results that the client must fetch in pieces (held-reply.ts). */
export interface HeldReply {
  readonly name: ByteString;
  readonly pieceCount: number;
}

export function heldResults(sinceIdx: number, { name, pieceCount }: HeldReply): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(64));
  beginResults(writer, sinceIdx);
  writer.u8(HELD);
  writer.byteString(name);
  writer.uint(pieceCount);
  return writer.finish();
}

/** The answer to a batch that refers to an upload which the leader lacks. Nothing was executed. */
export function needsUploadResults(sinceIdx: number): Uint8Array {
  return resultsAt(sinceIdx, [Uint8Array.of(NEEDS_UPLOAD)]);
}

/** Returns what the sender must do before it has results that `decodeResults` can read, if anything. */
export function nextStepOf(
  results: Uint8Array,
): 'upload' | (HeldReply & { readonly sinceIdx: number }) | undefined {
  const reader = new ByteReader(results);
  const sinceIdx = reader.uint();
  const kind = reader.u8();
  if (kind !== HELD) return kind === NEEDS_UPLOAD ? 'upload' : undefined;
  return { sinceIdx, name: reader.byteString(results.length, 'name'), pieceCount: reader.uint() };
}
