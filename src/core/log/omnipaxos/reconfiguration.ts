/**
 * Pure functions that validate a membership change and build its stop sign.
 *
 * A decided stop sign cannot be undone: from then on, only the next members can make progress. A
 * change is therefore proposed only if they can form both quorums right now (M6). Each reason for
 * rejecting a change has its own error id.
 */

import { OmnikvError, type ErrorId } from '../../base/errors.ts';
import { MAX_PID } from '../../base/limits.ts';
import { membershipOf, type Configuration, type FlexibleQuorum } from '../../base/membership.ts';
import type { LogIndex, Pid } from './model/ballot.ts';
import { isSameSet } from './narrowing.ts';
import type { StopSign } from './model/stop-sign.ts';

/** The argument of `reconfigure`. */
export interface NextMembers {
  /** All members of the next configuration, including those that stay. */
  readonly members: readonly Pid[];
  /** The quorum sizes. The default is majority quorums. */
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** A string of your choice, which is stored in the stop sign. */
  readonly metadata?: string | undefined;
}

/** The state of the server that is asked to propose the change. */
export interface ProposerState {
  /** True if this server is a ready leader with a quorum, which may be that of the survivors. */
  readonly isServing: boolean;
  /** Set while this server has narrowed its configuration. */
  readonly survivors?: readonly Pid[] | undefined;
  /** True if this server leads and its log already ends in a stop sign. */
  readonly isEnding: boolean;
  readonly acceptedIdx: LogIndex;
  /** True in a rescue of the library, whose leader can append no other entry first (Z27). */
  readonly mayEndEmptyLog?: boolean | undefined;
  /** Whether the server has responded recently and has nearly caught up with the decided log. */
  readonly hasLearned: (pid: Pid) => boolean;
}

const NEW_MEMBER_ADVICE = [
  'Wait until the new members have caught up, or leave out those that are down.',
  "If a new server's peers lack this leader, and it has no clusterName, handOver to one of its peers.",
];

export function checkNextMembers(
  next: NextMembers,
  current: Configuration | undefined,
  state: ProposerState,
): asserts current is Configuration {
  if (current === undefined) throw refusal('OMNIKV_NOT_LEADER', 'this server is not a member');
  if (state.isEnding) {
    throw refusal('OMNIKV_RECONFIGURING', 'another membership change is in progress');
  }
  if (!state.isServing)
    throw refusal('OMNIKV_NOT_LEADER', 'only a serving leader can change the members');
  // A stop sign must not be the first entry. The application reserves that one for the limits that
  // it needs to apply any other (C3).
  if (state.acceptedIdx === 0 && state.mayEndEmptyLog !== true)
    throw refusal('OMNIKV_INVALID_INPUT', 'the log is empty', ['Append an entry first.']);
  checkForm(next);
  if (state.survivors !== undefined && !isSameSet(state.survivors, next.members)) {
    const message = `all members but ${state.survivors.join(', ')} are being abandoned`;
    throw refusal('OMNIKV_RECONFIGURING', message);
  }
  const reused = next.members.filter(
    (pid) => !current.members.includes(pid) && pid <= current.lastPid,
  );
  if (reused.length > 0) {
    const ids = `cannot add ${reused.join(', ')}: new ids must be above ${current.lastPid}`;
    throw refusal('OMNIKV_MEMBER_ID_USED', ids);
  }
  checkQuorums(next, current, state);
}

function checkForm({ members, flexibleQuorum }: NextMembers): void {
  const areIds = members.every((pid) => Number.isInteger(pid) && pid >= 1 && pid <= MAX_PID);
  if (members.length === 0 || !areIds || new Set(members).size !== members.length) {
    throw refusal(
      'OMNIKV_INVALID_INPUT',
      'members must be a non-empty list of distinct, valid ids',
    );
  }
  if (flexibleQuorum === undefined) return;
  const { readQuorumSize, writeQuorumSize } = flexibleQuorum;
  const areSizes = [readQuorumSize, writeQuorumSize].every(
    (size) => Number.isInteger(size) && size >= 1 && size <= members.length,
  );
  if (!areSizes || readQuorumSize + writeQuorumSize <= members.length) {
    throw refusal(
      'OMNIKV_INVALID_INPUT',
      'each quorum size must be between 1 and the number of members, and their sum must exceed it',
    );
  }
}

function checkQuorums(next: NextMembers, current: Configuration, state: ProposerState): void {
  const { readQuorumSize, writeQuorumSize } = membershipWith(next, current.configurationId);
  const behind = next.members.filter((pid) => !state.hasLearned(pid));
  const isNewBehind = behind.some((pid) => !current.members.includes(pid));
  const readyCount = next.members.length - behind.length;
  if (!isNewBehind && readyCount >= Math.max(readQuorumSize, writeQuorumSize)) return;
  throw refusal(
    'OMNIKV_MEMBERS_BEHIND',
    `these servers are unreachable or have not caught up: ${behind.join(', ')}`,
    isNewBehind ? NEW_MEMBER_ADVICE : undefined,
  );
}

/** Builds the stop sign. The caller must have called `checkNextMembers`. */
export function nextConfiguration(
  next: NextMembers,
  { configurationId, lastPid }: Configuration,
  acceptedIdx: LogIndex,
): StopSign {
  const membership = membershipWith(next, configurationId + 1);
  const { metadata } = next;
  return {
    ends: configurationId,
    next: {
      ...membership,
      sinceIdx: acceptedIdx + 1,
      lastPid: Math.max(lastPid, ...membership.members),
    },
    ...(metadata === undefined ? {} : { metadata }),
  };
}

function membershipWith({ members, flexibleQuorum }: NextMembers, configurationId: number) {
  const [pid = 0, ...peers] = members;
  return membershipOf({ configurationId, pid, peers, flexibleQuorum });
}

function refusal(code: ErrorId, message: string, suggestions?: readonly string[]): OmnikvError {
  return new OmnikvError(code, `${message}. Nothing was proposed`, suggestions && { suggestions });
}
