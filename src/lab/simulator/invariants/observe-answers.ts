/** Passes the responses that clients receive to the invariant checks. */

import type { ClientRequest, ServerReplyBody } from '../../../core/store/wire/index.ts';
import type { Invariants } from './invariants.ts';
import type { ObservedNode } from './observed-node.ts';

/**
 * Call this when a node receives the request. A linearizable read must reflect everything decided
 * by then.
 */
export function observeAnswer(
  invariants: Invariants,
  node: ObservedNode,
  { body: request, isRelayable }: ClientRequest,
): (answer: ServerReplyBody) => void {
  const floorIdx = invariants.decided.length;
  if (request.kind === 'execute') invariants.onRequested(request.command);
  return (answer) => {
    if (request.kind === 'watch' && answer.kind === 'changes') {
      invariants.onChanges(node, request, answer);
    }
    if (request.kind === 'execute' && answer.kind === 'executed') {
      const isPassedOn = isRelayable === true;
      invariants.onAcknowledged(node, request.command, answer.reply, { isPassedOn });
    }
    const isRead = 'consistency' in request && request.consistency === 'linearizable';
    if (isRead && 'appliedIdx' in answer) {
      invariants.onReadAnswered(node, floorIdx, answer.appliedIdx);
    }
  };
}
