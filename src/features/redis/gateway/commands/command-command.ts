/** COMMAND, which describes the command table to clients and proxies. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { optionOf } from '../../engine/model/arguments.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { CommandError, syntaxError } from '../../engine/model/errors.ts';
import { Glob } from '../../engine/model/glob.ts';
import { errorReply, type Reply } from '../../engine/model/reply.ts';
import { MAX_GATEWAY_REPLY_BYTES, MAX_REDIS_REPLY_BYTES } from '../../../../core/base/limits.ts';
import { describe, replyOf, statusSet, type Description } from '../description/description.ts';
import { keyFlagsOf, keysOf, type KeyFlags } from '../description/key-specs.ts';
import { Encoded, type Answer } from '../model/connection.ts';
import { encodeReply } from '../model/encode-reply.ts';
import { MatchMeter } from '../model/match-meter.ts';
import { memoryAdvice } from '../model/memory-limits.ts';
import type { ClientState, GatewayCommand, GatewayState } from './client-state.ts';
import { withSubcommands } from './subcommands.ts';

const DESCRIPTIONS = new WeakMap<object, ReadonlyMap<string, Description>>();

/** Returns the commands and their subcommands by name. */
function descriptionsOf({ commands }: GatewayState): ReadonlyMap<string, Description> {
  return DESCRIPTIONS.getOrInsertComputed(commands, () => {
    const all = commands.map(describe).flatMap((each) => [each, ...each.subcommands]);
    return new Map(all.map((each) => [each.name, each]));
  });
}

/**
 * COMMAND INFO [name ...]
 *
 * A request may repeat a name a million times, so each description is encoded once, and a huge reply
 * omits the details.
 */
function describeCommands(args: Arguments, { gateway, protocol }: ClientState): Answer {
  const descriptions = descriptionsOf(gateway);
  const names = args.length > 2 ? args.slice(2) : gateway.commands.map(({ name }) => name);
  const wanted = names.map((name) => descriptions.get(name.toLowerCase()));
  const encode = (detail: 'full' | 'brief', maxBytes: number): Encoded | undefined => {
    const encoded = new Map<Description | undefined, ByteString>();
    for (const each of new Set(wanted)) {
      encoded.set(each, encodeReply(each === undefined ? null : replyOf(each, detail), protocol));
    }
    const items = wanted.map((each) => encoded.get(each)!);
    if (items.reduce((sum, { length }) => sum + length, 0) > maxBytes) return undefined;
    return new Encoded(`*${items.length}\r\n${items.join('')}`);
  };
  const { replyBytes } = gateway.limits;
  const advice = memoryAdvice(replyBytes, MAX_REDIS_REPLY_BYTES);
  return (
    encode('full', Math.min(MAX_GATEWAY_REPLY_BYTES, replyBytes)) ??
    encode('brief', replyBytes) ??
    errorReply(`ERR omnikv allows at most ${replyBytes} bytes in this reply${advice}`)
  );
}

/** COMMAND LIST [FILTERBY (MODULE name | ACLCAT category | PATTERN pattern)] */
function listCommands(args: Arguments, { gateway }: ClientState): Reply {
  const all = [...descriptionsOf(gateway).values()];
  const [, , keyword, filter, value = ''] = args;
  if (args.length > 2 && (args.length !== 5 || optionOf(keyword) !== 'filterby'))
    throw syntaxError();
  const isListed = args.length === 2 ? () => true : filterOf(optionOf(filter), value.toLowerCase());
  return all.filter(isListed).map(({ name }) => name);
}

function filterOf(filter: string, value: ByteString): (description: Description) => boolean {
  if (filter === 'module') return () => false;
  if (filter === 'aclcat') return ({ categories }) => categories.includes(value);
  if (filter !== 'pattern') throw syntaxError();
  const [glob, meter] = [new Glob(value), new MatchMeter()];
  return ({ name }) => meter.matches(glob, name);
}

/** COMMAND (GETKEYS | GETKEYSANDFLAGS) command [arg ...] */
function findKeys(
  args: Arguments,
  { gateway }: ClientState,
): { command: Description; keys: Arguments } {
  const inner = args.slice(2);
  const [name = '', subcommand] = inner.slice(0, 2).map((word) => word.toLowerCase());
  const descriptions = descriptionsOf(gateway);
  let command = name.includes('|') ? undefined : descriptions.get(name);
  if (command !== undefined && command.subcommands.length > 0 && subcommand !== undefined) {
    command = descriptions.get(`${name}|${subcommand}`);
  }
  if (command === undefined) throw new CommandError('ERR Invalid command specified');
  const { arity, keys: positions, movableKeys, flags } = command;
  const hasChannels = keyFlagsOf(command).first.includes('not_key');
  if ((positions[0] === 0 && movableKeys === undefined) || hasChannels) {
    throw new CommandError('ERR The command has no key arguments');
  }
  if (arity < 0 ? inner.length < -arity : inner.length !== arity) {
    throw new CommandError('ERR Invalid number of arguments specified for command');
  }
  const keys = keysOf(command, inner) ?? [];
  if (keys.length > 0 || flags.includes('no_mandatory_keys')) return { command, keys };
  throw new CommandError('ERR Invalid arguments specified for command');
}

function getKeys(args: Arguments, client: ClientState): Reply {
  return findKeys(args, client).keys;
}

/** The options of SET and BITFIELD can rule out a part of what their key specifications allow. */
function narrowedFlagsOf([name = '', , ...rest]: Arguments): KeyFlags | undefined {
  const options = rest.map(optionOf);
  if (optionOf(name) === 'set') return options.includes('get', 1) ? undefined : ['OW', 'update'];
  if (optionOf(name) !== 'bitfield') return undefined;
  let at = 0;
  while (options[at] === 'get' || options[at] === 'overflow') at += options[at] === 'get' ? 3 : 2;
  return at === options.length ? ['RO', 'access'] : undefined;
}

function getKeysAndFlags(args: Arguments, client: ClientState): Reply {
  const { command, keys } = findKeys(args, client);
  const { first, others = first } = keyFlagsOf(command);
  const setOf = (flags: KeyFlags): Reply =>
    statusSet(flags.filter((flag) => flag !== 'variable_flags'));
  const [ofFirst, ofOthers] = [setOf(narrowedFlagsOf(args.slice(2)) ?? first), setOf(others)];
  return keys.map((key, at) => [key, at === 0 ? ofFirst : ofOthers]);
}

const SUBCOMMANDS = withSubcommands(
  'command',
  {
    count: { arity: 2, run: (_args, { gateway }) => gateway.commands.length },
    list: { arity: -2, usage: '[FILTERBY (MODULE|ACLCAT|PATTERN) <value>]', run: listCommands },
    info: { arity: -2, usage: '[<name> ...]', run: describeCommands },
    getkeys: { arity: -3, usage: '<command> [<arg> ...]', run: getKeys },
    getkeysandflags: { arity: -3, usage: '<command> [<arg> ...]', run: getKeysAndFlags },
    docs: { arity: -2, usage: '[<name> ...]', run: () => ({ kind: 'map', items: [] }) },
  },
  describeCommands,
);

export const COMMAND_COMMAND: GatewayCommand = { ...SUBCOMMANDS, hints: ['@connection'] };
