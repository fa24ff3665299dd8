/** The command with which `omnikv restart redis` raises the feature level. */

import { HIGHEST_AUTOMATIC_LEVEL } from '../../kv/model/format-constants.js';
import type { ArgumentCursor } from '../model/argument-cursor.js';
import { NO_KEYS, writeCommand, type Context } from '../model/command.js';
import type { Reply } from '../model/reply.js';
import { checkWriter } from '../model/rights.js';

/** Raises the feature level as far as a request can without an admin, and returns that level. */
export const RAISE_LEVEL = 'omnikv.raiselevel';
export const RAISED_LEVEL = HIGHEST_AUTOMATIC_LEVEL;

function raiseLevel(_args: ArgumentCursor, context: Context): Reply {
  checkWriter(context.rights);
  context.requireLevel(RAISED_LEVEL);
  return RAISED_LEVEL;
}

export const LEVEL_COMMAND = writeCommand(RAISE_LEVEL, 1, raiseLevel, {
  keys: NO_KEYS,
  isInternal: true,
});
