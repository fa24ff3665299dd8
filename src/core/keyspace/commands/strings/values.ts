/** The commands that read and write whole strings: GET, SET and their relatives. */

import type { ByteString } from '../../../codec/byte-string.js';
import { optionOf } from '../../model/arguments.js';
import {
  ALL_KEYS,
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type KeyPositions,
} from '../../model/positional.js';
import { CommandError, syntaxError, wrongArity } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';
import {
  MILLISECONDS,
  positiveTtlOf,
  SECONDS,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  type TimeFormat,
} from '../common/times.js';

const PAIRS: KeyPositions = [1, -1, 2];

const TIME_OPTIONS = new Map([
  ['ex', SECONDS],
  ['px', MILLISECONDS],
  ['exat', UNIX_SECONDS],
  ['pxat', UNIX_MILLISECONDS],
]);

/** The options of SET and GETEX. Each may be repeated, but not combined with its alternatives. */
interface Options {
  condition: string | undefined;
  returnsOld: boolean;
  /** `keepttl`, `persist` or one of `TIME_OPTIONS`. */
  expiry: string | undefined;
  time: ByteString;
  format: TimeFormat | undefined;
}

export const VALUE_COMMANDS: readonly Command[] = [
  readCommand('get', 2, (args, { db }) => db.string(args[1]!) ?? null),
  readCommand('mget', -2, mget, { keys: ALL_KEYS }),
  writeCommand('set', -3, set),
  writeCommand('setnx', 3, setIfAllAbsent),
  setWithTtlCommand('setex', SECONDS),
  setWithTtlCommand('psetex', MILLISECONDS),
  writeCommand('mset', -3, mset, { keys: PAIRS }),
  writeCommand('msetnx', -3, setIfAllAbsent, { keys: PAIRS }),
  writeCommand('getset', 3, getset),
  writeCommand('getdel', 2, getdel),
  writeCommand('getex', -2, getex),
];

function mget(args: Arguments, context: Context): Reply {
  const values = args.slice(1).map((key) => {
    const value = context.db.get(key);
    if (typeof value !== 'string') return null;
    // A repeated key can make the reply far larger than the store.
    context.allocate(value.length);
    return value;
  });
  return context.items('array', values.length, values);
}

function set(args: Arguments, { db, wallMs }: Context): Reply {
  const key = args[1]!;
  if (args.length === 3) {
    db.set(key, args[2]!);
    return OK;
  }
  const { condition, returnsOld, expiry, time, format } = optionsOf(args, 'set');
  const ttl = format && positiveTtlOf(time, format, wallMs, 'set');
  const old = returnsOld ? (db.string(key) ?? null) : null;
  if (condition !== undefined && db.has(key) !== (condition === 'xx')) return old;
  if (ttl === undefined || ttl.ms > 0) db.set(key, args[2]!, expiry === 'keepttl' ? 'keep' : ttl);
  else if (!db.delete(key)) {
    // The value expires at once, but WATCH must notice the write.
    db.set(key, '');
    db.delete(key);
  }
  return returnsOld ? old : OK;
}

function setWithTtlCommand(name: string, format: TimeFormat): Command {
  return writeCommand(name, 4, (args, { db, wallMs }) => {
    db.set(args[1]!, args[3]!, positiveTtlOf(args[2]!, format, wallMs, name));
    return OK;
  });
}

function mset(args: Arguments, { db }: Context): Reply {
  checkPairs(args, 'mset');
  for (let at = 1; at < args.length; at += 2) db.set(args[at]!, args[at + 1]!);
  return OK;
}

function setIfAllAbsent(args: Arguments, context: Context): Reply {
  checkPairs(args, 'msetnx');
  for (let at = 1; at < args.length; at += 2) if (context.db.has(args[at]!)) return 0;
  mset(args, context);
  return 1;
}

function checkPairs(args: Arguments, name: string): void {
  if (args.length % 2 === 0) throw new CommandError(`ERR ${wrongArity(name)}`);
}

function getset(args: Arguments, { db }: Context): Reply {
  const old = db.string(args[1]!);
  db.set(args[1]!, args[2]!);
  return old ?? null;
}

function getdel(args: Arguments, { db }: Context): Reply {
  const old = db.string(args[1]!);
  if (old === undefined) return null;
  db.delete(args[1]!);
  return old;
}

function getex(args: Arguments, { db, wallMs }: Context): Reply {
  const { expiry, time, format } = optionsOf(args, 'getex');
  const key = args[1]!;
  const value = db.string(key);
  if (value === undefined) return null;
  if (format !== undefined) {
    const ttl = positiveTtlOf(time, format, wallMs, 'getex');
    if (ttl.ms > 0) db.expire(key, ttl);
    else db.delete(key);
  } else if (expiry === 'persist' && db.ttl(key) !== undefined) db.expire(key, undefined);
  return value;
}

function optionsOf(args: Arguments, command: 'set' | 'getex'): Options {
  const options: Options = {
    condition: undefined,
    returnsOld: false,
    expiry: undefined,
    time: '',
    format: undefined,
  };
  const isSet = command === 'set';
  for (let at = isSet ? 3 : 2; at < args.length; at++) {
    const option = optionOf(args[at]);
    const format = TIME_OPTIONS.get(option);
    if (format !== undefined && at + 1 < args.length) {
      options.expiry = choose(options.expiry, option);
      options.format = format;
      options.time = args[++at]!;
    } else if (option === (isSet ? 'keepttl' : 'persist')) {
      options.expiry = choose(options.expiry, option);
    } else if (isSet && (option === 'nx' || option === 'xx')) {
      options.condition = choose(options.condition, option);
    } else if (isSet && option === 'get') options.returnsOld = true;
    else throw syntaxError();
  }
  return options;
}

function choose(earlier: string | undefined, option: string): string {
  if (earlier !== undefined && earlier !== option) throw syntaxError();
  return option;
}
