/**
 * Pure functions that decide the leader's next change of the members or of the roster (the
 * replicated list of nodes and their addresses).
 */

import {
  invitationOf,
  type AccessState,
  type RosterNode,
} from '../../../core/store/kv/model/access.ts';
import type { AccessChange } from '../../../core/store/kv/operations/access.ts';
import type { Configuration } from '../../../core/base/membership.ts';

/** An invited node that runs and asks to be admitted. */
export interface Candidate {
  readonly pid: number;
  readonly address: string;
  /** The member that leaves when this node enters. */
  readonly replaces: number | undefined;
  readonly hasCaughtUp: boolean;
}

export interface Admission {
  readonly members: readonly number[];
  /** The highest id that any member has ever had. */
  readonly lastPid: number;
  /** The members and all joining nodes, with their addresses. */
  readonly nodes: readonly RosterNode[];
  /** In order of id, and never empty. */
  readonly candidates: readonly Candidate[];
}

/** Returns the next members, or undefined to wait. */
export type AdmissionPolicy = (admission: Admission) => readonly number[] | undefined;

/**
 * Admits the candidates that have caught up. One that has not holds back those with higher ids,
 * because it could never enter after them (M5).
 */
export const admitInOrder: AdmissionPolicy = ({ members, candidates }) => {
  const firstBehind = candidates.findIndex(({ hasCaughtUp }) => !hasCaughtUp);
  const entering = firstBehind < 0 ? candidates : candidates.slice(0, firstBehind);
  if (entering.length === 0) return undefined;
  const staying = members.filter((pid) => !entering.some(({ replaces }) => replaces === pid));
  return [...staying, ...entering.map(({ pid }) => pid)];
};

/**
 * Returns the next entry that the roster needs, if any. The caller leads `configuration`, so the
 * entry is decided by its members. That proves that they no longer need a node that has left (M8).
 */
export function nextRosterChange(
  state: AccessState,
  configuration: Configuration,
  addressOf: (pid: number) => string | undefined,
): AccessChange | undefined {
  const { members, lastPid } = configuration;
  if (state.lastPid === 0) {
    const usesNetwork = members.some((pid) => addressOf(pid) !== undefined);
    return usesNetwork ? { kind: 'roster', members } : undefined;
  }
  for (const { pid, standing, address: logged } of state.nodes) {
    const isWithdrawn = standing === 'invited' && invitationOf(state, pid) === undefined;
    if (!members.includes(pid) && (pid <= lastPid || isWithdrawn)) return { kind: 'remove', pid };
    const address = addressOf(pid);
    if (address !== undefined && address !== logged) return { kind: 'address', pid, address };
  }
  return undefined;
}
