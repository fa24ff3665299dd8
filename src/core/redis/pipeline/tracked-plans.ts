/** Marks the plans of a connection that has client tracking on. */

import type { Arguments } from '../../keyspace/model/command.js';
import type { Connection, ReadTracker } from '../model/connection.js';
import { encodeReply } from '../model/encode-reply.js';
import type { Command } from './command-table.js';
import type { Plan } from './plan.js';

/**
 * Call this for each command as soon as it has been planned. CLIENT CACHING is answered here, because
 * as a task it would cost its pipeline a round trip for every cached read.
 */
export function withTracking<C>(
  plan: Plan,
  { command, args }: { readonly command: Command<C> | undefined; readonly args: Arguments },
  tracker: ReadTracker,
  { protocol }: Connection,
  isInMulti: boolean,
): Plan {
  const isAccepted = typeof plan === 'object' || plan.startsWith('+');
  const role =
    isAccepted && command?.kind === 'connection' ? command.trackingRole?.(args) : undefined;
  if (role === 'chooses') {
    const reply = tracker.choose(args[2]!, isInMulti);
    return isInMulti ? plan : encodeReply(reply, protocol);
  }
  const isTracked = tracker.tracksNext(isInMulti || role !== undefined);
  if (typeof plan === 'object' && plan.kind === 'step') plan.isTracked = isTracked;
  return plan;
}
