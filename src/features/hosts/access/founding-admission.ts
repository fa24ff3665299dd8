/** How the leader admits nodes if it was started with `omnikv run --members` (M14). Pure. */

import { FOUNDER } from '../founding/index.ts';
import { admitInOrder, type AdmissionPolicy } from './roster-plan.ts';

/**
 * Whether no node but the founder has ever been a member, although the list names other nodes.
 * `lastPid` is the highest id that any member has had.
 */
export function isFounding(listed: readonly string[], lastPid: number | undefined): boolean {
  return listed.length > 1 && lastPid === FOUNDER;
}

/**
 * An address identifies a place in the cluster, so a new node replaces the member that has its
 * address. A lone founder admits all other nodes of the list together, because a cluster of two
 * would stop if either node did.
 */
export function admitByAddress(listed: readonly string[]): AdmissionPolicy {
  return ({ members, lastPid, nodes, candidates: all }) => {
    const memberAt = (address: string): number | undefined => {
      return nodes.find((node) => node.address === address && members.includes(node.pid))?.pid;
    };
    // Of two candidates with one address, the earlier one has lost its data since it was heard.
    const candidates = all
      .filter(
        ({ pid, address }) => !all.some((other) => other.address === address && other.pid > pid),
      )
      .map((each) => ({ ...each, replaces: memberAt(each.address) ?? each.replaces }));
    const isCovered = (address: string): boolean => {
      return memberAt(address) !== undefined || candidates.some((each) => each.address === address);
    };
    const areAllReady = listed.every(isCovered) && candidates.every((each) => each.hasCaughtUp);
    if (isFounding(listed, lastPid) && !areAllReady) return undefined;
    return admitInOrder({ members, lastPid, nodes, candidates });
  };
}
