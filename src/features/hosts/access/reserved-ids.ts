/** Once the log gives out ids, a node with any other id might share it with another host (M15). */

import type { AccessState } from '../../../core/store/kv/model/access.ts';
import type { Refusal } from '../../../core/node/replica/requests/request.ts';

/** What the node that is asked for a change of the members knows. */
interface NodeView {
  readonly state: Pick<AccessState, 'lastPid' | 'nodes'>;
  readonly members: readonly number[];
  readonly isServing: boolean;
  readonly hasAppliedAll: boolean;
  readonly leader: number;
}

/**
 * Rejects members whose ids this node does not know. The rejection is final only from a leader that
 * has applied its log. Any other node, above all the new one, may not have reached the reservation.
 */
export function checkReservedIds(next: readonly number[], view: NodeView): Refusal | undefined {
  const { state, members, leader } = view;
  if (state.lastPid === 0) return undefined;
  const stranger = next.find((pid) => {
    return !members.includes(pid) && !state.nodes.some((node) => node.pid === pid);
  });
  if (stranger === undefined) return undefined;
  if (!view.isServing) {
    const message = 'only a serving leader can change the members';
    return { code: 'OMNIKV_NOT_LEADER', message, leader };
  }
  if (!view.hasAppliedAll) {
    const message = 'the leader is still applying its log';
    return { code: 'OMNIKV_MEMBERS_BEHIND', message, leader };
  }
  const message = `cannot add node ${stranger}: its id is not reserved in the log; to abandon it: omnikv member remove ${stranger}`;
  return { code: 'OMNIKV_MEMBER_ID_USED', message, leader };
}
