/**
 * Which messages of the protocol a node takes now. Messages may be lost anyway (N9), so the others
 * are simply dropped.
 */

import type { Message } from '../omnipaxos/model/messages.js';
import type { DiskRoom } from '../storage/directory/disk-reserve.js';
import type { Consensus } from './ports/consensus.js';
import type { Proposer } from './requests/proposer.js';

export interface MessageGateOptions {
  readonly consensus: Pick<Consensus, 'status' | 'getAcceptedIdx'>;
  readonly proposer: Pick<Proposer, 'proposeLimits'>;
  readonly diskRoom: () => DiskRoom;
  /** See `Snapshotter.leavesRoomForLog`. */
  readonly snapshotLeavesRoom: () => boolean;
  /** False for a node that is about to stop (E8). */
  readonly mayLead: () => boolean;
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
        // The limits must be the first entry of the log (C3).
        const { role, phase } = this.#options.consensus.status();
        if (role !== 'leader' || phase !== 'accept') return false;
        this.#options.proposer.proposeLimits();
        return this.#options.consensus.getAcceptedIdx() > 0;
      }
      case 'handOver':
        return this.#options.mayLead() && this.#options.diskRoom() === 'enough';
      case 'acceptSync':
      case 'acceptDecide':
      case 'decidedEntries':
        // Without room a node looks like a slow peer, and the quorum goes on without it. What a delete is, only a leader
        // looks at (D19).
        return body.entries.length === 0 || this.#hasRoomForLog;
      default:
        return true;
    }
  }

  get #hasRoomForLog(): boolean {
    return this.#options.diskRoom() !== 'none' && this.#options.snapshotLeavesRoom();
  }
}
