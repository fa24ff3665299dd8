/** The commands that describe the server. */

import { integerOf } from '../../keyspace/model/arguments.js';
import { NO_KEYS, type Arguments } from '../../keyspace/model/command.js';
import { CommandError, syntaxError } from '../../keyspace/model/errors.js';
import { Glob } from '../../keyspace/model/glob.js';
import { errorReply, type Reply } from '../../keyspace/model/reply.js';
import { checkSignature } from '../../keyspace/model/signature.js';
import { MAX_REDIS_REPLY_BYTES } from '../../limits.js';
import { epochMs } from '../../platform/node/real-time.js';
import type { NodeStatus } from '../../wire/node-status.js';
import { Encoded, NO_REPLY, type Answer } from '../model/connection.js';
import { encodeReply } from '../model/encode-reply.js';
import { MatchMeter } from '../model/match-meter.js';
import { memoryAdvice } from '../model/memory-limits.js';
import type { Command } from '../pipeline/command-table.js';
import type { ClientState, GatewayCommand } from './client-state.js';
import { info } from './info.js';
import { unsupported, withSubcommands } from './subcommands.js';

const EMPTY_SET: Reply = { kind: 'set', items: [] };
const ACCESS_FLAGS = { read: 'readonly', write: 'write', script: 'may_replicate' } as const;
/** The commands with a number of keys among their arguments, and its position. */
const KEY_COUNT_POSITIONS: readonly (readonly [RegExp, number])[] = [
  [/^(?:eval|b[lz]mpop$|z(?:union|inter|diff)store$)/, 2],
  [/^(?:[lz]mpop|[sz]intercard|zunion|zinter|zdiff)$/, 1],
];

function time(): Reply {
  const nowMs = epochMs();
  return [String(Math.floor(nowMs / 1_000)), String((nowMs % 1_000) * 1_000)];
}

function flagsOf(command: Command<never>): string[] {
  if (command.kind !== 'data') return ['fast'];
  return [
    ACCESS_FLAGS[command.access],
    ...(command.isBannedInScripts === true ? ['noscript'] : []),
    ...(command.mayBlock === true ? ['blocking'] : []),
  ];
}

/** The last four fields are the ACL categories, tips, key specifications and subcommands. */
function describe(command: Command<never>): Reply {
  const flags: Reply = {
    kind: 'set',
    items: flagsOf(command).map((text) => ({ kind: 'status', text })),
  };
  const keys = command.kind === 'connection' ? NO_KEYS : command.keys;
  return [command.name, command.arity, flags, ...keys, EMPTY_SET, EMPTY_SET, EMPTY_SET, EMPTY_SET];
}

/** Each description is encoded once, because a request may repeat a name a million times. */
function describeCommands(args: Arguments, { gateway, protocol }: ClientState): Answer {
  const all = new Map(
    gateway.commands.map((command) => [command.name, encodeReply(describe(command), protocol)]),
  );
  const unknown = encodeReply(null, protocol);
  const names = args.length <= 2 ? [...all.keys()] : args.slice(2);
  const items = names.map((name) => all.get(name.toLowerCase()) ?? unknown);
  const { replyBytes } = gateway.limits;
  if (items.reduce((sum, { length }) => sum + length, 0) > replyBytes) {
    const advice = memoryAdvice(replyBytes, MAX_REDIS_REPLY_BYTES);
    return errorReply(`ERR omnikv allows at most ${replyBytes} bytes in this reply${advice}`);
  }
  return new Encoded(`*${items.length}\r\n${items.join('')}`);
}

function listCommands(args: Arguments, { gateway }: ClientState): Reply {
  const names = gateway.commands.map(({ name }) => name);
  if (args.length === 2) return names;
  const filter = args.slice(2, 4).join(' ').toLowerCase();
  if (args.length !== 5 || filter !== 'filterby pattern') throw syntaxError();
  const glob = new Glob(args[4]!.toLowerCase());
  const meter = new MatchMeter();
  return names.filter((name) => meter.matches(glob, name));
}

/** The last STORE counts, and the values of the other options may be spelled like one. */
function keysOfSort(args: Arguments): Arguments {
  const keys = [args[1]!];
  for (let at = 2; at < args.length - 1; at++) {
    const option = args[at]!.toLowerCase();
    if (option === 'store') keys[1] = args[++at]!;
    else if (option === 'by' || option === 'get') at += 1;
  }
  return keys;
}

function keysOf(command: Command<never>, args: Arguments): Arguments {
  if (command.name === 'sort') return keysOfSort(args);
  if (command.name.startsWith('xread')) {
    const rest = args.slice(args.findIndex((word) => word.toLowerCase() === 'streams') + 1);
    return rest.slice(0, rest.length / 2);
  }
  const [first, last, step] = command.kind === 'connection' ? NO_KEYS : command.keys;
  const end = last < 0 ? args.length + last : last;
  const fixed = args.filter((_, at) => at >= first && at <= end && (at - first) % step === 0);
  const position = KEY_COUNT_POSITIONS.find(([names]) => names.test(command.name))?.[1];
  if (position === undefined) return fixed;
  return [...fixed, ...args.slice(position + 1, position + 1 + integerOf(args[position]!))];
}

function getKeys(args: Arguments, { gateway }: ClientState): Reply {
  const inner = args.slice(2);
  const wanted = inner[0]!.toLowerCase();
  const command = gateway.commands.find(({ name }) => name === wanted);
  if (command === undefined) return errorReply('ERR Invalid command specified');
  if (checkSignature(command, inner) !== undefined) {
    return errorReply('ERR Invalid number of arguments specified for command');
  }
  const keys = keysOf(command, inner);
  if (keys.length > 0 || command.name.startsWith('eval')) return keys;
  return errorReply('ERR The command has no key arguments');
}

/**
 * Every acknowledged write is already on a write quorum of nodes, so there is nothing to wait for.
 * Returns that quorum without the leader.
 */
async function countReplicas(args: Arguments, { gateway }: ClientState): Promise<number> {
  integerOf(args[1]!);
  if (integerOf(args[2]!, 'ERR timeout is not an integer or out of range') < 0) {
    throw new CommandError('ERR timeout is negative');
  }
  const { json } = await gateway.cluster.send({ kind: 'status' });
  const { configuration } = JSON.parse(json) as NodeStatus;
  return (configuration?.writeQuorumSize ?? 1) - 1;
}

function monitor(_args: Arguments, client: ClientState): Answer {
  client.gateway.monitors.add(client);
  return NO_REPLY;
}

const kind = 'connection';

/** Redis rejects these inside MULTI, whatever they would do. */
function missing(name: string, feature: string): GatewayCommand {
  return { kind, name, arity: -1, inMulti: 'rejected', run: () => unsupported(feature) };
}

export const SERVER_COMMANDS: readonly GatewayCommand[] = [
  { kind, name: 'info', arity: -1, run: info },
  { kind, name: 'time', arity: 1, inMulti: 'atLeader', run: time },
  { kind, name: 'monitor', arity: 1, inMulti: 'rejected', redact: () => undefined, run: monitor },
  missing('save', 'SAVE; use omnikv backup'),
  missing('shutdown', 'SHUTDOWN; use omnikv stop'),
  { kind, name: 'role', arity: 1, run: () => ['master', 0, []] },
  { kind, name: 'wait', arity: 3, run: countReplicas },
  {
    kind,
    name: 'cluster',
    arity: -2,
    run: () => errorReply('ERR This instance has cluster support disabled'),
  },
  withSubcommands(
    'command',
    {
      count: { arity: 2, run: (_args, { gateway }) => gateway.commands.length },
      list: { arity: -2, usage: '[FILTERBY PATTERN <pattern>]', run: listCommands },
      info: { arity: -2, usage: '[<name> ...]', run: describeCommands },
      getkeys: { arity: -3, usage: '<command> [<arg> ...]', run: getKeys },
      docs: { arity: -2, usage: '[<name> ...]', run: () => ({ kind: 'map', items: [] }) },
    },
    describeCommands,
  ),
];
