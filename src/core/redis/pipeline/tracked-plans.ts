/** Marks the plans of a connection that has client tracking on. */

import type { Arguments } from '../../keyspace/model/command.js';
import type { Connection, ReadTracker } from '../model/connection.js';
import { encodeReply } from '../model/encode-reply.js';
import type { Plan } from './plan.js';

/**
 * Call this for each command as soon as it has been planned. CLIENT CACHING is answered here, because
 * as a task it would cost its pipeline a round trip for every cached read.
 */
export function withTracking(
  plan: Plan,
  args: Arguments,
  tracker: ReadTracker,
  { lastCommand, protocol }: Connection,
  isInMulti: boolean,
): Plan {
  const isClientCommand = lastCommand.startsWith('client|');
  const isAccepted = typeof plan === 'object' || plan.startsWith('+');
  if (lastCommand === 'client|caching' && isAccepted) {
    const reply = tracker.choose(args[2]!, isInMulti);
    return isInMulti ? plan : encodeReply(reply, protocol);
  }
  const isTracked = tracker.tracksNext(isInMulti || (isClientCommand && isAccepted));
  if (typeof plan === 'object' && plan.kind === 'step') plan.isTracked = isTracked;
  return plan;
}
