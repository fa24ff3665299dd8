/** The commands that read and write whole strings: GET, SET and their relatives. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  ALL_KEYS,
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type KeyPositions,
  type Ttl,
} from '../../model/command.ts';
import { CommandError, syntaxError, wrongArity } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { deleteKey } from '../common/events.ts';
import {
  MILLISECONDS,
  positiveTtlOf,
  SECONDS,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  type TimeFormat,
} from '../common/times.ts';
import { expireKey, persistKey } from '../keys/expiry.ts';
import { isString } from '../../../../../core/store/kv/redis/model/values.ts';
import { bytesIn } from '../common/costs.ts';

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
  /** The value that IFEQ or IFNE compares. */
  compared: ByteString | undefined;
  returnsOld: boolean;
  /** `keepttl`, `persist` or one of `TIME_OPTIONS`. */
  expiry: string | undefined;
  time: ByteString;
  format: TimeFormat | undefined;
}

export const VALUE_COMMANDS: readonly Command[] = [
  readCommand('get', 2, get, { hints: ['fast'] }),
  readCommand('mget', -2, mget, { keys: ALL_KEYS, hints: ['fast'] }),
  writeCommand('set', -3, set, { hints: ['denyoom', 'RW access update variable_flags'] }),
  writeCommand('setnx', 3, setIfAllAbsent, { hints: ['fast', 'denyoom', 'OW insert'] }),
  setWithTtlCommand('setex', SECONDS),
  setWithTtlCommand('psetex', MILLISECONDS),
  writeCommand('mset', -3, mset, { keys: PAIRS, hints: ['denyoom', 'OW update'] }),
  writeCommand('msetnx', -3, setIfAllAbsent, { keys: PAIRS, hints: ['denyoom', 'OW insert'] }),
  writeCommand('getset', 3, getset, { hints: ['fast', 'denyoom'] }),
  writeCommand('getdel', 2, getdel, { hints: ['fast', 'RW access delete'] }),
  writeCommand('delex', -2, delex, { hints: ['fast', 'RW delete variable_flags'] }),
  writeCommand('delifeq', 3, delifeq, { hints: ['fast', 'RM delete'] }),
  writeCommand('getex', -2, getex, { hints: ['fast'] }),
];

/** GET key */
function get(args: ArgumentCursor, context: Context): Reply {
  const value = context.db.stringView(args.next());
  return typeof value === 'object' ? context.bulk(value) : (value ?? null);
}

/** MGET key [key ...] */
function mget(args: ArgumentCursor, context: Context): Reply {
  const values = args.rest().map((key) => {
    const value = context.db.get(key);
    if (!isString(value)) return null;
    // A repeated key can make the reply far larger than the store.
    context.allocate(value.length);
    return context.bulk(value);
  });
  return context.items('array', values.length, values);
}

/** SET key value [NX | XX | IFEQ old | IFNE old] [GET] [EX seconds | PX ms | EXAT unix-seconds | PXAT unix-ms | KEEPTTL] */
function set(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const value = args.next();
  if (!args.hasNext()) {
    store(context, key, value);
    return OK;
  }
  const { db, wallMs } = context;
  const { condition, compared, returnsOld, expiry, time, format } = optionsOf(args, 'set');
  const ttl = format && positiveTtlOf(time, format, wallMs, 'set');
  const old = returnsOld ? (db.string(key) ?? null) : null;
  if (compared !== undefined) {
    if ((db.string(key) === compared) !== (condition === 'ifeq')) return old;
  } else if (condition !== undefined && db.has(key) !== (condition === 'xx')) return old;
  if (ttl !== undefined && ttl.ms <= 0) storeExpired(context, key);
  else store(context, key, value, expiry === 'keepttl' ? 'keep' : ttl);
  return returnsOld ? old : OK;
}

function store(context: Context, key: ByteString, value: ByteString, ttl?: Ttl | 'keep'): void {
  context.db.set(key, value, ttl);
  context.notify('string', 'set', key);
  if (typeof ttl === 'object') context.notify('generic', 'expire', key);
}

/** A value whose time has passed expires at once, but WATCH and subscribers must notice the write. */
function storeExpired(context: Context, key: ByteString): void {
  const { db } = context;
  if (!db.has(key)) db.set(key, '');
  db.delete(key);
  context.notify('string', 'set', key);
  context.notify('generic', 'expire', key);
  context.notify('expired', 'expired', key);
}

/**
 * SETEX key seconds value
 * PSETEX key ms value
 */
function setWithTtlCommand(name: string, format: TimeFormat): Command {
  return writeCommand(
    name,
    4,
    (args, context) => {
      const key = args.next();
      const ttl = positiveTtlOf(args.next(), format, context.wallMs, name);
      store(context, key, args.next(), ttl);
      return OK;
    },
    { hints: ['denyoom', 'OW update'] },
  );
}

/** MSET key value [key value ...] */
function mset(args: ArgumentCursor, context: Context): Reply {
  checkPairs(args, 'mset');
  while (args.hasNext()) store(context, args.next(), args.next());
  return OK;
}

/**
 * SETNX key value
 * MSETNX key value [key value ...]
 */
function setIfAllAbsent(args: ArgumentCursor, context: Context): Reply {
  checkPairs(args, 'msetnx');
  const pairs: (readonly [key: ByteString, value: ByteString])[] = [];
  while (args.hasNext()) {
    const key = args.next();
    if (context.db.has(key)) return 0;
    pairs.push([key, args.next()]);
  }
  for (const [key, value] of pairs) store(context, key, value);
  return 1;
}

function checkPairs(args: ArgumentCursor, name: string): void {
  if (args.left % 2 === 1) throw new CommandError(`ERR ${wrongArity(name)}`);
}

/** GETSET key value */
function getset(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const old = context.db.string(key);
  store(context, key, args.next());
  return old ?? null;
}

/** GETDEL key */
function getdel(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const old = context.db.string(key);
  if (old === undefined) return null;
  deleteKey(context, key);
  return old;
}

/** DELEX key [IFEQ value | IFNE value] */
function delex(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  if (!args.hasNext()) return Number(deleteKey(context, key));
  if (args.left !== 2) throw new CommandError(`ERR ${wrongArity('delex')}`);
  const condition = args.option();
  if (condition === 'ifdeq' || condition === 'ifdne') {
    throw new CommandError('ERR omnikv does not support IFDEQ and IFDNE; use IFEQ or IFNE');
  }
  // Redis checks the key before the condition's name, and answers another type without WRONGTYPE.
  const value = context.db.get(key);
  if (value === undefined) return 0;
  if (!isString(value)) {
    throw new CommandError('ERR Key should be of string type if conditions are specified');
  }
  if (condition !== 'ifeq' && condition !== 'ifne') {
    throw new CommandError('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
  }
  const isEqual = bytesIn(context, value) === args.next();
  return Number(isEqual === (condition === 'ifeq') && deleteKey(context, key));
}

/** DELIFEQ key value */
function delifeq(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  return Number(context.db.string(key) === args.next() && deleteKey(context, key));
}

/** GETEX key [EX seconds | PX ms | EXAT unix-seconds | PXAT unix-ms | PERSIST] */
function getex(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const { expiry, time, format } = optionsOf(args, 'getex');
  const value = context.db.string(key);
  if (value === undefined) return null;
  if (format !== undefined) {
    expireKey(context, key, positiveTtlOf(time, format, context.wallMs, 'getex'));
  } else if (expiry === 'persist') persistKey(context, key);
  return value;
}

function optionsOf(args: ArgumentCursor, command: 'set' | 'getex'): Options {
  const options: Options = {
    condition: undefined,
    compared: undefined,
    returnsOld: false,
    expiry: undefined,
    time: '',
    format: undefined,
  };
  const isSet = command === 'set';
  while (args.hasNext()) {
    const option = args.option();
    const format = TIME_OPTIONS.get(option);
    if (format !== undefined) {
      options.expiry = choose(options.expiry, option);
      options.format = format;
      options.time = args.next();
    } else if (option === (isSet ? 'keepttl' : 'persist')) {
      options.expiry = choose(options.expiry, option);
    } else if (isSet && (option === 'nx' || option === 'xx')) {
      options.condition = choose(options.condition, option);
    } else if (isSet && (option === 'ifeq' || option === 'ifne')) {
      options.condition = choose(options.condition, option);
      options.compared = args.next();
    } else if (isSet && option === 'get') options.returnsOld = true;
    else throw syntaxError();
  }
  return options;
}

function choose(earlier: string | undefined, option: string): string {
  if (earlier !== undefined && earlier !== option) throw syntaxError();
  return option;
}
