/** The commands that the leader executes. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { inGroup, type Grouped } from '../model/command-groups.ts';
import { withOneShape, type Command } from '../model/command.ts';
import { SCRIPT_COMMANDS } from '../scripting/commands.ts';
import { CONNECTION_COMMANDS } from './connection.ts';
import { DATA_COMMANDS } from './data-commands.ts';
import { FIGURE_COMMANDS } from './figures.ts';
import { FUNCTION_COMMANDS } from './functions/commands.ts';
import { LIBRARY_SERVICES } from './functions/transfer.ts';
import { GATEWAY_SERVICES } from './gateways.ts';
import { HELD_REPLY_COMMANDS } from './held-replies.ts';
import { LOAD_COMMANDS } from './keys/load.ts';
import { QUEUE_COMMANDS } from './keys/queues.ts';
import { NAMED_CLIENT_SERVICES } from './named-clients.ts';
import { PUBSUB_COMMANDS } from './pubsub.ts';
import { REPLACEMENT_COMMANDS } from './replacement.ts';
import { SETTING_COMMANDS } from './settings.ts';
import { SHARED_SCRIPT_SERVICES } from './shared-scripts.ts';
import { COUNTER_SERVICES, SLOWLOG_COMMAND } from './statistics.ts';

/** The commands of Redis. A few of them come with an internal command. */
export const REDIS_COMMANDS: readonly Grouped<Command>[] = [
  ...DATA_COMMANDS,
  ...inGroup('connection', ...CONNECTION_COMMANDS),
  ...inGroup('scripts', ...SCRIPT_COMMANDS, ...FUNCTION_COMMANDS),
  ...inGroup('pubSub', ...PUBSUB_COMMANDS),
  ...inGroup('server', SLOWLOG_COMMAND),
];

const COMMANDS: readonly Command[] = [
  ...REDIS_COMMANDS,
  ...COUNTER_SERVICES,
  ...SHARED_SCRIPT_SERVICES,
  ...NAMED_CLIENT_SERVICES,
  ...SETTING_COMMANDS,
  ...FIGURE_COMMANDS,
  ...GATEWAY_SERVICES,
  ...HELD_REPLY_COMMANDS,
  ...REPLACEMENT_COMMANDS,
  ...LIBRARY_SERVICES,
  ...LOAD_COMMANDS,
  ...QUEUE_COMMANDS,
];

/** Has each name in lower and in upper case, so that the usual spellings need no conversion. */
const BY_NAME = new Map<string, Command>();
for (const command of withOneShape(COMMANDS)) {
  BY_NAME.set(command.name, command).set(command.name.toUpperCase(), command);
}

export function findCommand(name: ByteString): Command | undefined {
  return BY_NAME.get(name) ?? BY_NAME.get(name.toLowerCase());
}
