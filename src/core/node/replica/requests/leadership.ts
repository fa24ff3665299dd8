/**
 * Decides what this node does with a request, given what it knows about the leader:
 *
 * | leader        | link to it | members reached | the request                                |
 * |---------------|------------|-----------------|--------------------------------------------|
 * | (not member)  |            |                 | OMNIKV_NOT_LEADER at once, naming a member |
 * | this, ready   |            |                 | is served                                  |
 * | this, not yet |            |                 | waits, then OMNIKV_NOT_LEADER; a write is  |
 * |               |            |                 | proposed once the Prepare phase has ended  |
 * | another       | up         |                 | OMNIKV_NOT_LEADER at once, naming it       |
 * | another/none  | down       | half or fewer   | waits, then OMNIKV_NO_QUORUM               |
 * | another       | down       | a majority      | waits, then OMNIKV_NOT_LEADER, naming it   |
 * | none          |            | a majority      | waits, then OMNIKV_NOT_LEADER              |
 *
 * A leader is ready once an accept quorum holds the log that it adopted in the Prepare phase.
 *
 * Because requests wait, clients see an election only as latency. A waiting request has not been
 * proposed, so after its timeout it is rejected, and its outcome is never unknown (C6). A node that
 * its disk has left behind waits only briefly, because the others may not need it to go on (E13).
 */

import { ELECTION_WAIT_MS, LEADER_LINK_WAIT_MS, QUORUM_WAIT_MS } from '../../../base/limits.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { Refusal } from './request.ts';

export interface LeadershipView {
  readonly pid: number;
  /** Undefined if this node is joining and does not know the members yet. */
  readonly members: readonly number[] | undefined;
  /** Other nodes with an open connection. */
  readonly connected: ReadonlySet<number>;
  readonly leader: { readonly pid: number; readonly isReady: boolean } | undefined;
  readonly roundTripMs: number;
  /** Whether a slow flush keeps this node from leading or following. */
  readonly isLeftBehind?: boolean;
}

export type Disposition =
  | { readonly kind: 'serve' }
  /** Requests wait, and are rejected with `refusal` once they are `timeoutMs` old. */
  | { readonly kind: 'wait'; readonly timeoutMs: number; readonly refusal: Refusal };

/** An election spans about four rounds, each of which lasts two round trips on a long link (E9). */
const ELECTION_ROUND_TRIPS = 8;
/** This is long enough to pace the clients' retries during an election among slow disks. */
const LEFT_BEHIND_WAIT_MS = 250;

export const SERVE: Disposition = { kind: 'serve' };

/**
 * Whether this node leads and has finished the Prepare phase, but is not ready yet. It may then
 * propose writes, which follow the adopted log. Reads must wait, because its decided index may
 * still be below what an earlier leader acknowledged (Q4).
 */
export function isAdopted(consensus: Consensus, pid: number): boolean {
  const leader = consensus.getCurrentLeader();
  return leader?.pid === pid && !leader.isReady && consensus.status().phase === 'accept';
}

/** What a leader does with requests until it is ready, and has added the time of an outage. */
export function notReady(roundTripMs: number): Disposition {
  const timeoutMs = ELECTION_WAIT_MS + ELECTION_ROUND_TRIPS * roundTripMs;
  return wait(timeoutMs, notLeader('this node leads, but is not ready yet', 0));
}

export function dispositionOf(view: LeadershipView): Disposition {
  const disposition = byLeader(view);
  if (disposition.kind === 'serve' || view.isLeftBehind !== true) return disposition;
  return wait(Math.min(disposition.timeoutMs, LEFT_BEHIND_WAIT_MS), disposition.refusal);
}

function byLeader(view: LeadershipView): Disposition {
  const { pid, leader, connected, members = [] } = view;
  const extraMs = ELECTION_ROUND_TRIPS * view.roundTripMs;
  if (leader?.pid === pid) return leader.isReady ? SERVE : notReady(view.roundTripMs);
  if (leader !== undefined && connected.has(leader.pid)) {
    return wait(0, notLeader(`node ${leader.pid} leads`, leader.pid));
  }
  const reached = members.filter((member) => member === pid || connected.has(member));
  if (!members.includes(pid)) {
    return wait(0, notLeader(`node ${pid} is not a member of the cluster`, reached[0] ?? 0));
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
    return wait(ELECTION_WAIT_MS + extraMs, notLeader('no leader is known', 0));
  }
  const message = `node ${leader.pid} leads, and node ${pid} does not reach it`;
  return wait(LEADER_LINK_WAIT_MS + extraMs, notLeader(message, leader.pid));
}

function wait(timeoutMs: number, refusal: Refusal): Disposition {
  return { kind: 'wait', timeoutMs, refusal };
}

function notLeader(message: string, leader: number): Refusal {
  return { code: 'OMNIKV_NOT_LEADER', message, leader };
}
