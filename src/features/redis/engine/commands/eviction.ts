/** The command with which a gateway reads the eviction policies, for INFO and CONFIG GET. */

import { EVICTION_POLICIES } from '../../../../core/store/kv/model/eviction.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { EVICTED_SETTING } from '../../../../core/store/kv/redis/eviction.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import { hiddenCommand, type Context } from '../model/command.ts';
import type { Reply } from '../model/reply.ts';
import { currentValue, STORED_SETTINGS } from '../model/stored-settings.ts';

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
