/** Marks the plans of a connection that has client tracking on. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../../engine/model/command.ts';
import type { Connection, ReadTracker } from '../model/connection.ts';
import { encodeReply } from '../model/encode-reply.ts';
import type { Command } from './command-table.ts';
import type { Plan, UnitPlan } from './plan.ts';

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
  if (!tracker.tracksNext(isInMulti || role !== undefined)) return plan;
  if (typeof plan === 'string' || plan.kind === 'unit') return tracked(plan);
  // A task that fetches scripts ends with a unit.
  const run: typeof plan.run = () => {
    const outcome = plan.run();
    return typeof outcome === 'string' ? outcome : outcome.then(tracked);
  };
  return { ...plan, run };
}

function tracked(plan: ByteString | UnitPlan): ByteString | UnitPlan {
  if (typeof plan === 'string') return plan;
  plan.isTracked = true;
  if (plan.bodies !== undefined) plan.unit = { ...plan.unit, wantsScriptReads: true };
  return plan;
}
