/** The commands that describe the server. */

import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import type { Reply } from '../../../logic/redis-commands/model/reply.js';
import { epochMs } from '../../../io/platform/node/real-time.js';
import { NO_REPLY, type Answer } from '../model/connection.js';
import type { ClientState, GatewayCommand } from './client-state.js';
import { info } from './info.js';
import { unsupported, withSubcommands } from './subcommands.js';
import { WAIT_COMMANDS } from './wait-commands.js';

function time(): Reply {
  const nowMs = epochMs();
  return [String(Math.floor(nowMs / 1_000)), String((nowMs % 1_000) * 1_000)];
}

async function monitor(_args: Arguments, client: ClientState): Promise<Answer> {
  // Only an upgraded cluster may be asked for the calls of scripts.
  await client.gateway.redisVersion.read();
  if (!client.isClosing) client.gateway.monitors.add(client);
  return NO_REPLY;
}

const kind = 'connection';

/** Redis rejects these inside MULTI, whatever they would do. */
function missing(name: string, feature: string): GatewayCommand {
  return {
    kind,
    name,
    arity: -1,
    inMulti: 'rejected',
    hints: ['@admin'],
    run: () => unsupported(feature),
  };
}

export const SERVER_COMMANDS: readonly GatewayCommand[] = [
  { kind, name: 'info', arity: -1, hints: ['@dangerous'], run: info },
  { kind, name: 'time', arity: 1, inMulti: 'atLeader', run: time },
  {
    kind,
    name: 'monitor',
    arity: 1,
    hints: ['@admin'],
    audited: true,
    inMulti: 'rejected',
    redact: () => undefined,
    run: monitor,
  },
  { kind, name: 'role', arity: 1, hints: ['fast', '@admin'], run: () => ['master', 0, []] },
  // Every acknowledged write is in the log, so the data is always saved.
  {
    kind,
    name: 'lastsave',
    arity: 1,
    hints: ['fast', '@admin'],
    run: () => Math.floor(epochMs() / 1_000),
  },
  {
    ...withSubcommands('module', { list: { arity: 2, hints: ['@admin'], run: () => [] } }),
    lacks: 'modules',
  },
  {
    // Redis gives this reply while its latency monitor is off, as it is by default.
    ...withSubcommands('latency', { latest: { arity: 2, hints: ['@admin'], run: () => [] } }),
    lacks: 'the latency monitor; use SLOWLOG and omnikv metrics',
  },
  ...WAIT_COMMANDS,
];

export const UNSUPPORTED_COMMANDS: readonly GatewayCommand[] = [
  missing('save', 'SAVE; use omnikv backup'),
  missing('shutdown', 'SHUTDOWN; use omnikv stop'),
];
