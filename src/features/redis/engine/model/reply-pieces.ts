/** Encodes a large reply piece by piece, so that no copy of the whole is ever held. */

import { writeByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { LazyReply, ProtocolVersion, Reply } from './reply.ts';
import { headerOf, ReplyWriter } from './reply-writer.ts';

type Piece = ByteString | Uint8Array;

/** Short items are joined up to this size, and longer strings are passed on as they are. */
const PIECE_BYTES = 16 * 1_024;
/** The memory of one item of a reply besides its bytes. */
const ITEM_BYTES = 32;

/** About how much memory the reply keeps alive. A lazy reply refers only to stored data. */
export function heldBytesOf(reply: Reply): number {
  if (typeof reply === 'string') return ITEM_BYTES + reply.length;
  if (typeof reply !== 'object' || reply === null) return ITEM_BYTES;
  if ('text' in reply) return ITEM_BYTES + reply.text.length;
  if ('bytes' in reply) return ITEM_BYTES + reply.bytes.length;
  const aggregate = aggregateOf(reply);
  let sizeBytes = ITEM_BYTES;
  if (aggregate === undefined || ('kind' in reply && reply.kind === 'lazy')) return sizeBytes;
  for (const item of aggregate.items) sizeBytes += heldBytesOf(item);
  return sizeBytes;
}

/** Yields `head` and the encoding of the reply, in parts of which only the last has less than `partBytes`. */
export function* partsOf(
  head: Uint8Array,
  rest: { readonly reply: Reply; readonly protocol: ProtocolVersion } | undefined,
  partBytes: number,
): Generator<Uint8Array, undefined> {
  let pieces: Piece[] = [];
  let sizeBytes = 0;
  for (const source of [[head], rest === undefined ? [] : piecesOf(rest.reply, rest.protocol)]) {
    for (const piece of source) {
      for (let from = 0; from < piece.length;) {
        const to = Math.min(piece.length, from + partBytes - sizeBytes);
        pieces.push(typeof piece === 'string' ? piece.slice(from, to) : piece.subarray(from, to));
        sizeBytes += to - from;
        from = to;
        if (sizeBytes < partBytes) continue;
        yield joined(pieces, sizeBytes);
        [pieces, sizeBytes] = [[], 0];
      }
    }
  }
  if (sizeBytes > 0) yield joined(pieces, sizeBytes);
  return undefined;
}

function joined(pieces: readonly Piece[], sizeBytes: number): Uint8Array {
  if (pieces.length === 1 && typeof pieces[0] === 'object') return pieces[0];
  const whole = new Uint8Array(sizeBytes);
  let at = 0;
  for (const piece of pieces) {
    if (typeof piece === 'string') writeByteString(piece, whole, at);
    else whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

function* piecesOf(reply: Reply, protocol: ProtocolVersion): Generator<Piece, void> {
  let output: ByteString = '';
  const writer = new ReplyWriter((bytes) => (output += bytes));
  writer.protocol = protocol;
  const open: Iterator<Reply>[] = [[reply].values()];
  while (open.length > 0) {
    const next = open.at(-1)!.next();
    if (next.done === true) {
      open.pop();
      continue;
    }
    const item = next.value;
    const aggregate = aggregateOf(item);
    const long = longBytesOf(item);
    if (aggregate !== undefined) {
      output += headerOf(aggregate.aggregate, aggregate.length, protocol);
      open.push(aggregate.items[Symbol.iterator]());
    } else if (long !== undefined) {
      yield `${output}$${long.length}\r\n`;
      yield long;
      output = '\r\n';
    } else {
      writer.write(item);
      writer.flush();
    }
    if (output.length < PIECE_BYTES) continue;
    yield output;
    output = '';
  }
  yield output;
}

function longBytesOf(reply: Reply): Piece | undefined {
  if (typeof reply === 'string') return reply.length > PIECE_BYTES ? reply : undefined;
  return typeof reply === 'object' && reply !== null && 'bytes' in reply ? reply.bytes : undefined;
}

function aggregateOf(reply: Reply): Omit<LazyReply, 'kind'> | undefined {
  if (typeof reply !== 'object' || reply === null) return undefined;
  if (!('kind' in reply)) return { aggregate: 'array', length: reply.length, items: reply };
  if (reply.kind === 'lazy') return reply;
  if (reply.kind !== 'map' && reply.kind !== 'set') return undefined;
  return { aggregate: reply.kind, length: reply.items.length, items: reply.items };
}
