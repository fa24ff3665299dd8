/** A scenario bounds what may happen in a cluster, but not when or in which order. */

import {
  membershipOf,
  type FlexibleQuorum,
  type Membership,
} from '../../../src/core/base/membership.js';
import type { Pid } from '../../../src/core/logic/omnipaxos/model/ballot.js';
import type { MessageBody } from '../../../src/core/logic/omnipaxos/model/messages.js';
import type { NextMembers } from '../../../src/core/logic/omnipaxos/reconfiguration.js';
import type { Action, Entry } from './inputs.js';

export type MessageKind = MessageBody<Entry>['kind'];
type ByServer<Value> = Readonly<Partial<Record<number, Value>>>;

/** Each tier includes the ones before it. CI runs `quick`, and the release check runs `wide`. */
export const TIERS = ['quick', 'standard', 'wide'] as const;

export interface Scenario {
  readonly tier: (typeof TIERS)[number];
  readonly summary: string;
  /** The first members are the servers 1 to `memberCount`. */
  readonly memberCount: number;
  readonly flexibleQuorum?: FlexibleQuorum;
  /** The further servers, which start as learners, and the peers that each of them knows. */
  readonly joining?: ByServer<readonly Pid[]>;
  /** Before the search begins, server 1 is elected and decides this many entries. */
  readonly firstEntries: number;
  /** A member that receives nothing until then. Its messages stay in the network. */
  readonly lagging?: Pid;
  /** How often each server may do each action. A server that may crash has a slow disk until then. */
  readonly may: Readonly<Partial<Record<Action, ByServer<number>>>>;
  /** Further limits, on all servers together. */
  readonly total?: Readonly<Partial<Record<Action, number>>>;
  /** The changes that a leader may propose. */
  readonly changes?: readonly NextMembers[];
  /** The sets to which a server may narrow its configuration. */
  readonly survivors?: readonly (readonly Pid[])[];
  /** The peers that each server may ask for decided entries at any time. */
  readonly fetches?: ByServer<readonly Pid[]>;
  /** The kinds of message that the network always loses. */
  readonly lost: readonly MessageKind[];
  /** Whether servers may also be told of a new connection at any time. */
  readonly hasReconnections?: boolean;
  /** Whether only one entry fits in a message that has a size limit (L2, L4). */
  readonly hasLargeEntries?: boolean;
}

export function pidsOf({ memberCount, joining = {} }: Scenario): Pid[] {
  return Array.from({ length: memberCount + Object.keys(joining).length }, (_, at) => at + 1);
}

export function firstMembership(scenario: Scenario): Membership {
  const { memberCount, flexibleQuorum } = scenario;
  const peers = pidsOf(scenario).slice(1, memberCount);
  return membershipOf({ configurationId: 1, pid: 1, peers, flexibleQuorum });
}

/** How often the servers do an action before the search begins. Only server 1 does any. */
export function countAtStart(scenario: Scenario, action: Action): number {
  if (action === 'lead') return 1;
  return action === 'append' ? scenario.firstEntries : 0;
}

/** How often a server may do an action, including what it does before the search begins. */
export function limitOf(scenario: Scenario, pid: Pid, action: Action): number {
  return (scenario.may[action]?.[pid] ?? 0) + (pid === 1 ? countAtStart(scenario, action) : 0);
}
