/** The command with which a gateway reads the eviction policies, for INFO and CONFIG GET. */

import { EVICTION_POLICIES } from '../../kv/model/eviction.js';
import { REDIS_DATABASES } from '../../kv/model/format-constants.js';
import { EVICTED_SETTING } from '../../kv/redis/eviction.js';
import { HIDDEN } from '../batch/hidden-commands.js';
import { hiddenCommand, type Context } from '../model/command.js';
import type { Reply } from '../model/reply.js';
import { currentValue, STORED_SETTINGS } from '../model/stored-settings.js';

function eviction(context: Context): Reply {
  const policies = currentValue(STORED_SETTINGS.policies, context);
  const numbers = Array.from({ length: REDIS_DATABASES }, (_, db) =>
    EVICTION_POLICIES.indexOf(policies.get(db) ?? 'noeviction'),
  );
  return [Number(context.setting(EVICTED_SETTING) ?? 0), ...numbers];
}

export const EVICTION_COMMAND = hiddenCommand(HIDDEN.eviction, (_args, context) =>
  eviction(context),
);
