/** The commands that describe the gateway. None of them needs the cluster. */

import { MAX_REDIS_COMMAND_BYTES } from '../../limits.js';
import { epochMs } from '../../platform/node/real-time.js';
import { Glob } from '../../keyspace/model/glob.js';
import { NO_KEYS } from '../commands/plan.js';
import type { Command } from '../commands/table.js';
import type { Arguments, ConnectionCommand } from '../model/connection.js';
import { errorReply, type Reply } from '../../keyspace/model/reply.js';
import type { ClientState } from './client-state.js';
import { info } from './info.js';
import { withSubcommands } from './subcommands.js';

const EMPTY_SET: Reply = { kind: 'set', items: [] };
const FLAGS: Readonly<Record<Command<never>['kind'], string>> = {
  read: 'readonly',
  write: 'write',
  transaction: 'fast',
  connection: 'fast',
};
/** Each pattern is compiled and matched on the event loop, which all clients share. */
const MAX_CONFIG_PATTERNS = 64;

function time(): Reply {
  const nowMs = epochMs();
  return [String(Math.floor(nowMs / 1_000)), String((nowMs % 1_000) * 1_000)];
}

/** Reports the Redis settings that come closest to what omnikv does. */
function getConfig(args: Arguments, { gateway }: ClientState): Reply {
  const patterns = args.slice(2);
  if (patterns.length > MAX_CONFIG_PATTERNS) {
    return errorReply(`ERR omnikv allows at most ${MAX_CONFIG_PATTERNS} patterns in CONFIG GET`);
  }
  const settings = {
    appendonly: 'yes',
    databases: 1,
    maxclients: gateway.maxConnections,
    'maxmemory-policy': 'noeviction',
    'notify-keyspace-events': '',
    port: gateway.port,
    'proto-max-bulk-len': MAX_REDIS_COMMAND_BYTES,
    save: '',
    timeout: 0,
  };
  const globs = patterns.map((pattern) => new Glob(pattern.toLowerCase()));
  const items = Object.entries(settings).flatMap(([name, value]) => {
    // Redis repeats the client's spelling of a name that is not a pattern.
    const spelled = patterns.find((pattern) => pattern.toLowerCase() === name) ?? name;
    return globs.some((glob) => glob.matches(name)) ? [spelled, String(value)] : [];
  });
  return { kind: 'map', items };
}

/** The last four fields are the ACL categories, tips, key specifications and subcommands. */
function describe(command: Command<never>): Reply {
  const flags: Reply = { kind: 'set', items: [{ kind: 'status', text: FLAGS[command.kind] }] };
  const keys = command.kind === 'connection' ? NO_KEYS : command.keys;
  return [command.name, command.arity, flags, ...keys, EMPTY_SET, EMPTY_SET, EMPTY_SET, EMPTY_SET];
}

function describeCommands(args: Arguments, { gateway }: ClientState): Reply {
  const all = new Map(gateway.commands.map((command) => [command.name, describe(command)]));
  if (args.length <= 2) return [...all.values()];
  return args.slice(2).map((name) => all.get(name.toLowerCase()) ?? null);
}

const kind = 'connection';

export const SERVER_COMMANDS: readonly ConnectionCommand<ClientState>[] = [
  { kind, name: 'info', arity: -1, run: info },
  { kind, name: 'time', arity: 1, run: time },
  withSubcommands('config', { get: { arity: -3, usage: '<pattern> ...', run: getConfig } }),
  withSubcommands(
    'command',
    {
      count: { arity: 2, run: (_args, { gateway }) => gateway.commands.length },
      list: { arity: 2, run: (_args, { gateway }) => gateway.commands.map(({ name }) => name) },
      info: { arity: -2, usage: '[<name> ...]', run: describeCommands },
      docs: { arity: -2, usage: '[<name> ...]', run: () => ({ kind: 'map', items: [] }) },
    },
    describeCommands,
  ),
];
