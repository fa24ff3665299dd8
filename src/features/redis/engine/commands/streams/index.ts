/** The commands of streams and their consumer groups. */

import type { Command } from '../../model/command.ts';
import { ENTRY_COMMANDS } from './entries.ts';
import { PENDING_COMMANDS } from './pending.ts';
import { READ_COMMANDS } from './read.ts';
import { XGROUP } from './xgroup.ts';
import { XINFO } from './xinfo.ts';

export const STREAM_COMMANDS: readonly Command[] = [
  ...ENTRY_COMMANDS,
  ...READ_COMMANDS,
  ...PENDING_COMMANDS,
  XGROUP,
  XINFO,
];
