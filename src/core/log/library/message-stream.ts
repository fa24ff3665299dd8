/**
 * Serialises protocol messages for programs that provide their own network.
 *
 * The format is the one that omnikv's own nodes use: a sequence of length-prefixed, checksummed
 * frames (store/wire/FORMATS.md). The program's codec encodes the entries.
 *
 * An empty frame announces that the next message holds a stop sign from `withStopSigns`. A reader
 * without that wrapper then throws, where a lenient codec would have returned an ordinary entry (Z15).
 *
 * Two further empty frames announce that a header follows the message. It travels as JSON in a chunk of
 * the snapshot 0, which does not exist.
 */

import { OmnikvError } from '../../base/errors.ts';
import { parseJson } from '../../base/json.ts';
import { MAX_PEER_FRAME_BYTES } from '../../base/limits.ts';
import type { Message, MessageBody } from '../omnipaxos/model/messages.ts';
import { copyBytes } from '../storage/format/copy-value.ts';
import type { EntryCodec } from '../storage/index.ts';
import { decodePeerMessage, encodePeerMessage } from '../wire/peer-codec.ts';
import { FrameReader } from '../wire/frame-reader.ts';
import { FRAME_KIND, beginFrame, endFrame } from '../wire/frame.ts';
import { plainStopSigns, type StopSigns } from '../omnipaxos/model/stop-sign.ts';
import { decodeControlMessage, encodeControlMessage } from './named/control-codec.ts';
import { isControlMessage, type ClusterMessage } from './named/control-messages.ts';
import {
  checkStopSign,
  isStopSign,
  isWrappedStopSign,
  STOP_SIGNS_OF_SENDER,
} from './stop-sign-codec.ts';
import { asSent, withWireForms } from './wire-form.ts';

/** An upper bound on the framing bytes of one entry. */
const ENTRY_OVERHEAD_BYTES = 8;
const EMPTY_FRAMES = { stopSign: 1, header: 2 };
const MAX_ENTRIES_BYTES = MAX_PEER_FRAME_BYTES - 1_024;

/**
 * Encodes a message for the connection to `message.to`. The bytes include their own length, so a
 * stream needs no separators.
 *
 * Throws `OMNIKV_INVALID_ENTRY` if the codec rejects an entry or alters a stop sign, or if the
 * entries do not fit in one message. The latter can happen if the storage's `sizeOf` reports less
 * than their encoded size.
 */
export function encodeMessage<T>(message: ClusterMessage<T>, codec: EntryCodec<T>): Uint8Array {
  const { header, configurationId, from, to } = message;
  const bytes = isControlMessage(message)
    ? encodeControlMessage(message)
    : encodeProtocolMessage(message, codec);
  if (header === undefined) return bytes;
  const base64 = Buffer.from(JSON.stringify(header)).toString('base64');
  const body = {
    kind: 'snapshotChunk',
    snapshotIdx: 0,
    digest: 0,
    chunk: 0,
    configuration: undefined,
    base64,
  } as const;
  const trailer = encodeControlMessage({ configurationId, from, to, body });
  return Buffer.concat([...emptyFrames(EMPTY_FRAMES.header), bytes, trailer]);
}

function emptyFrames(length: number): Uint8Array[] {
  return Array.from({ length }, () => endFrame(beginFrame(0), FRAME_KIND.peerMessage, 0));
}

function encodeProtocolMessage<T>(message: Message<T>, codec: EntryCodec<T>): Uint8Array {
  const stopSigns = (STOP_SIGNS_OF_SENDER.get(message.body) ?? plainStopSigns()) as StopSigns<T>;
  let entriesBytes = 0;
  let wrappedCount = 0;
  const body = mapEntries(asSent(message).body, (entry) => {
    const stopSign = stopSigns.of(entry);
    if (stopSign !== undefined)
      checkStopSign(stopSign, stopSigns, () => codec.decode(copyBytes(codec.encode(entry))));
    // A codec may reuse its output buffer.
    const bytes = copyBytes(codec.encode(entry));
    if (stopSign !== undefined && isWrappedStopSign(bytes)) wrappedCount += 1;
    entriesBytes += bytes.length + ENTRY_OVERHEAD_BYTES;
    return bytes;
  });
  if (entriesBytes > MAX_ENTRIES_BYTES) throw tooLarge(entriesBytes);
  const frame = encodePeerMessage({ ...message, body });
  if (wrappedCount === 0) return frame;
  return Buffer.concat([...emptyFrames(EMPTY_FRAMES.stopSign), frame]);
}

/**
 * Decodes the messages in a connection's byte stream, however it is split into chunks. To inspect the
 * messages of servers with a `clusterName`, create a `MessageReader<T, ClusterMessage<T>>`.
 */
export class MessageReader<T, Read extends ClusterMessage<T> = Message<T>> {
  readonly #codec: EntryCodec<T>;
  readonly #frames = new FrameReader(MAX_PEER_FRAME_BYTES);
  /** The empty frames since the last message. */
  #emptyCount = 0;
  /** The message whose header is in the next frame. */
  #incomplete: ClusterMessage<T> | undefined;

  /** Create one reader per connection. `codec` must match the sender's codec in `encodeMessage`. */
  constructor(codec: EntryCodec<T>) {
    this.#codec = codec;
  }

  /**
   * Consumes the next chunk and returns the messages that it completes, for
   * `omniPaxos.handleIncoming`.
   *
   * Throws `OMNIKV_PROTOCOL` if the bytes were not produced by `encodeMessage`. The reader cannot
   * be used after that: close the connection and reconnect with a new reader. The protocol
   * tolerates the lost messages.
   */
  push(chunk: Uint8Array): Read[] {
    // The frame reader keeps its input, and decoded entries may be views of it.
    this.#frames.push(copyBytes(chunk));
    const messages: Read[] = [];
    for (;;) {
      const frame = this.#frames.next();
      if (frame === undefined) return messages;
      if (frame.kind === 'error') throw noMessage(frame.error.reason);
      if (frame.frameKind === FRAME_KIND.peerMessage && frame.body.length === 0) {
        this.#emptyCount += 1;
        continue;
      }
      const message = this.#decode(frame.frameKind, frame.body);
      if (this.#emptyCount >= EMPTY_FRAMES.header) this.#incomplete = message;
      else messages.push(this.#complete(message) as Read);
      this.#emptyCount = 0;
    }
  }

  #complete(next: ClusterMessage<T>): ClusterMessage<T> {
    const message = this.#incomplete;
    if (message === undefined) return next;
    this.#incomplete = undefined;
    const { body } = next;
    const header = body.kind === 'snapshotChunk' && parseJson(Buffer.from(body.base64, 'base64'));
    if (typeof header !== 'object' || header === null)
      throw noMessage('the header of a message is missing');
    return { ...message, header };
  }

  #decode(frameKind: number, bytes: Uint8Array): ClusterMessage<T> {
    if (frameKind !== FRAME_KIND.peerMessage)
      throw noMessage('the frame is not a protocol message');
    const message = decodePeerMessage(bytes);
    if (!message.ok) {
      const control = decodeControlMessage(bytes);
      if (control.ok) return control.value;
      throw noMessage((control.error.isUnsupported ? message : control).error.reason);
    }
    const body = mapEntries(message.value.body, (entry) => this.#decodeEntry(entry));
    // The program may pass the message on, for example to a worker.
    return { ...message.value, body: withWireForms(body) };
  }

  #decodeEntry(bytes: Uint8Array): T {
    const mustBeStopSign =
      this.#emptyCount % EMPTY_FRAMES.header === EMPTY_FRAMES.stopSign && isWrappedStopSign(bytes);
    try {
      const entry = this.#codec.decode(bytes);
      if (!mustBeStopSign || isStopSign(entry)) return entry;
    } catch (cause) {
      if (!mustBeStopSign) throw noMessage('the codec cannot read an entry', cause);
    }
    throw noMessage('the sender uses withStopSigns, so the codec of this reader needs it too');
  }
}

/** Maps the entries of a message. A new kind that has entries fails to compile in `default`. */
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
    suggestions: ['Give MemoryStorage a sizeOf option that returns codec.encode(entry).length.'],
  });
}

function noMessage(reason: string, cause?: unknown): OmnikvError {
  return new OmnikvError('OMNIKV_PROTOCOL', reason, {
    suggestions: ['Close this connection and reconnect with a new MessageReader.'],
    cause,
  });
}
