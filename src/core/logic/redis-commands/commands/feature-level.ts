/** The command with which `omnikv restart redis` raises the feature level. */

import { HIGHEST_AUTOMATIC_LEVEL } from '../../kv/model/format-constants.js';
import { HIDDEN } from '../batch/hidden-commands.js';
import type { ArgumentCursor } from '../model/argument-cursor.js';
import { hiddenCommand, type Context } from '../model/command.js';
import type { Reply } from '../model/reply.js';
import { checkWriter } from '../model/rights.js';

export const RAISED_LEVEL = HIGHEST_AUTOMATIC_LEVEL;

function raiseLevel(_args: ArgumentCursor, context: Context): Reply {
  checkWriter(context.rights);
  context.requireLevel(RAISED_LEVEL);
  return Math.max(context.level, RAISED_LEVEL);
}

export const LEVEL_COMMAND = hiddenCommand(HIDDEN.raiseLevel, raiseLevel);
