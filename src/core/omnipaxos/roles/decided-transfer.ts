/**
 * Decided transfer: decided entries never change, so any server may give them to any other.
 *
 * This is how a lagging server catches up before an AcceptSync, or without a link to the leader. Who lacks entries
 * that are gone is offered a snapshot instead (P9).
 * The message carries the source's *decided round*, not its promise: a bare promise would spread a
 * dead candidate's ballot through the cluster and depose a healthy leader (X1).
 */

import type { LogIndex, Pid } from '../model/ballot.js';
import type {
  DecidedEntries,
  DecidedRequest,
  SnapshotInfo,
  SnapshotOffer,
} from '../model/messages.js';
import type { ProtocolContext } from './protocol-context.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import { MAX_TRANSFER_ENTRIES } from '../../limits.js';

/** Sends decided entries from `fromIdx` on, as many as one chunk holds; nothing if there are none. */
export function sendChunk<T>(context: ProtocolContext<T>, to: Pid, fromIdx: LogIndex): void {
  const { log, transferPace } = context;
  if (fromIdx >= log.decidedIdx) return;
  // Who has nothing yet takes in a state faster than all that led to it.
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
  // One configuration ends at a time, and always at the end of the receiver's log (X10).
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

/** Undefined: there is none yet, or the owner has not described it since its start. */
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

/** A new snapshot is shown to all, so that they can compare it with theirs. */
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
  // Two servers may each have what the other lacks: one of them must begin (X10).
  if (message.fromIdx > context.log.decidedIdx) requestDecided(context, from);
  else sendChunk(context, from, message.fromIdx);
}

/**
 * Installs a chunk; the caller asks for the next one. False if it held nothing new, or leaves a
 * gap.
 */
export function installChunk<T>(
  context: ProtocolContext<T>,
  from: Pid,
  message: DecidedEntries<T>,
): boolean {
  const { log } = context;
  const endIdx = message.firstIdx + message.entries.length;
  if (message.firstIdx > log.decidedIdx || endIdx <= log.decidedIdx) return false;
  log.assertDecidedAgree(message);
  log.installDecided(message, message.decidedRound);
  const isLast = endIdx >= message.decidedIdx;
  context.emit({ kind: 'decidedTransfer', from, toIdx: log.decidedIdx, isLast });
  return true;
}

/** "This much is decided here", and no more. */
export function sendNews<T>({ log, outbox }: ProtocolContext<T>, to: Pid): void {
  const { decidedIdx, decidedRound } = log;
  const decided = { firstIdx: decidedIdx, entries: [], decidedIdx, decidedRound };
  outbox.send(to, { kind: 'decidedEntries', ...decided });
}

/** Not while the answer to the same question may be under way: a slow link would carry all of it again (L8). */
export function requestDecided<T>(context: ProtocolContext<T>, from: Pid): void {
  const { asked, election, log, outbox } = context;
  const fromIdx = log.decidedIdx;
  const last = asked.get(from);
  if (last?.fromIdx === fromIdx && !election.hasAnsweredSince(from, last.round)) return;
  asked.set(from, { fromIdx, round: election.round });
  outbox.send(from, { kind: 'decidedRequest', fromIdx });
}
