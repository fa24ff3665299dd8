/**
 * What this node does with requests, by what it knows of the leader. One table:
 *
 * | leader        | link to it | peers reached    | a request …                                     |
 * |---------------|------------|------------------|-------------------------------------------------|
 * | (no member)   |            |                  | OMNIKV_NOT_LEADER at once, naming a member      |
 * | this, ready   |            |                  | is served                                       |
 * | this, not yet |            |                  | waits, then OMNIKV_NOT_LEADER; but a write is   |
 * |               |            |                  | proposed as soon as the log has been adopted    |
 * | another       | up         |                  | OMNIKV_NOT_LEADER at once, naming it            |
 * | another       | down       |                  | waits for an election, then … naming it         |
 * | none          |            | fewer than half  | waits, then OMNIKV_NO_QUORUM                    |
 * | none          |            | enough           | waits, then OMNIKV_NOT_LEADER                   |
 *
 * Because requests wait, clients notice nothing of an election but the time that it takes. Nothing
 * has been proposed yet, so a request that waited too long is refused and never unknown (C6).
 */

import { ELECTION_WAIT_MS, LEADER_LINK_WAIT_MS, QUORUM_WAIT_MS } from '../../limits.js';
import type { Consensus } from '../ports/consensus.js';
import type { Refusal } from './request.js';

export interface LeadershipView {
  readonly pid: number;
  /** Undefined: this node joins, and does not know them yet. */
  readonly members: readonly number[] | undefined;
  /** Other nodes with an open connection. */
  readonly connected: ReadonlySet<number>;
  readonly leader: { readonly pid: number; readonly isReady: boolean } | undefined;
}

export type Disposition =
  | { readonly kind: 'serve' }
  /** Requests older than `timeoutMs` get the refusal. */
  | { readonly kind: 'wait'; readonly timeoutMs: number; readonly refusal: Refusal };

export const SERVE: Disposition = { kind: 'serve' };

/** A leader proposes from its adoption on: only reads must wait until it is ready (Q4). */
export function isAdopted(consensus: Consensus, pid: number): boolean {
  const leader = consensus.getCurrentLeader();
  return leader?.pid === pid && !leader.isReady && consensus.status().phase === 'accept';
}

export function dispositionOf(view: LeadershipView): Disposition {
  const { pid, leader, connected, members = [] } = view;
  if (leader?.pid === pid) {
    if (leader.isReady) return SERVE;
    return wait(ELECTION_WAIT_MS, notLeader('this node leads, but is not ready yet', 0));
  }
  if (leader !== undefined && connected.has(leader.pid)) {
    return wait(0, notLeader(`node ${leader.pid} leads`, leader.pid));
  }
  const reached = members.filter((member) => member === pid || connected.has(member));
  if (!members.includes(pid)) {
    return wait(0, notLeader(`node ${pid} is no member of the cluster`, reached[0] ?? 0));
  }
  if (reached.length * 2 <= members.length) {
    const message = `node ${pid} reaches ${reached.length} of ${members.length} nodes, itself included`;
    return wait(QUORUM_WAIT_MS, {
      code: 'OMNIKV_NO_QUORUM',
      message,
      leader: leader?.pid ?? 0,
    });
  }
  if (leader === undefined) {
    return wait(ELECTION_WAIT_MS, notLeader('no leader is known', 0));
  }
  const message = `node ${leader.pid} leads, and node ${pid} does not reach it`;
  return wait(LEADER_LINK_WAIT_MS, notLeader(message, leader.pid));
}

function wait(timeoutMs: number, refusal: Refusal): Disposition {
  return { kind: 'wait', timeoutMs, refusal };
}

function notLeader(message: string, leader: number): Refusal {
  return { code: 'OMNIKV_NOT_LEADER', message, leader };
}
