/**
 * Decodes the bytes that a node receives from its peers, as server/peer-messages.ts does.
 *
 * Each connection has its own frame reader, so the remains of a broken connection are never joined
 * to the next one.
 */

import { MAX_PEER_FRAME_BYTES } from '../../../core/base/limits.ts';
import type { Message } from '../../../core/log/omnipaxos/model/messages.ts';
import {
  decodeRelay,
  isRelayFrameKind,
  type ReceivedSideMessage,
} from '../../../core/store/wire/index.ts';
import { decodePeerMessage } from '../../../core/log/wire/peer-codec.ts';
import { FrameReader } from '../../../core/log/wire/frame-reader.ts';
import { FRAME_KIND, type FrameKind } from '../../../core/log/wire/frame.ts';

export type FromPeer =
  | { readonly kind: 'message'; readonly message: Message<Uint8Array> }
  | { readonly kind: 'relay'; readonly relay: ReceivedSideMessage };

export class PeerReceiver {
  /** The frame reader of each connection. */
  readonly #readers = new Map<number, FrameReader>();
  /** The current connection of each sender. */
  readonly #current = new Map<number, number>();

  /** Returns the messages that this chunk completes. Throws if the stream is damaged. */
  receive(from: number, connection: number, bytes: Uint8Array): FromPeer[] {
    const reader = this.#readerOf(from, connection);
    reader.push(bytes);
    const received: FromPeer[] = [];
    for (let result = reader.next(); result !== undefined; result = reader.next()) {
      if (result.kind === 'error') throw new Error(`from node ${from}: ${result.error.reason}`);
      received.push(decode(from, result.frameKind, result.body));
    }
    return received;
  }

  /** What has arrived of the connection's next frame. */
  openBytes(connection: number): number {
    return this.#readers.get(connection)?.bufferedBytes ?? 0;
  }

  #readerOf(from: number, connection: number): FrameReader {
    let reader = this.#readers.get(connection);
    if (reader !== undefined) return reader;
    const previous = this.#current.get(from);
    if (previous !== undefined) this.#readers.delete(previous);
    this.#current.set(from, connection);
    reader = new FrameReader(MAX_PEER_FRAME_BYTES);
    this.#readers.set(connection, reader);
    return reader;
  }
}

function decode(from: number, kind: FrameKind, body: Uint8Array): FromPeer {
  if (isRelayFrameKind(kind)) {
    const relay = decodeRelay(kind, body);
    if (!relay.ok) throw new Error(`from node ${from}: ${relay.error.reason}`);
    return { kind: 'relay', relay: relay.value };
  }
  if (kind !== FRAME_KIND.peerMessage) throw new Error('not of a peer');
  const message = decodePeerMessage(body);
  if (!message.ok) throw new Error(`from node ${from}: ${message.error.reason}`);
  return { kind: 'message', message: message.value };
}
