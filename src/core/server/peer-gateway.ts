/**
 * The peers' side of a node: messages of the protocol to frames and back.
 *
 * Messages of one turn leave in one write per peer. A body that cannot be decoded closes its
 * connection (N5), and the replica never sees it.
 */

import type { Message } from '../omnipaxos/model/messages.js';
import { MAX_PEER_SEND_BUFFER_BYTES, SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import type { Replica } from '../replica/replica.js';
import type { PeerLinks } from '../transport/peer-links.js';
import {
  decodePeerMessage,
  decodeRelay,
  encodePeerMessage,
  encodeRelay,
  HAND_OVER_VERSION,
  RELAY_VERSION,
  SNAPSHOT_VERSION,
  WrittenEntries,
  type RelayFrameKind,
  type RelayMessage,
  type SideMessage,
} from '../wire/index.js';
import { versionOfRequest } from '../wire/requests.js';

type Links = Pick<
  PeerLinks,
  'send' | 'queue' | 'flush' | 'rejectFrame' | 'versionOf' | 'waitingBytes'
>;

/** Written at once: the followers' disks should start before the leader's own (P5). */
export function sendToPeers(links: Links, messages: readonly Message<Uint8Array>[]): void {
  const written = new WrittenEntries();
  for (const message of messages) {
    if (isUnderstood(links, message)) links.queue(message.to, encodePeerMessage(message, written));
  }
  links.flush();
}

/**
 * An older peer would close the connection over a kind that it does not know (N5). One that lacks entries which are
 * gone here gets them from elsewhere, or catches up when it is upgraded.
 */
function isUnderstood(links: Links, { to, body }: Message<Uint8Array>): boolean {
  if (body.kind === 'handOver') return links.versionOf(to) >= HAND_OVER_VERSION;
  return body.kind !== 'snapshotOffer' || links.versionOf(to) >= SNAPSHOT_VERSION;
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
 * A relayed response below this size always leaves, because a rejection would be just as long (R3).
 * The relaying node treats the rejection of a write as an unknown outcome, so its client asks again.
 */
const SMALL_ANSWER_BYTES = 4 * 1024;
/** Relayed requests must never break the link that carries the protocol (R3). */
const RELAY_SHARE_BYTES = MAX_PEER_SEND_BUFFER_BYTES / 4;

/** Written together with everything else that leaves in this turn (X7). */
export function sendRelay(links: Links, to: number, message: SideMessage): void {
  // An older peer would close the connection over it (N5). Another one is asked after a moment.
  if (message.kind === 'chunkRequest' && links.versionOf(to) < SNAPSHOT_VERSION) return;
  if (message.kind === 'request' && links.versionOf(to) < versionOfRequest(message.request.body))
    return;
  const frame = encodeRelay(message);
  const isHeldUp = frame.length > SMALL_ANSWER_BYTES && links.waitingBytes(to) > RELAY_SHARE_BYTES;
  const isAnswer = message.kind === 'reply';
  links.send(to, isAnswer && isHeldUp ? encodeRelay(askAgain(message.reply.id)) : frame);
  // The next chunk waits until the kernel has taken this one.
  if (message.kind === 'chunk') links.flush();
}

export function canRelayTo(links: Links, to: number): boolean {
  return links.versionOf(to) >= RELAY_VERSION && links.waitingBytes(to) <= RELAY_SHARE_BYTES;
}

/** Heartbeats stand behind what waits in a link: never more than two parts of a snapshot (X9). */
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
    message: 'earlier answers wait',
    leader: 0,
  } as const;
  return { kind: 'reply', reply: { id, body: { kind: 'refused', ...refusal } } };
}
