/** Writes protocol events to a server's diagnostic log. */

import { formatBallot } from './model/ballot.ts';
import type { ProtocolEvent } from './omnipaxos.ts';
import type { Clock, Logger } from '../../base/platform/ports/index.ts';

type BallotEvent = Extract<ProtocolEvent, { readonly ballot: unknown }>;

const EVENT_NAMES: Readonly<Record<BallotEvent['kind'], string>> = {
  becameLeader: 'became-leader',
  tookOver: 'took-over',
  ready: 'leader-ready',
  lostLeadership: 'lost-leadership',
  quorumLost: 'quorum-lost',
  quorumBack: 'quorum-back',
  leaderKnown: 'leader-known',
};

/**
 * A `decidedTransfer` event (a peer sent decided entries to this node) is logged at most this
 * often. A node that is not a member yet gets a hundred of them a second, and those lines would
 * push all others out of the size-limited log.
 */
const TRANSFER_LINE_MS = 1_000;

interface LogPorts {
  readonly clock: Clock;
  readonly logger: Logger;
}

export class ProtocolLog {
  readonly #ports: LogPorts;
  #nextTransferAtMs = 0;

  constructor(ports: LogPorts) {
    this.#ports = ports;
  }

  write(event: ProtocolEvent): void {
    if (event.kind === 'decidedTransfer') {
      const nowMs = this.#ports.clock.nowMs();
      if (nowMs < this.#nextTransferAtMs) return;
      this.#nextTransferAtMs = nowMs + TRANSFER_LINE_MS;
    }
    writeLine(this.#ports.logger, event);
  }
}

function writeLine(logger: Logger, event: ProtocolEvent): void {
  switch (event.kind) {
    case 'decidedTransfer':
      logger.info('decided-transfer', { from: event.from, toIdx: event.toIdx });
      return;
    case 'configurationEntered': {
      const { configurationId, members } = event.configuration;
      logger.info('configuration-entered', { configurationId, members: members.join() });
      return;
    }
    case 'logsDiffer':
      logger.warn('logs-differ', { peer: event.pid });
      return;
    case 'snapshotOffered': {
      const { snapshotIdx, digest } = event.offer.snapshot;
      logger.info('snapshot-offered', { from: event.from, snapshotIdx, digest });
      return;
    }
    default:
      logger.info(EVENT_NAMES[event.kind], { ballot: formatBallot(event.ballot) });
  }
}
