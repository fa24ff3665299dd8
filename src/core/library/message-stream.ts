/**
 * Messages between instances as bytes, for a program with a network of its own.
 *
 * They lie in the stream as they do between the nodes of a cluster: whole, checked, one after another
 * (docs/internals/formats.md). What the entries are made of is the program's own matter: its codec says it.
 */

import { OmnikvError } from '../errors.js';
import { MAX_PEER_FRAME_BYTES } from '../limits.js';
import type { Message } from '../compat/messages.js';
import type { MessageBody } from '../omnipaxos/model/messages.js';
import { copyBytes } from '../storage/format/copy-value.js';
import type { EntryCodec } from '../storage/index.js';
import { decodePeerMessage, encodePeerMessage, FRAME_KIND, FrameReader } from '../wire/index.js';

/** What stands beside an entry, and beside all of them, at most. */
const ENTRY_OVERHEAD_BYTES = 8;
const MAX_ENTRIES_BYTES = MAX_PEER_FRAME_BYTES - 1_024;

/**
 * The bytes of one message, to be written to the connection to `message.to`. They include their
 * length, so a stream needs no separator.
 *
 * Throws `OMNIKV_INVALID_ENTRY` if the codec refuses an entry, or if the entries take more bytes
 * than the storage's `sizeOf` said, which decides what fits into one message.
 */
export function encodeMessage<T>(message: Message<T>, codec: EntryCodec<T>): Uint8Array {
  let entriesBytes = 0;
  const body = mapEntries(message.body, (entry) => {
    // A codec may reuse its output buffer.
    const bytes = copyBytes(codec.encode(entry));
    entriesBytes += bytes.length + ENTRY_OVERHEAD_BYTES;
    return bytes;
  });
  if (entriesBytes > MAX_ENTRIES_BYTES) throw tooLarge(entriesBytes);
  return encodePeerMessage({ ...message, body });
}

/** Finds the messages in the bytes of one connection, however the network has cut them. */
export class MessageReader<T> {
  readonly #codec: EntryCodec<T>;
  readonly #frames = new FrameReader(MAX_PEER_FRAME_BYTES);

  /** One for each connection; `codec` is the one that `encodeMessage` was given at the other end. */
  constructor(codec: EntryCodec<T>) {
    this.#codec = codec;
  }

  /**
   * Takes the next bytes and returns the messages that are whole now, for `omniPaxos.handleIncoming`.
   *
   * Throws `OMNIKV_PROTOCOL` if the bytes are not those of `encodeMessage`, and from then on always:
   * close the connection and connect again, with a new reader. The messages lost with it do no harm.
   */
  push(chunk: Uint8Array): Message<T>[] {
    // The frame reader keeps its input, and decoded entries may be views of it.
    this.#frames.push(copyBytes(chunk));
    const messages: Message<T>[] = [];
    for (;;) {
      const frame = this.#frames.next();
      if (frame === undefined) return messages;
      if (frame.kind === 'error') throw noMessage(frame.error.reason);
      messages.push(this.#decode(frame.frameKind, frame.body));
    }
  }

  #decode(frameKind: number, bytes: Uint8Array): Message<T> {
    if (frameKind !== FRAME_KIND.peerMessage) throw noMessage('this is not a message of a log');
    const message = decodePeerMessage(bytes);
    if (!message.ok) throw noMessage(message.error.reason);
    try {
      const body = mapEntries(message.value.body, (entry) => this.#codec.decode(entry));
      return { ...message.value, body };
    } catch (cause) {
      throw noMessage('the codec cannot read an entry', cause);
    }
  }
}

/** The rest of the messages carry no entries: one that does would not compile there. */
function mapEntries<From, To>(body: MessageBody<From>, map: (entry: From) => To): MessageBody<To> {
  switch (body.kind) {
    case 'promise': {
      const { suffix } = body;
      return { ...body, suffix: { ...suffix, entries: suffix.entries.map((entry) => map(entry)) } };
    }
    case 'acceptSync':
    case 'acceptDecide':
    case 'decidedEntries':
    case 'proposalForward':
      return { ...body, entries: body.entries.map((entry) => map(entry)) };
    default:
      return body;
  }
}

function tooLarge(entriesBytes: number): OmnikvError {
  const message = `the entries of one message take ${entriesBytes} bytes, ${MAX_ENTRIES_BYTES} are allowed`;
  return new OmnikvError('OMNIKV_INVALID_ENTRY', message, {
    suggestions: [
      'new MemoryStorage({ sizeOf }) says what an entry takes: codec.encode(entry).length.',
    ],
  });
}

function noMessage(reason: string, cause?: unknown): OmnikvError {
  return new OmnikvError('OMNIKV_PROTOCOL', reason, {
    suggestions: ['Close this connection and make a new one, with a new MessageReader.'],
    cause,
  });
}
