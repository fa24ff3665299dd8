/** The commands of streams and their consumer groups. */

import type { Command } from '../../model/command.js';
import { ENTRY_COMMANDS } from './entries.js';
import { PENDING_COMMANDS } from './pending.js';
import { READ_COMMANDS } from './read.js';
import { XGROUP } from './xgroup.js';
import { XINFO } from './xinfo.js';

export const STREAM_COMMANDS: readonly Command[] = [
  ...ENTRY_COMMANDS,
  ...READ_COMMANDS,
  ...PENDING_COMMANDS,
  XGROUP,
  XINFO,
];
