/** Encodes a large reply piece by piece, so that no copy of the whole is ever held. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { LazyReply, ProtocolVersion, Reply } from './reply.js';
import { headerOf, ReplyWriter } from './reply-writer.js';

/** The memory of one item of a reply besides its bytes. */
const ITEM_BYTES = 32;

/** About how much memory the reply keeps alive. A lazy reply refers only to stored data. */
export function heldBytesOf(reply: Reply): number {
  if (typeof reply === 'string') return ITEM_BYTES + reply.length;
  if (typeof reply !== 'object' || reply === null) return ITEM_BYTES;
  if ('text' in reply) return ITEM_BYTES + reply.text.length;
  const aggregate = aggregateOf(reply);
  let sizeBytes = ITEM_BYTES;
  if (aggregate === undefined || ('kind' in reply && reply.kind === 'lazy')) return sizeBytes;
  for (const item of aggregate.items) sizeBytes += heldBytesOf(item);
  return sizeBytes;
}

/** Yields the encoding of the reply, in pieces of up to about twice `pieceBytes`. */
export function* piecesOf(
  reply: Reply,
  protocol: ProtocolVersion,
  pieceBytes: number,
): Generator<ByteString, undefined> {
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
    if (aggregate !== undefined) {
      output += headerOf(aggregate.aggregate, aggregate.length, protocol);
      open.push(aggregate.items[Symbol.iterator]());
    } else if (typeof item === 'string' && item.length > pieceBytes) {
      yield `${output}$${item.length}\r\n`;
      yield* slicesOf(item, pieceBytes);
      output = '\r\n';
    } else {
      writer.write(item);
      writer.flush();
    }
    if (output.length < pieceBytes) continue;
    yield* slicesOf(output, 2 * pieceBytes);
    output = '';
  }
  if (output !== '') yield output;
  return undefined;
}

function aggregateOf(reply: Reply): Omit<LazyReply, 'kind'> | undefined {
  if (typeof reply !== 'object' || reply === null) return undefined;
  if (!('kind' in reply)) return { aggregate: 'array', length: reply.length, items: reply };
  if (reply.kind === 'lazy') return reply;
  if (reply.kind !== 'map' && reply.kind !== 'set') return undefined;
  return { aggregate: reply.kind, length: reply.items.length, items: reply.items };
}

function* slicesOf(bytes: ByteString, sliceBytes: number): Generator<ByteString> {
  for (let at = 0; at < bytes.length; at += sliceBytes) yield bytes.slice(at, at + sliceBytes);
}
