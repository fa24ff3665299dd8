/**
 * What the replica needs of the protocol: exactly the methods of `OmniPaxos` that it calls.
 *
 * Log entries are encoded commands. The short list keeps the replica testable against a scripted
 * log, and shows at a glance what the replica uses.
 */

import type { OmniPaxos } from '../../omnipaxos/omnipaxos.js';

export type { OmniPaxosStatus } from '../../omnipaxos/omnipaxos.js';

export type Consensus = Pick<
  OmniPaxos<Uint8Array>,
  | 'appendAll'
  | 'appendNow'
  | 'compact'
  | 'installSnapshot'
  | 'reconfigure'
  | 'refusal'
  | 'canReplicateMore'
  | 'handleIncoming'
  | 'tick'
  | 'quietTicks'
  | 'reconnected'
  | 'disconnected'
  | 'hasUnflushed'
  | 'durable'
  | 'requestRead'
  | 'handOver'
  | 'takeOutgoingMessages'
  | 'takeReadyReads'
  | 'takeEvents'
  | 'readDecided'
  | 'getDecidedIdx'
  | 'getAcceptedIdx'
  | 'getCompactedIdx'
  | 'getConfiguration'
  | 'getCurrentLeader'
  | 'routesToLeader'
  | 'status'
>;
