/** The options of a replica, and the callbacks through which it reports to its host. */

import type { Audience } from '../../base/advice/index.ts';
import type { Message } from '../../log/omnipaxos/model/messages.ts';
import type { ProtocolEvent } from '../../log/omnipaxos/omnipaxos.ts';
import type { Storage } from '../../log/omnipaxos/model/storage-port.ts';
import type { DiskRoom, SpareDisk } from '../../log/storage/directory/disk-reserve.ts';
import type { KeptLog } from '../../log/storage/kept/kept-log.ts';
import type { SideMessage } from '../../store/wire/relay-codec.ts';
import type { MachineContext, MachinePort, RedisContext, RedisPort } from './feature-ports.ts';
import type { Consensus } from './ports/consensus.ts';
import type { MemoryBudget } from './requests/headroom.ts';
import type { TableLimits } from './requests/proposer.ts';
import type { ReturnTiming } from './requests/return-wait.ts';
import type { SnapshotSettings } from './snapshot/snapshots.ts';
import type { ReplicaPorts } from './ports/replica-ports.ts';
import type { StateMachine } from './ports/state-machine.ts';
import type { DowntimePorts } from './time/last-reading.ts';
import type { ChangeHistorySizes } from './watch/change-history.ts';

export interface ReplicaHandlers {
  /** Receives the protocol messages that are ready to send, each to the node in its `to`. */
  readonly onMessages: (messages: readonly Message<Uint8Array>[]) => void;
  /** Sends a relayed request or response (X7), or a message of a snapshot transfer. */
  readonly onRelay: (to: number, message: SideMessage) => void;
  /** Called with each protocol event after the replica has handled it. */
  readonly onEvent?: (event: ProtocolEvent) => void;
  /**
   * Called before each input other than a client's request, and before the work at the end of an
   * event loop turn, so that a sleeping host can first deliver skipped ticks.
   */
  readonly onInput?: () => void;
  /** Called after the last response of an event loop turn, which is the time to flush sockets. */
  readonly onTurnEnd: () => void;
  /** The leader, which may be this node, will be silent for this long. 0 ends that time (G13). */
  readonly onBusy?: (leader: number, forMs: number) => void;
  /** Called once on a fatal error. The replica has stopped, and its host must stop too (D17). */
  readonly onFatal: (error: unknown) => void;
}

export interface ReplicaOptions {
  readonly pid: number;
  /** The protocol instance, which must have been built on `storage`. */
  readonly consensus: Consensus;
  readonly storage: Storage<Uint8Array>;
  readonly stateMachine: StateMachine;
  readonly ports: ReplicaPorts;
  readonly handlers: ReplicaHandlers;
  /** Builds the Redis port of a store. If undefined, the replica rejects Redis requests. */
  readonly redis: ((context: RedisContext) => RedisPort) | undefined;
  /** Builds the port that a user's machine needs. The store ignores it. */
  readonly machine: ((context: MachineContext) => MachinePort) | undefined;
  /** Returns which writes the free disk space allows (D19). Default: all of them. */
  readonly diskRoom?: () => DiskRoom;
  /** Returns the disk space that a large Redis command may use. Default: no limit. */
  readonly spareDisk?: () => SpareDisk | undefined;
  /** If omitted, an archive can read no compacted entry. */
  readonly keptLog?: KeptLog;
  /** Returns how much the log may grow until `diskRoom` is `none`. Default: no limit. */
  readonly freeLogBytes?: () => number;
  /** Returns how much memory the state may use (R12). Default: no limit. */
  readonly memoryBudget?: () => MemoryBudget;
  /**
   * The first id for relayed requests. It must be far from the ids of every earlier run of this
   * node, so that a late response cannot match a new request (X7).
   */
  readonly firstRelayId: number;
  /**
   * Returns false if the peer does not support relayed requests, or its send buffer is full.
   * Default: always true.
   */
  readonly canRelayTo?: (pid: number) => boolean;
  /** Returns false while a snapshot chunk would delay heartbeats to the peer. Default: true. */
  readonly canSendChunkTo?: (pid: number) => boolean;
  /** The protocol version of a peer, or undefined if its link has closed. Default: every peer is current. */
  readonly versionOf?: (pid: number) => number | undefined;
  /** The reader of the advice in rejections. Default: a user at a shell. */
  readonly audience?: Audience;
  /**
   * The Unix time, which the leader records in the log for a restore from backup and for a user's
   * machine. Default: 0.
   */
  readonly wallMs?: () => number;
  /** If omitted, log time advances only while a leader serves, so outages prolong TTLs (V4). */
  readonly downtime?: DowntimePorts | undefined;
  /** If omitted, priorities only break ties in an election, and never move a leader (E16). */
  readonly leaderReturn?: ReturnTiming | undefined;
  /** The interval at which the host calls `tick`. Default: `TICK_MS`. */
  readonly tickMs?: number;
  /** Default: `REDIS_SLICE_EFFECTS`. The simulator uses less, because its commands are small. */
  readonly redisSliceEffects?: number;
  /** How much history the node keeps for watches. */
  readonly historySizes?: ChangeHistorySizes;
  /** If omitted, the log is never compacted, and a log that refers to a snapshot cannot be used. */
  readonly snapshots?: SnapshotSettings | undefined;
  /**
   * The capacities of the deduplication tables, which this node puts in the first entry of a new
   * log, if it is the first leader.
   */
  readonly tableLimits?: TableLimits;
}
