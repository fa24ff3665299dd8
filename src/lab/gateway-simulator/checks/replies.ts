/** Invariant 54: a gateway answers every command, and only with an error that has a cause. */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { MarkCounter } from '../../simulator/base/marks.ts';
import { MAX_CLOCK_DRIFT, type GatewayPlan } from '../../simulator/base/plan.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import { LACKS_MEMORY } from '../../simulator/invariants/redis.ts';
import { describeCall, type Call, type Connection } from '../process/connection.ts';
import { isErrorReply, isNullReply } from '../process/resp.ts';

const NO_QUORUM = /^-(?:EXECABORT .*)?(?:NOREPLICAS|MASTERDOWN) /;
const FULL_DISK = /^-(?:EXECABORT .*)?MISCONF /;
const FULL_STORE = /^-(?:EXECABORT .*)?OOM /;
/** Clients send INCRBY without arguments to make a transaction fail. */
const PROVOKED = /^-(?:ERR wrong number of arguments for 'incrby'|EXECABORT .* previous errors)/;
/** The commands of workers wait for the quorum, because an error would end the worker (G31). */
const WAITS_FOR_QUORUM = /^(?:B[LRZ]|FCALL|[PS]?SUBSCRIBE)/;

export function checkErrors(
  connections: readonly Connection[],
  { mayBeFull, cache }: GatewayPlan,
  marks: MarkCounter,
): void {
  for (const call of connections.flatMap(({ calls }) => calls)) {
    const error = [call.reply].flat().find(isErrorReply);
    if (error === undefined || FULL_DISK.test(error) || PROVOKED.test(error)) continue;
    const lacksMemory = cache?.limit === 'memory' && error.includes(LACKS_MEMORY);
    if (mayBeFull && (lacksMemory || FULL_STORE.test(error))) continue;
    const waitedMs = (call.answeredUs - call.arrivedUs) / 1_000;
    const isLate = waitedMs * (1 + MAX_CLOCK_DRIFT) >= DEFAULT_COMMAND_TIMEOUT_MS / 2;
    if (!NO_QUORUM.test(error) || mustWait(call) || !isLate) {
      const what = `was answered after ${Math.round(waitedMs)} ms with ${error}`;
      throw new InvariantViolation(54, `${describeCall(call)} ${what}`);
    }
    marks.hit('command failed for lack of a quorum');
  }
}

/** A subscription waits only until its connection ends, so a shutdown rejects it and then closes. */
function mustWait({ args: [name = ''], connection, answeredUs }: Call): boolean {
  const { process, endedBy, endedUs } = connection;
  const isLast = process.isShuttingDown && endedBy === 'gateway' && endedUs - answeredUs < 1;
  return WAITS_FOR_QUORUM.test(name) && !(isLast && name.endsWith('SUBSCRIBE'));
}

/** Returns the first command on an open connection that has no reply and is no blocking pop. */
export function findUnanswered(connections: readonly Connection[]): Call | undefined {
  return connections
    .flatMap(({ isOpen, calls }) => (isOpen ? calls : []))
    .find(({ reply, args }) => reply === undefined && !/^B[LRZ]/.test(args[0]!));
}

/**
 * Says what a reply promises about the effect of a write. A client repeats a write that its gateway has
 * left unanswered when it closed the connection, so such a write must have no effect either (G6).
 */
export function outcomeOf({ reply, connection }: Call): 'done' | 'rejected' | 'unknown' {
  const isDropped = connection.endedBy === 'gateway' && !connection.process.hasLostOutcome;
  if (reply === undefined) return isDropped ? 'rejected' : 'unknown';
  return isErrorReply(reply) || isNullReply(reply) ? 'rejected' : 'done';
}
