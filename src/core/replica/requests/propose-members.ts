/** How a replica asks its consensus for other members, and what it answers where that is refused. */

import { errorIdOf, reasonOf, type ErrorId } from '../../errors.js';
import type { Reconfiguration } from '../../wire/client-messages.js';
import type { Consensus } from '../ports/consensus.js';
import type { Refusal } from './request.js';

/** Thrown before anything was proposed. */
const REFUSALS: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_NOT_LEADER',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_MEMBER_ID_USED',
  'OMNIKV_MEMBERS_BEHIND',
  'OMNIKV_INVALID_INPUT',
]);

/**
 * Proposes other members (M6). Returns the refusal; undefined if they were proposed. What has become of that, the
 * configuration in force tells. Any other error ends the node, as everywhere.
 */
export function proposeMembers(
  consensus: Consensus,
  { ends, ...next }: Reconfiguration,
): Refusal | undefined {
  const leader = consensus.getCurrentLeader()?.pid ?? 0;
  const inForce = consensus.getConfiguration();
  const known = inForce?.configurationId ?? 0;
  // A node that joins, or has not heard of the last change: the caller looks for the leader elsewhere.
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
    if (code === undefined || !REFUSALS.has(code)) throw error;
    return { code, message: reasonOf(error), leader };
  }
}
