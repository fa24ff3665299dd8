/** The leader's figures for a gateway's INFO. */

import { RECOVERY_LEVEL, REDIS_DATABASES } from '../../kv/model/format-constants.js';
import { INTERNAL, readCommand, type Command, type Context } from '../model/command.js';
import type { Reply } from '../model/reply.js';
import { EVICTION_COMMAND } from './eviction.js';

/** Returns the bytes that the store uses, and its quota or 0. */
export const USAGE = 'omnikv.usage';
/** Returns, for each database, the number of its keys and of those with a TTL. */
export const KEY_COUNTS = 'omnikv.keycounts';
/** Returns 1 if the cluster can execute the commands of Redis 7.4, and otherwise 0. */
export const IS_UPGRADED = 'omnikv.isupgraded';

function keyCounts(context: Context): Reply {
  return Array.from({ length: REDIS_DATABASES }, (_, index) => {
    if ((context.rights.db ?? index) !== index) return [0, 0];
    const { keyCount, expiringCount } = context.database(index).counts();
    return [keyCount, expiringCount];
  }).flat();
}

export const FIGURE_COMMANDS: readonly Command[] = [
  readCommand(USAGE, 1, (_args, { usage }) => [usage.usedBytes, usage.quotaBytes ?? 0], INTERNAL),
  readCommand(KEY_COUNTS, 1, (_args, context) => keyCounts(context), INTERNAL),
  readCommand(
    IS_UPGRADED,
    1,
    (_args, context) => Number(context.allowsLevel(RECOVERY_LEVEL)),
    INTERNAL,
  ),
  EVICTION_COMMAND,
];
