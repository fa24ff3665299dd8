/**
 * Shows the invariants what a client was answered: a promise from then on.
 */

import type { ClientRequest, ServerReplyBody } from '../../wire/index.js';
import type { Invariants } from './invariants.js';
import type { ObservedNode } from './observed-node.js';

/** To be called when the request is sent: what is decided by then must show in a read. */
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
