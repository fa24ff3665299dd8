/** The commands that the gateway executes itself. */

import { CLIENT_COMMAND } from './client-command.js';
import type { GatewayCommand } from './client-state.js';
import { CONFIG_COMMAND } from './config-command.js';
import { CONNECTION_COMMANDS } from './connection-commands.js';
import { SCRIPT_CACHE_COMMANDS } from './script-commands.js';
import { SENTINEL_COMMAND } from './sentinel-command.js';
import { SERVER_COMMANDS } from './server-commands.js';
import { SUBSCRIBE_COMMANDS } from './subscribe-commands.js';

export const GATEWAY_COMMANDS: readonly GatewayCommand[] = [
  ...CONNECTION_COMMANDS,
  ...SERVER_COMMANDS,
  ...SCRIPT_CACHE_COMMANDS,
  ...SUBSCRIBE_COMMANDS,
  CLIENT_COMMAND,
  // Redis shows no CONFIG in MONITOR, because a client may try to set a password with it.
  { ...CONFIG_COMMAND, redact: () => undefined },
  SENTINEL_COMMAND,
];
