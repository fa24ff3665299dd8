/**
 * Which changes of the members are proposed, and which are refused. Pure functions.
 *
 * A stop sign cannot be taken back: once it is decided, only the next members can go on. So it is proposed only if
 * they can form both quorums now (M6). Each refusal has its own id, and then nothing was proposed.
 */

import { OmnikvError, type ErrorId } from '../errors.js';
import { MAX_PID } from '../limits.js';
import { membershipOf, type Configuration, type FlexibleQuorum } from '../membership.js';
import type { LogIndex, Pid } from './model/ballot.js';
import type { StopSign } from './model/stop-sign.js';

/** What `reconfigure` takes. */
export interface NextMembers {
  /** All of them, those that stay included. */
  readonly members: readonly Pid[];
  /** Default: majorities. */
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** Stands in the stop sign. */
  readonly metadata?: string | undefined;
}

/** How things stand at the server that was asked. */
export interface Standing {
  readonly isServing: boolean;
  /** A stop sign is under way. */
  readonly isEnding: boolean;
  readonly acceptedIdx: LogIndex;
  /** It was heard lately, and had what was decided a while ago. */
  readonly hasLearned: (pid: Pid) => boolean;
}

export function checkNextMembers(
  next: NextMembers,
  current: Configuration | undefined,
  standing: Standing,
): asserts current is Configuration {
  if (current === undefined) throw refusal('OMNIKV_NOT_LEADER', 'this server is no member');
  if (standing.isEnding) {
    throw refusal('OMNIKV_RECONFIGURING', 'another change of the members is under way');
  }
  if (!standing.isServing) throw refusal('OMNIKV_NOT_LEADER', 'only a leader that serves can');
  // As entry 0, the stop sign would take the place of what the owner puts there (C3).
  if (standing.acceptedIdx === 0) throw refusal('OMNIKV_INVALID_INPUT', 'the log is empty');
  checkForm(next);
  const reused = next.members.filter(
    (pid) => !current.members.includes(pid) && pid <= current.lastPid,
  );
  if (reused.length > 0) {
    const ids = `${reused.join(', ')}: new ids begin above ${current.lastPid}`;
    throw refusal('OMNIKV_MEMBER_ID_USED', ids);
  }
  checkQuorums(next, current, standing);
}

function checkForm({ members, flexibleQuorum }: NextMembers): void {
  const areIds = members.every((pid) => Number.isInteger(pid) && pid >= 1 && pid <= MAX_PID);
  if (members.length === 0 || !areIds || new Set(members).size !== members.length) {
    throw refusal('OMNIKV_INVALID_INPUT', 'members are different ids, at least one');
  }
  if (flexibleQuorum === undefined) return;
  const { readQuorumSize, writeQuorumSize } = flexibleQuorum;
  const areSizes = [readQuorumSize, writeQuorumSize].every(
    (size) => Number.isInteger(size) && size >= 1 && size <= members.length,
  );
  if (!areSizes || readQuorumSize + writeQuorumSize <= members.length) {
    throw refusal('OMNIKV_INVALID_INPUT', 'two quorums of these sizes need not meet');
  }
}

function checkQuorums(next: NextMembers, current: Configuration, standing: Standing): void {
  const { readQuorumSize, writeQuorumSize } = membershipWith(next, current.configurationId);
  const behind = next.members.filter((pid) => !standing.hasLearned(pid));
  const isNewBehind = behind.some((pid) => !current.members.includes(pid));
  const readyCount = next.members.length - behind.length;
  if (!isNewBehind && readyCount >= Math.max(readQuorumSize, writeQuorumSize)) return;
  throw refusal('OMNIKV_MEMBERS_BEHIND', `not heard, or without the latest: ${behind.join(', ')}`);
}

/** The caller has checked the members. */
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

function refusal(code: ErrorId, message: string): OmnikvError {
  return new OmnikvError(code, `${message}. Nothing was proposed`);
}
