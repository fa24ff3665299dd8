/**
 * Converts between protocol messages and the frames on peer links.
 *
 * The messages of one event loop turn are sent with one write per peer. A frame that cannot be
 * decoded closes its connection, and never reaches the replica (N5).
 */

import type { Message } from '../../log/omnipaxos/model/messages.ts';
import { MAX_PEER_SEND_BUFFER_BYTES, SNAPSHOT_CHUNK_BYTES } from '../../base/limits.ts';
import type { Replica } from '../replica/replica.ts';
import type { PeerLinks } from '../../transport/peer-links.ts';
import {
  decodeRelay,
  encodeRelay,
  PROTOCOL_VERSIONS,
  type RelayFrameKind,
  type RelayMessage,
  type SideMessage,
} from '../../store/wire/index.ts';
import {
  decodePeerMessage,
  encodePeerMessage,
  SUMMARY_VERSION,
  WrittenEntries,
} from '../../log/wire/peer-codec.ts';
import { versionOfRequest } from '../../store/wire/requests.ts';

type Links = Pick<
  PeerLinks,
  'send' | 'queue' | 'flush' | 'rejectFrame' | 'speaks' | 'waitingBytes'
>;

/** Sends immediately, so that the followers start their disk writes before the leader does (P5). */
export function sendToPeers(links: Links, messages: readonly Message<Uint8Array>[]): void {
  const written = new WrittenEntries();
  for (const message of messages) {
    const isTooOld = message.summary !== undefined && !links.speaks(message.to, SUMMARY_VERSION);
    const sent = isTooOld ? { ...message, summary: undefined } : message;
    links.queue(message.to, encodePeerMessage(sent, written));
  }
  links.flush();
}

export function receiveFromPeer(
  { links, replica }: { readonly links: Links; readonly replica: Pick<Replica, 'handleIncoming'> },
  from: number,
  body: Uint8Array,
): void {
  const message = decodePeerMessage(body);
  if (message.ok) replica.handleIncoming(message.value);
  else links.rejectFrame(from, message.error.reason);
}

/**
 * A relayed response below this size is always sent, because a rejection would be as long (R3). The
 * relaying node treats the rejection of a write as an unknown outcome, so its client retries.
 */
const SMALL_ANSWER_BYTES = 4 * 1024;
/** Relaying may use this part of the send buffer, so it cannot crowd out the protocol (R3). */
const RELAY_SHARE_BYTES = MAX_PEER_SEND_BUFFER_BYTES / 4;

/** Queues a relay or snapshot message, to be written with the rest of this turn's output (X7). */
export function sendRelay(links: Links, to: number, message: SideMessage): void {
  // Drop what an older peer would close the connection over (N5). After a timeout, the request goes
  // to another peer.
  if (message.kind === 'request' && !links.speaks(to, versionOfRequest(message.request.body)))
    return;
  const frame = encodeRelay(message);
  const isHeldUp = frame.length > SMALL_ANSWER_BYTES && links.waitingBytes(to) > RELAY_SHARE_BYTES;
  const isAnswer = message.kind === 'reply';
  links.send(to, isAnswer && isHeldUp ? encodeRelay(askAgain(message.reply.id)) : frame);
  // Flush now, because the next chunk is not read until the kernel has accepted this one.
  if (message.kind === 'chunk') links.flush();
}

export function canRelayTo(links: Links, to: number): boolean {
  return links.speaks(to, PROTOCOL_VERSIONS.lowest) && links.waitingBytes(to) <= RELAY_SHARE_BYTES;
}

/** Keeps at most two chunks queued in a link, because heartbeats must wait behind them (X9). */
export function canSendChunkTo(links: Links, to: number): boolean {
  return links.waitingBytes(to) < SNAPSHOT_CHUNK_BYTES;
}

export function receiveRelay(
  {
    links,
    replica,
  }: { readonly links: Links; readonly replica: Pick<Replica, 'handleSideMessage'> },
  from: number,
  { kind, body }: { readonly kind: RelayFrameKind; readonly body: Uint8Array },
): void {
  const message = decodeRelay(kind, body);
  if (message.ok) replica.handleSideMessage(from, message.value);
  else links.rejectFrame(from, message.error.reason);
}

function askAgain(id: number): RelayMessage {
  const refusal = {
    code: 'OMNIKV_OVERLOADED',
    message: 'too many responses are queued for the relaying node',
    leader: 0,
  } as const;
  return { kind: 'reply', reply: { id, body: { kind: 'refused', ...refusal } } };
}
