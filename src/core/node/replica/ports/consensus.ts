/**
 * The methods of `OmniPaxos` that the replica calls. Log entries are encoded commands.
 *
 * The narrow type lets tests drive the replica with a scripted log.
 */

import type { OmniPaxos } from '../../../log/omnipaxos/omnipaxos.ts';

export type { OmniPaxosStatus } from '../../../log/omnipaxos/omnipaxos.ts';

export type Consensus = Pick<
  OmniPaxos<Uint8Array>,
  | 'appendAll'
  | 'appendNow'
  | 'compact'
  | 'installSnapshot'
  | 'reconfigure'
  | 'narrow'
  | 'narrowingObstacle'
  | 'refusal'
  | 'canReplicateMore'
  | 'paceBytes'
  | 'handleIncoming'
  | 'tick'
  | 'excuseSilence'
  | 'noteTransfer'
  | 'forkedPids'
  | 'quietTicks'
  | 'roundTripTicks'
  | 'reconnected'
  | 'disconnected'
  | 'hasUnflushed'
  | 'durable'
  | 'requestRead'
  | 'handOver'
  | 'resign'
  | 'takeOutgoingMessages'
  | 'takeReadyReads'
  | 'takeEvents'
  | 'readDecided'
  | 'readEntries'
  | 'getPromise'
  | 'getDecidedIdx'
  | 'getAcceptedIdx'
  | 'getCompactedIdx'
  | 'getConfiguration'
  | 'getCurrentLeader'
  | 'routesToLeader'
  | 'status'
>;

export type DecidedLog = Pick<Consensus, 'getCompactedIdx' | 'getDecidedIdx' | 'readDecided'>;
