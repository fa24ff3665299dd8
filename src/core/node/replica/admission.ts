/**
 * Decides in each turn whether the waiting requests are served, held or rejected, and in which order
 * Redis rounds, clock entries, stamps and writes enter the log.
 */

import type { ReplicaParts } from './replica-parts.ts';
import {
  dispositionOf,
  isAdopted,
  notReady,
  SERVE,
  type Disposition,
} from './requests/leadership.ts';

/**
 * Appends the writes that are waiting, and starts the confirmation of the reads. Returns true if
 * nothing may be appended, because a round of Redis commands waits for the log to be applied. Its
 * effects are valid only for the state from which they were computed (G9).
 */
export function admitRequests(parts: ReplicaParts): boolean {
  const { proposer, logClock } = parts;
  const { rounds } = parts.redis;
  const hasRequests = parts.hasRequests || rounds.isWaiting;
  const disposition = hasRequests ? currentDisposition(parts) : undefined;
  const nowMs = hasRequests ? parts.nowMs() : 0;
  const isDraining = disposition !== undefined && rounds.admit(disposition, nowMs) === 'reserved';
  if (!isDraining) {
    logClock.beforeWrites(proposer.waitingCount > 0, proposer.readsClock);
    if (disposition !== undefined) admitWrites(parts, disposition, nowMs);
    logClock.afterWrites(proposer.takeTtlCount() + rounds.takeTtlCount());
  }
  if (disposition !== undefined) parts.reader.admit(disposition, nowMs);
  return isDraining;
}

/** Puts the leader's Unix time in front of the next writes, once an archive has read the log (Y1). */
export function stampWrites(parts: ReplicaParts): void {
  if (parts.stamps.hasBegun && parts.diskRoom() !== 'none') parts.stamps.beforeWrites();
}

function currentDisposition(parts: ReplicaParts): Disposition {
  const { consensus, slowDisks } = parts;
  if (parts.logClock.isSettling) return notReady(parts.roundTripMs);
  return dispositionOf({
    pid: parts.options.pid,
    members: consensus.getConfiguration()?.members,
    connected: parts.connected,
    leader: consensus.getCurrentLeader() ?? slowDisks.promisedLeader,
    isLeftBehind: slowDisks.isLeftBehind,
    roundTripMs: parts.roundTripMs,
  });
}

function admitWrites(parts: ReplicaParts, disposition: Disposition, nowMs: number): void {
  const { consensus, proposer } = parts;
  const { pid } = parts.options;
  const leader = consensus.getCurrentLeader();
  if (leader !== undefined && leader.pid !== pid) {
    proposer.forwardAgain(nowMs, parts.roundTripMs, parts.transfers.isOccupied(leader.pid));
  }
  const mayPropose = isAdopted(consensus, pid) && !parts.logClock.isSettling;
  const isServed = mayPropose || disposition.kind === 'serve';
  if (isServed && proposer.waitingCount > 0) stampWrites(parts);
  proposer.admit(mayPropose ? SERVE : disposition, nowMs);
}
