/** The setting `maxmemory-policy`. It shows the policy of one database, and sets those of all. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { OmnikvError } from '../../../base/errors.js';
import { CommandError } from '../../../logic/redis-commands/model/errors.js';
import {
  EVICTION_POLICIES,
  isEvictionPolicy,
  type EvictionPolicy,
} from '../../../logic/kv/model/eviction.js';
import { isUnknownOutcome, replyOfFailure } from '../requests/failures.js';
import type { ClientState } from './client-state.js';
import { readFigures, type Figures } from './figures.js';

export function policyOf({ eviction }: Figures, db: number): EvictionPolicy {
  return eviction?.policies[db] ?? 'noeviction';
}

export function checkPolicy(value: ByteString): string | undefined {
  if (isEvictionPolicy(value.toLowerCase())) return undefined;
  return `argument(s) must be one of the following: ${EVICTION_POLICIES.join(', ')}`;
}

export async function getPolicy(client: ClientState): Promise<ByteString> {
  const { db } = client;
  return policyOf(await readFigures(client), db);
}

/** A value that changes nothing is not written, so it needs neither an admin nor feature level 5. */
export async function setPolicy(value: ByteString, client: ClientState): Promise<void> {
  const policy = value.toLowerCase() as EvictionPolicy;
  const { usage, eviction } = await readFigures(client);
  const policies = eviction?.policies ?? ['noeviction'];
  if (usage !== undefined && policies.every((each) => each === policy)) return;
  try {
    await client.gateway.cluster.send({
      kind: 'setQuota',
      quotaBytes: undefined,
      eviction: { policy, db: undefined, keepsQuota: true },
    });
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    // An error reply would say that nothing has happened (G5).
    if (isUnknownOutcome(error)) client.abort(error.message);
    throw new CommandError(replyOfFailure(error, { isRead: false }).text);
  }
}
