/** The building blocks of the scenarios. */

import type { NextMembers } from '../../src/core/log/omnipaxos/reconfiguration.ts';
import type { MessageKind } from './model/scenario.ts';

export const HEARTBEATS: readonly MessageKind[] = ['heartbeatRequest', 'heartbeatReply'];
export const REJECTIONS: readonly MessageKind[] = ['notAccepted', 'prepareRequest'];
/** These only speed up or repeat what other messages do, so most scenarios lose them. */
export const HINTS = [...HEARTBEATS, ...REJECTIONS];
export const TRANSFERS: readonly MessageKind[] = ['decidedRequest', 'decidedEntries'];

/** What a scenario has unless it says otherwise. */
export const USUAL = { memberCount: 3, firstEntries: 0, lost: HINTS };

/** Blank servers of the log library. The other scenarios begin with a quorum, as the nodes do. */
export const FOUNDING = { ...USUAL, isFounding: true };

export function to(...members: number[]): NextMembers {
  return { members };
}
