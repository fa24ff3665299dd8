/** What a replica is made of, and whom it tells. */

import type { Message } from '../omnipaxos/model/messages.js';
import type { ProtocolEvent } from '../omnipaxos/omnipaxos.js';
import type { Storage } from '../omnipaxos/model/storage-port.js';
import type { DiskRoom } from '../storage/directory/disk-reserve.js';
import type { SideMessage } from '../wire/relay-codec.js';
import type { Consensus } from './ports/consensus.js';
import type { MemoryBudget } from './requests/memory-guard.js';
import type { TableLimits } from './requests/proposer.js';
import type { SnapshotSettings } from './snapshot/snapshots.js';
import type { ReplicaPorts } from './ports/replica-ports.js';
import type { StateMachine } from './ports/state-machine.js';
import type { HistorySizes } from './watch/change-history.js';

export interface ReplicaHandlers {
  /** Messages that may leave now, each for the node in its `to`. */
  readonly onMessages: (messages: readonly Message<Uint8Array>[]) => void;
  /** A request or an answer to pass on (X7), or a piece of a snapshot. */
  readonly onRelay: (to: number, message: SideMessage) => void;
  /** What happened in the protocol, when the replica has dealt with it. Default: nobody has to know. */
  readonly onEvent?: (event: ProtocolEvent) => void;
  /** Before anything changes: the moment for ticks that have passed meanwhile. Default: none is ever left out. */
  readonly onInput?: () => void;
  /** Every answer of the turn has been given: a good moment to write to sockets. */
  readonly onTurnEnd: () => void;
  /** Called once; the process must then end (D17). */
  readonly onFatal: (error: unknown) => void;
}

export interface ReplicaOptions {
  readonly pid: number;
  /** Built on `storage`. */
  readonly consensus: Consensus;
  readonly storage: Storage<Uint8Array>;
  readonly stateMachine: StateMachine;
  readonly ports: ReplicaPorts;
  readonly handlers: ReplicaHandlers;
  /** See D19. Default: always enough. */
  readonly diskRoom?: () => DiskRoom;
  /** See R12. Default: memory is not limited. */
  readonly memoryBudget?: () => MemoryBudget;
  /**
   * Must be far from the one of every earlier life of this node, so that no relayed id is used
   * twice (X7).
   */
  readonly firstRelayId: number;
  /**
   * False if that peer does not understand relayed requests, or has no room. Default: always true.
   */
  readonly canRelayTo?: (pid: number) => boolean;
  /** False while a part of a snapshot would hold up heartbeats to that peer. Default: always true. */
  readonly canSendChunkTo?: (pid: number) => boolean;
  /** The protocol version of a connected peer. Default: every peer is current, and the level is raised on first need. */
  readonly versionOf?: (pid: number) => number;
  /** The Unix time, which clock entries record for restores. Default: 0. */
  readonly wallMs?: () => number;
  /** The interval at which the owner calls `tick`. Default: `TICK_MS`. */
  readonly tickMs?: number;
  /** How much history the node keeps for watches. */
  readonly historySizes?: HistorySizes;
  /** Without it the log is kept for ever, and a log that names a snapshot cannot be used. */
  readonly snapshots?: SnapshotSettings | undefined;
  /** What this node writes into the first entry of a new log, if it is the one to write it. */
  readonly tableLimits?: TableLimits;
}
