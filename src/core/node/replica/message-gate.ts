/**
 * Decides which protocol messages the node can handle now. The others are dropped, which is safe
 * because the protocol tolerates message loss (N9).
 */

import type { Ballot } from '../../log/omnipaxos/model/ballot.ts';
import type { Message } from '../../log/omnipaxos/model/messages.ts';
import type { DiskRoom } from '../../log/storage/directory/disk-reserve.ts';
import type { Consensus } from './ports/consensus.ts';
import type { Proposer } from './requests/proposer.ts';

export interface MessageGateOptions {
  readonly consensus: Pick<Consensus, 'status' | 'getAcceptedIdx'>;
  readonly proposer: Pick<Proposer, 'proposeLimits'>;
  readonly diskRoom: () => DiskRoom;
  /** Returns false if more log would take the disk space that a snapshot in progress needs. */
  readonly snapshotLeavesSpace: () => boolean;
  /**
   * Returns false if the node must not accept a hand-over from the leader of this ballot, because
   * it is about to stop (E8) or could not serve yet (E16).
   */
  readonly mayLead: (ballot: Ballot) => boolean;
}

export class MessageGate {
  readonly #options: MessageGateOptions;

  constructor(options: MessageGateOptions) {
    this.#options = options;
  }

  mayTake(message: Message<Uint8Array>): boolean {
    const { body } = message;
    switch (body.kind) {
      case 'proposalForward': {
        // The entry that sets the capacities of the deduplication tables must precede any forwarded
        // entry, which could not be applied without them (C3).
        const { role, phase } = this.#options.consensus.status();
        if (role !== 'leader' || phase !== 'accept') return false;
        this.#options.proposer.proposeLimits();
        return this.#options.consensus.getAcceptedIdx() > 0;
      }
      case 'handOver':
        return this.#options.mayLead(body.ballot) && this.#options.diskRoom() === 'enough';
      case 'acceptSync':
      case 'acceptDecide':
      case 'decidedEntries':
        // A follower without disk space drops entries, so it looks like a slow peer and the quorum
        // continues without it. Only the leader makes an exception for deletes (D19).
        return body.entries.length === 0 || this.#hasSpaceForLog();
      default:
        return true;
    }
  }

  #hasSpaceForLog(): boolean {
    return this.#options.diskRoom() !== 'none' && this.#options.snapshotLeavesSpace();
  }
}
