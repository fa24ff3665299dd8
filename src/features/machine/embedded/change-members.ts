/** Drives a membership change to its end, whichever node leads meanwhile. */

import { setTimeout as sleep } from 'node:timers/promises';

import { READ_INDEX } from '../../../core/client/coordination/read-index.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { OmnikvError, UnknownOutcomeError, type ErrorId } from '../../../core/base/errors.ts';
import type { Configuration } from '../../../core/base/membership.ts';
import { askOnce, askStatus } from './node-contact.ts';

export interface MemberChange {
  /** Distinct ids in ascending order. */
  readonly members: readonly number[];
  readonly connector: Connector;
  /** The nodes that may lead. */
  readonly findNodes: () => readonly number[];
  /** Ends the attempts. Its reason is an `OmnikvError`. */
  readonly signal: AbortSignal;
}

interface Leader {
  readonly pid: number;
  readonly configuration: Configuration;
}

const POLL_MS = 25;
/** Rejections that end by themselves, or when a new node has caught up. */
const PASSING: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_NOT_LEADER',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_MEMBERS_BEHIND',
  'OMNIKV_SHUTTING_DOWN',
]);

/** Resolves when a leader of the new members serves, because only then may the others go (M8). */
export async function changeMembers(change: MemberChange): Promise<void> {
  const { members, connector, signal } = change;
  let ends: number | undefined;
  let isInDoubt = false;
  let obstacle = new OmnikvError('OMNIKV_NO_QUORUM', 'no leader has answered');
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if (!isFirst) await sleep(POLL_MS);
    const leader = await findLeader(change, ends ?? 0);
    if (leader === undefined) continue;
    const { configurationId, members: current } = leader.configuration;
    if (current.join() === members.join()) {
      // A leader that is cut off still claims to serve for a moment, although the members may have changed.
      const answer = await askOnce(connector, leader.pid, READ_INDEX, signal);
      if (answer instanceof OmnikvError || answer.kind === 'refused') continue;
      return;
    }
    ends ??= configurationId;
    if (configurationId !== ends) {
      const message = `another call has changed the members to ${current.join(', ')}`;
      throw isInDoubt
        ? new UnknownOutcomeError(message)
        : new OmnikvError('OMNIKV_RECONFIGURING', message);
    }
    const body = { kind: 'reconfigure', ends, members, flexibleQuorum: undefined } as const;
    const answer = await askOnce(connector, leader.pid, body, signal);
    if (answer instanceof OmnikvError || answer.kind !== 'refused') isInDoubt = true;
    else obstacle = new OmnikvError(answer.code, answer.message);
    if (obstacle.code !== 'OMNIKV_NO_QUORUM' && !PASSING.has(obstacle.code)) throw obstacle;
  }
  const ending = signal.reason as OmnikvError;
  if (!isInDoubt) throw ending.code === 'OMNIKV_TIMEOUT' ? obstacle : ending;
  throw new UnknownOutcomeError(
    `the change of the members may have been proposed, and ${ending.message}`,
    {
      suggestions: ['Keep the old and the new members running, and call reconfigure() again.'],
    },
  );
}

/** Returns the first node that serves in configuration `atLeastId` or a later one. */
async function findLeader(
  { connector, findNodes, signal }: MemberChange,
  atLeastId: number,
): Promise<Leader | undefined> {
  // A node that hangs must not delay the result, so the first leader cancels the other requests.
  const found = new AbortController();
  const asking = AbortSignal.any([signal, found.signal]);
  const ask = async (pid: number): Promise<Leader | undefined> => {
    const status = await askStatus(connector, pid, asking);
    const configuration = status instanceof OmnikvError ? undefined : status.leads;
    if (configuration === undefined || configuration.configurationId < atLeastId) return undefined;
    found.abort();
    return { pid, configuration };
  };
  return (await Promise.all(findNodes().map(ask))).find((leader) => leader !== undefined);
}
