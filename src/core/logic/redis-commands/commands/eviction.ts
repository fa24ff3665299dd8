/** The command with which a gateway reads the eviction policies, for INFO and CONFIG GET. */

import { EVICTION_POLICIES } from '../../kv/model/eviction.js';
import { REDIS_DATABASES } from '../../kv/model/format-constants.js';
import { EVICTED_SETTING, parsePolicies, POLICIES_SETTING } from '../../kv/redis/eviction.js';
import { NO_KEYS, readCommand, type Context } from '../model/command.js';
import type { Reply } from '../model/reply.js';

/** Returns the number of evicted keys, and then the number of each database's policy. */
export const EVICTION = 'omnikv.eviction';

function eviction(context: Context): Reply {
  const policies = parsePolicies(context.setting(POLICIES_SETTING));
  const numbers = Array.from({ length: REDIS_DATABASES }, (_, db) =>
    EVICTION_POLICIES.indexOf(policies.get(db) ?? 'noeviction'),
  );
  return [Number(context.setting(EVICTED_SETTING) ?? 0), ...numbers];
}

export const EVICTION_COMMAND = readCommand(EVICTION, 1, (_args, context) => eviction(context), {
  keys: NO_KEYS,
  isInternal: true,
});
