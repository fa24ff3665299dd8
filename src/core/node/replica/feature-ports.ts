/**
 * The two ports through which a replica calls features: one for Redis, and one for the leader of a
 * user's machine. The host passes a function that builds each port, and the replica calls it once.
 *
 * Neither port is needed to apply an entry, so a replica without them still follows every log.
 */

import type { ByteString } from '../../base/codec/byte-string.ts';
import type { Clock, Logger } from '../../base/platform/ports/index.ts';
import type { Storage } from '../../log/omnipaxos/model/storage-port.ts';
import type { DiskRoom, SpareDisk } from '../../log/storage/directory/disk-reserve.ts';
import type { KeptLog } from '../../log/storage/kept/kept-log.ts';
import type { CommandReply, EffectsCommand } from '../../store/kv/operations/command.ts';
import { NO_OBSERVER, type StateObserver } from '../../store/kv/state-observer.ts';
import type { ClientCommand } from '../../store/wire/client-messages.ts';
import type { ReplicaRequest } from '../../store/wire/client-request-codec.ts';
import type { SideMessage } from '../../store/wire/relay-codec.ts';
import type { Authorizer } from './access/authorizer.ts';
import type { RecordedOutcomes } from './outcomes/recorded-outcomes.ts';
import type { Consensus } from './ports/consensus.ts';
import type { StateMachine } from './ports/state-machine.ts';
import type { FeatureLevels } from './requests/feature-levels.ts';
import type { HandOver } from './requests/hand-over.ts';
import type { Disposition } from './requests/leadership.ts';
import type { MemoryGuard } from './requests/memory-guard.ts';
import type { Hold, OverdueReads } from './requests/overdue-reads.ts';
import type { ProposerOptions } from './requests/proposer.ts';
import {
  refuse,
  type Proposal,
  type Read,
  type Refusal,
  type ReplySink,
  type Waiter,
} from './requests/request.ts';
import type { Snapshots } from './snapshot/snapshots.ts';
import type { BusyPeriods } from './time/busy-periods.ts';
import type { LogClock } from './time/log-clock.ts';
import type { Stamps } from './time/stamps.ts';
import type { LongPollsOptions } from './watch/long-polls.ts';

/** What all components of a replica share. Each component's options name the part that it uses. */
export interface ReplicaContext {
  readonly pid: number;
  readonly consensus: Consensus;
  readonly storage: Storage<Uint8Array>;
  readonly keptLog: KeptLog | undefined;
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tickMs: number | undefined;
  /** The first id to use. It is far from the ids of other nodes, and of this node's earlier runs. */
  readonly firstId: number;
  /** The peers to which this node has a link. */
  readonly connected: ReadonlySet<number>;
  readonly diskRoom: () => DiskRoom;
  readonly wallMs: () => number;
  /** The time of arrivals and deadlines, in which long Redis commands do not count (G28). */
  readonly nowMs: () => number;
  readonly roundTripMs: () => number;
  /** Returns true while a snapshot is loading. */
  readonly isLoading: () => boolean;
  /** See `Transfers.isOccupied`. */
  readonly isOccupied: (pid: number) => boolean;
  readonly send: (to: number, message: SideMessage) => void;
  /** Submits a request to this node. A request without a serial number has all rights. */
  readonly submit: (sink: ReplySink, request: ReplicaRequest) => void;
  /** Handles an event unless the replica has stopped, and schedules a turn. */
  readonly input: (handle: () => void) => void;
}

export interface RedisContext extends ReplicaContext {
  readonly authorizer: Authorizer;
  readonly busyPeriods: BusyPeriods;
  readonly levels: FeatureLevels;
  readonly logClock: LogClock;
  readonly stamps: Stamps;
  readonly overdueReads: OverdueReads;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly spareDisk: (() => SpareDisk | undefined) | undefined;
  readonly freeLogBytes: (() => number) | undefined;
  /** See `ReplicaParts.isReadable`. */
  readonly isReadable: () => boolean;
  /** See `Transfers.movedAtMs`. */
  readonly movedAtMs: () => number;
  /** The native writes that are not proposed yet, in order. */
  readonly waitingWrites: () => readonly Proposal[];
}

/** Receives what a Redis command has done to a key, under the name of its key-space event. */
export type CommandListener = (event: string, db: number, key: ByteString) => void;

export interface RedisPort {
  readonly rounds: RedisRounds;
  /** Frees space for native writes, and learns which keys native reads use. */
  readonly eviction: NonNullable<ProposerOptions['eviction']> & {
    noteRead(body: Read['body']): void;
  };
  /** The gateways' long polls. */
  readonly events: LongPollsOptions['redis'];
  /** Whether something waits for a deadline or a tick. */
  readonly isWaiting: boolean;
  /** Whether the next turn would make progress. */
  readonly hasWork: boolean;
  /** See `Replica.flushTimes`. */
  readonly flushTimes: ReadonlyMap<number, number>;
  /** Returns the observer that learns of each change of the state, before the native watches do. */
  observer(): Omit<StateObserver, 'onTicket' | 'onTableReplaced'>;
  watchCommands(listener: CommandListener | undefined): void;
  /** Takes a request that the reader has confirmed. */
  read(read: Read): void;
  /** Asks for the deletion of the keys that a read waits for, at the end of this turn (G14). */
  sweep(hold: Hold): void;
  /** Called after an entry with the effects of Redis commands was applied. */
  onApplied(command: EffectsCommand, reply: CommandReply): void;
  /** Called in every turn, after entries were applied. `snapshotIdx` is that of the newest snapshot. */
  answer(nowMs: number, snapshotIdx: number): void;
  expire(nowMs: number): void;
  /** Rejects everything that has not been appended. */
  refuseWaiting(refusal: Refusal): void;
}

/** Executes the batches of Redis commands that may write, and appends their effects (G9). */
export interface RedisRounds {
  /** The number of batches that are appended but not yet applied. */
  readonly pendingCount: number;
  readonly isWaiting: boolean;
  submit(waiter: Waiter, command: ClientCommand, serial: number | undefined): void;
  /** Runs a round, lets the batches wait, or rejects them. While the log is `reserved`, nothing else may be appended. */
  admit(disposition: Disposition, nowMs: number): 'open' | 'reserved';
  /** Called in every turn, after entries were applied. Returns true if an entry was appended. */
  afterApply(): boolean;
  /** How many TTLs the rounds since the last call have set. */
  takeTtlCount(): number;
  /** Answers the appended batches with "unknown" (H11). */
  endPending(message: string): void;
}

export interface MachineContext extends ReplicaContext {
  readonly outcomes: RecordedOutcomes;
  readonly busyPeriods: BusyPeriods;
  readonly handOver: HandOver;
  readonly snapshots: Snapshots | undefined;
}

/** Lets a leader record in the log what each command of a user's machine does (F6). */
export interface MachinePort {
  /** Whether another turn would make progress. */
  readonly hasWork: boolean;
  /** Called in every turn, after the writes were appended and before they are sent. */
  afterWrites(): void;
}

const NOT_THE_STORE: Refusal = {
  code: 'OMNIKV_WRONG_MACHINE',
  message: 'this cluster runs a machine, not the key-value store',
  leader: 0,
};
const NO_REDIS: Refusal = {
  code: 'OMNIKV_USAGE',
  message: 'this node runs a build of omnikv without Redis, and serves no Redis commands',
  leader: 0,
};

/** Returns the port of a replica that has no Redis. It rejects every Redis request, and evicts no key. */
export function withoutRedis({ machineName }: StateMachine): RedisPort {
  const refusal = machineName === undefined ? NO_REDIS : NOT_THE_STORE;
  const reject = (waiter: Waiter): void => refuse(waiter, refusal);
  const ignore = (): void => undefined;
  return {
    rounds: {
      pendingCount: 0,
      isWaiting: false,
      submit: reject,
      admit: () => 'open',
      afterApply: () => false,
      takeTtlCount: () => 0,
      endPending: ignore,
    },
    eviction: { admit: () => 'admitted', noteRead: ignore },
    events: { count: 0, submit: reject, answer: ignore, rejectAll: ignore },
    isWaiting: false,
    hasWork: false,
    flushTimes: new Map(),
    observer: () => NO_OBSERVER,
    watchCommands: ignore,
    read: reject,
    sweep: ignore,
    onApplied: ignore,
    answer: ignore,
    expire: ignore,
    refuseWaiting: ignore,
  };
}
