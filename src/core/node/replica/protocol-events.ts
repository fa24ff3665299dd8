/** What a change of the leader, the quorum or the members means for a replica's pending writes. */

import type { ProtocolEvent } from '../../log/omnipaxos/omnipaxos.ts';
import type { ReplicaParts } from './replica-parts.ts';

/** Handles the protocol's new events, and passes them to the host. Returns false if there are none. */
export function handleEvents(parts: ReplicaParts): boolean {
  const events = parts.consensus.takeEvents();
  for (const event of events) handleEvent(parts, event);
  return events.length > 0;
}

/**
 * Proposes or forwards the pending writes again, because they may have been lost. Each keeps its
 * identity, so a second copy has no effect (H12).
 */
export function repeatPending(parts: ReplicaParts): void {
  const { consensus, proposer, options } = parts;
  proposer.repeatPending();
  if (consensus.getCurrentLeader()?.pid !== options.pid) {
    proposer.forwardAgain(parts.nowMs(), parts.roundTripMs);
  }
}

function handleEvent(parts: ReplicaParts, event: ProtocolEvent): void {
  const { pid, handlers } = parts.options;
  parts.protocolLog.write(event);
  parts.snapshots?.handleEvent(event);
  switch (event.kind) {
    case 'leaderKnown':
      // The entry that sets the capacities of the deduplication tables must be the first of a new
      // log, because no write can be applied without them (C3).
      if (event.ballot.pid === pid) parts.proposer.proposeLimits();
      repeatPending(parts);
      parts.preference.leaderKnown(event.ballot);
      break;
    case 'quorumLost':
      // The pending entries may still be decided later, so their outcome is unknown (H11).
      parts.endPending('the leader lost its quorum before the request was decided');
      break;
    case 'configurationEntered':
      if (event.configuration.members.includes(pid)) break;
      // A removed node can no longer propose, but a member may still decide its entries (H11).
      parts.endPending('this node was removed before the request was decided');
      break;
    case 'becameLeader':
    case 'ready':
    case 'tookOver':
    case 'lostLeadership':
    case 'quorumBack':
    case 'logsDiffer':
    case 'decidedTransfer':
    case 'snapshotOffered':
      break;
  }
  handlers.onEvent?.(event);
}
