/** An immutable record of the cluster after one step, which is all that the page draws. */

import type { Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../../core/log/omnipaxos/model/messages.ts';
import type { ElectionStatus } from '../../../core/log/omnipaxos/roles/participant-status.ts';

export interface Entry {
  /** Tells two puts of the same key and value apart. */
  readonly id: number;
  readonly key: string;
  readonly value: string;
}

export interface Stored {
  readonly promise: Ballot;
  readonly acceptedRound: Ballot;
  readonly log: readonly Entry[];
}

/** A peer's heartbeat reply that arrived before its round ended. */
export interface Reply extends ElectionStatus {
  readonly pid: number;
}

/** A crashed server has only what its disk holds. */
export interface ServerState extends Stored {
  readonly pid: number;
  /** A candidate is a leader in the Prepare phase. */
  readonly role: 'leader' | 'candidate' | 'follower' | 'recovering' | 'crashed';
  /** Whether the server's last heartbeat round found a leader with a majority. */
  readonly isHappy: boolean;
  /** Whether a majority followed this server in that round. */
  readonly hasQuorum: boolean;
  /** Whether the server is not happy, and has promised no new leader since that round. */
  readonly lacksLeader: boolean;
  /** The highest ballot that its heartbeat rounds have found, which it may not have promised. */
  readonly followed: Ballot;
  /** The round whose replies count now. Undefined while its requests wait for the disk. */
  readonly heartbeatRound: number | undefined;
  /** The replies of its last completed round. */
  readonly lastReplies: readonly Reply[];
  /** The replies of its current round so far. */
  readonly replies: readonly Reply[];
  readonly decidedIdx: number;
  readonly durable: Stored;
  readonly disk: 'idle' | 'syncing' | 'stalled';
}

export interface Packet extends Message<Entry> {
  readonly id: number;
  readonly fate: 'flying' | 'held' | 'delivered' | 'lost';
}

export interface State {
  readonly servers: readonly ServerState[];
  /** The messages that this step delivered or lost, and those in flight in their order of arrival. */
  readonly packets: readonly Packet[];
  readonly cutLinks: readonly string[];
  readonly showsHeartbeats: boolean;
  readonly sentence: string;
  /** The server at which the step happened. */
  readonly actor: number | undefined;
  /** True if nothing more happens until the user acts. */
  readonly isIdle: boolean;
  /** The longest log that any server has ever decided. */
  readonly decided: readonly Entry[];
  readonly violation: string | undefined;
}

/** Whether the server leads, or is a candidate. */
export function hasOwnBallot({ role }: ServerState): boolean {
  return role === 'leader' || role === 'candidate';
}

export function linkBetween(a: number, b: number): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

export function isHeartbeat({ body }: Message<Entry>): boolean {
  return body.kind === 'heartbeatRequest' || body.kind === 'heartbeatReply';
}

/** Returns the entries of `log` that `other` does not have at the same index. */
export function missingFrom(other: readonly Entry[], log: readonly Entry[]): Entry[] {
  return log.filter(({ id }, idx) => other[idx]?.id !== id);
}

export function countDisksWith({ id }: Entry, servers: readonly ServerState[]): number {
  return servers.filter(({ durable }) => durable.log.some((entry) => entry.id === id)).length;
}

/** Applies the decided entries in order. */
export function storeOf({ log, decidedIdx }: ServerState): Map<string, string> {
  return new Map(log.slice(0, decidedIdx).map(({ key, value }) => [key, value]));
}
