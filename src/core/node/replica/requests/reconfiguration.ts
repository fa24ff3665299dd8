/** Proposes a change of the members, and turns the protocol's objections into a rejection (M6). */

import { errorIdOf, reasonOf, type ErrorId } from '../../../base/errors.ts';
import type { Reconfiguration } from '../../../store/wire/client-messages.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { Refusal } from './request.ts';

/** The protocol throws these errors before it proposes anything. Any other error is fatal. */
const MEMBER_REFUSALS: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_NOT_LEADER',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_MEMBER_ID_USED',
  'OMNIKV_MEMBERS_BEHIND',
  'OMNIKV_INVALID_INPUT',
]);

export function proposeMembers(
  consensus: Consensus,
  { ends, ...next }: Reconfiguration,
): Refusal | undefined {
  const leader = consensus.getCurrentLeader()?.pid ?? 0;
  const inForce = consensus.getConfiguration();
  const known = inForce?.configurationId ?? 0;
  // This node is joining or has missed the last change, so the caller should try another node.
  if (inForce === undefined || known < ends) {
    return {
      code: 'OMNIKV_NOT_LEADER',
      message: 'this node does not know the members yet',
      leader,
    };
  }
  if (known > ends) {
    const message = `the members have changed meanwhile: ${inForce.members.join(', ')}`;
    return { code: 'OMNIKV_RECONFIGURING', message, leader };
  }
  try {
    consensus.reconfigure(next);
    return undefined;
  } catch (error) {
    const code = errorIdOf(error);
    if (code === undefined || !MEMBER_REFUSALS.has(code)) throw error;
    return { code, message: reasonOf(error), leader };
  }
}
