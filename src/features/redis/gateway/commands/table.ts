/** The commands that the gateway executes itself. */

import { inGroup, type Grouped } from '../../engine/model/command-groups.ts';
import { CLIENT_COMMAND } from './client-command.ts';
import type { GatewayCommand } from './client-state.ts';
import { CLUSTER_MODE_COMMANDS, DISABLED_CLUSTER_COMMAND } from './cluster-commands.ts';
import { COMMAND_COMMAND } from './command-command.ts';
import { CONFIG_COMMAND } from './config-command.ts';
import { CONNECTION_COMMANDS } from './connection-commands.ts';
import { SCRIPT_CACHE_COMMANDS } from './script-commands.ts';
import { SENTINEL_COMMAND } from './sentinel-command.ts';
import { SERVER_COMMANDS, UNSUPPORTED_COMMANDS } from './server-commands.ts';
import { SUBSCRIBE_COMMANDS } from './subscribe-commands.ts';

export function gatewayCommands(isClusterMode: boolean): readonly Grouped<GatewayCommand>[] {
  return [
    ...inGroup('connection', ...CONNECTION_COMMANDS, { ...CLIENT_COMMAND, audited: ['kill'] }),
    ...inGroup('server', ...SERVER_COMMANDS, COMMAND_COMMAND),
    // MONITOR shows no CONFIG, because a client may try to set a password with it.
    ...inGroup('server', {
      ...CONFIG_COMMAND,
      audited: ['set', 'resetstat'],
      redact: () => undefined,
    }),
    ...inGroup('scripts', ...SCRIPT_CACHE_COMMANDS),
    ...inGroup('pubSub', ...SUBSCRIBE_COMMANDS),
    ...inGroup('discovery', SENTINEL_COMMAND),
    ...inGroup(
      'discovery',
      ...(isClusterMode ? CLUSTER_MODE_COMMANDS : [DISABLED_CLUSTER_COMMAND]),
    ),
    ...inGroup('unsupported', ...UNSUPPORTED_COMMANDS),
  ];
}
