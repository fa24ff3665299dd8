/** The table `redis`, through which a script calls commands, and Redis's variant of `pcall`. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { LEVEL_9 } from '../../../../core/store/kv/model/format-constants.ts';
import {
  beforeZero,
  formatNumber,
  LuaTable,
  NO_VALUES,
  pcall,
  raise,
  readOnlyTableOf,
  toNumber,
  toText,
  type Members,
  type Result,
  type Value,
} from '../../lua/index.ts';
import type { Arguments, Command, Context } from '../model/command.ts';
import { formatDouble } from '../model/double.ts';
import { DiscardError } from '../model/errors.ts';
import { checkSignature } from '../model/signature.ts';
import { sha1Hex } from './sha1.ts';
import { errorTable, tagged, valueOfReply } from './to-lua.ts';
import { withoutFinalBreaks } from './to-reply.ts';
import type { Variables } from './variables.ts';

/** The script that is running. */
export interface Invocation {
  readonly context: Context;
  readonly isReadOnly: boolean;
  /** Only a function has variables that outlast the call. */
  readonly variables?: Variables;
}

const LOG_LEVELS = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 };
const REPLICATION = { REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 };

/** These commands concern a connection or a server, so the leader's table does not have them. */
const CONNECTION_COMMANDS = new Set(
  (
    'acl auth bgrewriteaof bgsave client cluster command config debug discard exec failover ' +
    'hello info latency module monitor multi psubscribe psync punsubscribe quit ' +
    'replconf replicaof reset role save script shutdown slaveof ssubscribe subscribe ' +
    'sunsubscribe sync unsubscribe unwatch wait waitaof watch'
  ).split(' '),
);
/** No command has a longer name, so a longer one need not be converted to lower case. */
const MAX_NAME_LENGTH = 64;
/** The work of creating an `Error` with its stack trace, and of throwing it. */
const EXCEPTION_WORK = 700;
const FRACTION_WORK = 100;
const FRACTION_BYTES = 160;
/** Commands have no clock that runs, so `os.clock` estimates the CPU time from the work. */
const SECONDS_PER_WORK = 15e-9;

const UNKNOWN_COMMAND = 'ERR Unknown Redis command called from script';
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script';
const WRONG_ARGUMENTS = 'ERR wrong number or type of arguments';

/** The members that the top level of a library can use too. */
export const COMMON_MEMBERS: Members = {
  ...LOG_LEVELS,
  REDIS_VERSION: '7.4.0',
  REDIS_VERSION_NUM: 0x07_04_00,
  log,
};

/** Returns the globals that Redis adds to Lua. `current` gives the invocation that is running. */
export function redisGlobals(current: () => Invocation): Members {
  const redis = readOnlyTableOf({
    ...COMMON_MEMBERS,
    ...REPLICATION,
    call: (args) => callCommand(args, current(), raise),
    pcall: (args) => callCommand(args, current(), (error) => error),
    error_reply: (args) => errorReplyOf(args, current().context),
    status_reply: (args) =>
      args.length === 1 && typeof args[0] === 'string'
        ? tagged('ok', args[0])
        : errorTable(WRONG_ARGUMENTS),
    sha1hex: (args) => {
      if (args.length !== 1) fail('wrong number of arguments');
      return sha1Hex(toText(args[0]) ?? '', current().context);
    },
    setresp: (args) => {
      if (args.length !== 1) fail('redis.setresp() requires one argument.');
      const version = integerOf(args[0]);
      if (version !== 2 && version !== 3) fail('RESP version must be 2 or 3.');
      current().context.protocol = version;
      return NO_VALUES;
    },
    acl_check_cmd: (args) => isPermitted(args, current().context),
    set_repl: setReplication,
    replicate_commands: () => true,
    // These two do nothing outside Redis's debugger.
    breakpoint: () => false,
    debug: () => NO_VALUES,
  });
  const os = readOnlyTableOf({ clock: () => current().context.usedWork * SECONDS_PER_WORK });
  // `server` is Valkey's name for the same table.
  return { redis, server: redis, os, pcall: pcallWithMessage, KEYS: false, ARGV: false };
}

export function fail(message: string): never {
  raise(errorTable(`ERR ${message}`));
}

function integerOf(value: Value): number {
  return Math.trunc(toNumber(value) ?? 0);
}

function isUpTo(max: number, value: Value): boolean {
  const integer = integerOf(value);
  return integer >= 0 && integer <= max;
}

/** Scripts for Redis 6 expect the error of `redis.call` as a string, so `pcall` unwraps it. */
function pcallWithMessage(args: Value[]): Result {
  const results = pcall(args);
  const [succeeded, error] = results;
  if (succeeded === true || !(error instanceof LuaTable)) return results;
  const message = error.get('err');
  return typeof message === 'string' || typeof message === 'number' ? [false, message] : results;
}

function callCommand(
  values: Value[],
  { context, isReadOnly, variables }: Invocation,
  onError: (error: Value) => Value,
): Value {
  const args = argumentsOf(values, context);
  if (typeof args === 'string') return onError(errorTable(args));
  const command = commandOf(args, context);
  if (typeof command === 'string') return onError(errorTable(command));
  if (isReadOnly && command.access !== 'read') {
    return onError(errorTable('ERR Write commands are not allowed from read-only scripts.'));
  }
  const reply = context.call(command, args);
  const value = valueOfReply(reply, context, variables);
  const isError =
    typeof reply === 'object' && reply !== null && 'kind' in reply && reply.kind === 'error';
  if (!isError) return value;
  context.charge(EXCEPTION_WORK);
  return onError(value);
}

/** Returns the text of an error if the values are no command. */
function argumentsOf(values: Value[], context: Context): Arguments | ByteString {
  if (values.length === 0)
    return 'ERR Please specify at least one argument for this redis lib call';
  let sizeBytes = 0;
  for (let at = 0; at < values.length; at++) {
    const value = values[at];
    const text = typeof value === 'number' ? argumentOf(value, context) : value;
    if (typeof text !== 'string') {
      return 'ERR Lua redis lib command arguments must be strings or integers';
    }
    values[at] = text;
    sizeBytes += text.length;
  }
  context.charge(values.length + Math.floor(sizeBytes / 16));
  return values as Arguments;
}

function argumentOf(number: number, context: Context): ByteString {
  // Members that scripts have stored contain this text, so it must not depend on which release leads.
  if (context.level < LEVEL_9) return formatNumber(number, 17);
  // Both forms agree on these, and adding zero drops the sign of -0, as Redis does.
  if (Number.isSafeInteger(number) || !Number.isFinite(number)) return formatNumber(number + 0, 17);
  context.charge(FRACTION_WORK);
  context.allocate(FRACTION_BYTES);
  return formatDouble(number);
}

/** Returns the text of an error if no script can call the command in this way. */
function commandOf(args: Arguments, context: Context): Command | ByteString {
  const name = args[0]!;
  if (name.length > MAX_NAME_LENGTH) return UNKNOWN_COMMAND;
  const command = context.find(name);
  if (command === undefined) {
    context.charge(20);
    return CONNECTION_COMMANDS.has(name.toLowerCase()) ? NOT_ALLOWED : UNKNOWN_COMMAND;
  }
  const fault = checkSignature(command, args);
  if (fault === undefined) return command.isBannedInScripts === true ? NOT_ALLOWED : command;
  context.charge(40);
  if (fault.startsWith('unknown subcommand')) return UNKNOWN_COMMAND;
  return 'ERR Wrong number of args calling Redis command from script';
}

/** The first word of the message is the error's code. A message of one word gets the code ERR. */
function errorReplyOf(args: Value[], context: Context): LuaTable {
  const [argument] = args;
  if (args.length !== 1 || typeof argument !== 'string') return errorTable(WRONG_ARGUMENTS);
  context.charge(40 + (argument.length >> 2));
  context.allocate(128 + argument.length);
  const text = beforeZero(argument.startsWith('-') ? argument.slice(1) : argument);
  const space = text.indexOf(' ');
  const message = withoutFinalBreaks(text.slice(space + 1), context).replace(/^[\r\n]+/, '');
  return errorTable(`${space < 0 ? 'ERR' : text.slice(0, space)} ${message}`);
}

function isPermitted(values: Value[], context: Context): boolean {
  context.charge(20);
  const args = argumentsOf(values, context);
  if (typeof args === 'string') raise(errorTable(args));
  const command = commandOf(args, context);
  if (command === UNKNOWN_COMMAND) fail('Invalid command passed to redis.acl_check_cmd()');
  const known = typeof command === 'string' ? context.find(args[0]!) : command;
  if (known === undefined) return true;
  if (known.access === 'write' && !context.rights.mayWrite) return false;
  const empties = known.isFlush === true || known.name === 'swapdb';
  if (empties && context.rights.isFlushDenied === true) return false;
  const [first, last, step] = known.keys;
  const end = last < 0 ? args.length + last : Math.min(last, args.length - 1);
  try {
    for (let at = first; first > 0 && at <= end; at += step) context.checkRights(args[at]!);
    return true;
  } catch (error) {
    if (!(error instanceof DiscardError)) throw error;
    context.charge(EXCEPTION_WORK);
    return false;
  }
}

/** Drops the message: a script may run more than once before it counts, and must not fill a disk. */
function log(args: Value[]): Result {
  if (args.length < 2) fail('redis.log() requires two arguments or more.');
  if (toNumber(args[0]) === undefined) fail('First argument must be a number (log level).');
  if (!isUpTo(LOG_LEVELS.LOG_WARNING, args[0])) fail('Invalid debug level.');
  return NO_VALUES;
}

/** Only checks the flags, because every write of a script is replicated. */
function setReplication(args: Value[]): Result {
  if (args.length !== 1) fail('redis.set_repl() requires two arguments.');
  if (!isUpTo(REPLICATION.REPL_ALL, args[0])) {
    fail('Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.');
  }
  return NO_VALUES;
}
