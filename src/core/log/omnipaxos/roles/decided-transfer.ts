/**
 * Decided transfer: decided entries never change, so any server may send them to any other.
 *
 * A lagging server uses this to catch up before an AcceptSync, or when it has no link to the
 * leader. A server that needs compacted entries is offered a snapshot instead (P9).
 *
 * The message carries the sender's decided round, which is a ballot at least as high as the one
 * that decided the entries, rather than its promise. Sending the promise could spread a failed
 * candidate's ballot through the cluster and depose a healthy leader (X1).
 */

import type { LogIndex, Pid } from '../model/ballot.ts';
import type {
  DecidedEntries,
  DecidedRequest,
  SnapshotInfo,
  SnapshotOffer,
} from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import { MAX_TRANSFER_ENTRIES } from '../../../base/limits.ts';

/**
 * Sends one chunk of decided entries starting at `fromIdx`, if there are any. If they are
 * compacted, or the receiver has none and a snapshot exists, it offers the snapshot instead.
 */
export function sendChunk<T>(context: ProtocolContext<T>, to: Pid, fromIdx: LogIndex): void {
  const { log, transferPace } = context;
  if (fromIdx >= log.decidedIdx) return;
  // An empty server is also offered the snapshot, which is faster than replaying the whole log.
  if (fromIdx < log.compactedIdx || (fromIdx === 0 && log.snapshot !== undefined)) {
    offerSnapshot(context, to);
    return;
  }
  const { decidedIdx, decidedRound } = log;
  const maxBytes = transferPace.maxBytes(to, fromIdx);
  const toIdx = Math.min(decidedIdx, fromIdx + MAX_TRANSFER_ENTRIES);
  const chunk = log.entries(fromIdx, toIdx, maxBytes);
  const endIdx = fromIdx + chunk.length;
  transferPace.sent(to, { endIdx, maxBytes, isFull: endIdx < toIdx });
  // End the chunk at a stop sign, so that the receiver changes configuration one step at a time,
  // with the stop sign at the end of its log (X10).
  const stopSignAt = chunk.findIndex((entry) => log.isStopSign(entry));
  const entries = stopSignAt < 0 ? chunk : chunk.slice(0, stopSignAt + 1);
  context.outbox.send(to, {
    kind: 'decidedEntries',
    firstIdx: fromIdx,
    entries,
    decidedIdx,
    decidedRound,
  });
}

/**
 * Returns undefined if there is no snapshot, or if `compact` has not described it since startup.
 */
export function snapshotOffer<T>(
  { snapshot, decidedIdx, decidedRound }: ReplicatedLog<T>,
  isAnswer: boolean,
): SnapshotOffer | undefined {
  if (snapshot === undefined) return undefined;
  return { kind: 'snapshotOffer', snapshot, isAnswer, decidedIdx, decidedRound };
}

export function offerSnapshot<T>({ log, outbox }: ProtocolContext<T>, to: Pid): void {
  const offer = snapshotOffer(log, true);
  if (offer !== undefined) outbox.send(to, offer);
}

/** Compacts the log, and announces a new snapshot to all peers so that they can compare digests. */
export function compactLog<T>(
  { log, members, outbox }: ProtocolContext<T>,
  snapshot: SnapshotInfo,
  compactedIdx: LogIndex,
): void {
  const isNew = snapshot.snapshotIdx > log.snapshotIdx;
  log.compact(snapshot, compactedIdx);
  const offer = isNew ? snapshotOffer(log, false) : undefined;
  if (offer !== undefined) for (const pid of members.peers) outbox.send(pid, offer);
}

export function handleDecidedRequest<T>(
  context: ProtocolContext<T>,
  from: Pid,
  message: DecidedRequest,
): void {
  // If the requester is ahead, request its entries in turn. Otherwise two servers that each need
  // something from the other could wait forever (X10).
  if (message.fromIdx > context.log.decidedIdx) requestDecided(context, from);
  else sendChunk(context, from, message.fromIdx);
}

/**
 * Installs a chunk. Returns false if it holds nothing new or would leave a gap. The caller requests
 * the next chunk.
 */
export function installChunk<T>(
  context: ProtocolContext<T>,
  from: Pid,
  message: DecidedEntries<T>,
): boolean {
  const { log } = context;
  const endIdx = message.firstIdx + message.entries.length;
  if (message.firstIdx > log.decidedIdx || endIdx <= log.decidedIdx) return false;
  log.installDecided(message, message.decidedRound);
  const isLast = endIdx >= message.decidedIdx;
  context.emit({ kind: 'decidedTransfer', from, toIdx: log.decidedIdx, isLast });
  return true;
}

/** Announces this server's decided index, without any entries. */
export function announceDecidedIdx<T>({ log, outbox }: ProtocolContext<T>, to: Pid): void {
  const { decidedIdx, decidedRound } = log;
  const decided = { firstIdx: decidedIdx, entries: [], decidedIdx, decidedRound };
  outbox.send(to, { kind: 'decidedEntries', ...decided });
}

/**
 * Requests decided entries from a server, unless the reply to an identical request may still be in
 * transit. A slow link would otherwise carry the same chunk repeatedly (L8).
 */
export function requestDecided<T>(context: ProtocolContext<T>, from: Pid): void {
  const { asked, election, log, outbox } = context;
  const fromIdx = log.decidedIdx;
  const last = asked.get(from);
  if (last?.fromIdx === fromIdx && !election.hasAnsweredSince(from, last.round)) return;
  asked.set(from, { fromIdx, round: election.round });
  outbox.send(from, { kind: 'decidedRequest', fromIdx });
}
