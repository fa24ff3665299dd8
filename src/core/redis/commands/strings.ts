/** The commands that read and write whole strings: GET, SET and their relatives. */

import type { Statement } from '../../kv/operations/index.js';
import type { Arguments } from '../model/connection.js';
import { OK, type Reply } from '../../keyspace/model/reply.js';
import {
  keyOf,
  MILLISECONDS,
  positiveTtlOf,
  SECONDS,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  valueOf,
  type TimeFormat,
} from './arguments.js';
import {
  CommandError,
  LimitError,
  replyOfError,
  syntaxError,
  wrongArity,
} from '../../keyspace/model/errors.js';
import { readInParts } from './in-parts.js';
import {
  ALL_KEYS,
  readCommand,
  readStep,
  writeCommand,
  writeStep,
  type DataCommand,
  type KeyPositions,
  type Step,
} from './plan.js';
import {
  countAt,
  EXISTS,
  okReply,
  onlyIf,
  put,
  read,
  remove,
  setTtl,
  unless,
  valueAt,
  wasSkipped,
} from './statements.js';

const PAIRS: KeyPositions = [1, -1, 2];

const TIME_OPTIONS = new Map([
  ['ex', SECONDS],
  ['px', MILLISECONDS],
  ['exat', UNIX_SECONDS],
  ['pxat', UNIX_MILLISECONDS],
]);

/** The options of SET and GETEX. Each may be repeated, but not combined with its alternatives. */
interface Options {
  condition?: string;
  returnsOld?: boolean;
  /** `keepttl`, `persist` or one of `TIME_OPTIONS`. */
  expiry?: string;
  time?: readonly [bytes: string, format: TimeFormat];
}

export const STRING_COMMANDS: readonly DataCommand[] = [
  readCommand('get', 2, (args) => readStep([read(keyOf(args[1]!))], valueAt)),
  readCommand('mget', -2, mget, ALL_KEYS),
  writeCommand('set', -3, set),
  writeCommand('setnx', 3, setIfAllAbsent),
  writeCommand('setex', 4, (args) => setWithTtl(args, SECONDS, 'setex')),
  writeCommand('psetex', 4, (args) => setWithTtl(args, MILLISECONDS, 'psetex')),
  writeCommand('mset', -3, (args) => writeStep(putsOf(args, 'mset'), okReply), PAIRS),
  writeCommand('msetnx', -3, setIfAllAbsent, PAIRS),
  writeCommand('getset', 3, (args) => readBefore(args, (key) => put(key, valueOf(args[2]!)))),
  writeCommand('getdel', 2, (args) => readBefore(args, remove)),
  writeCommand('getex', -2, getex),
];

function mget(args: Arguments): Step {
  const keys = args.slice(1).map(keyOf);
  return readInParts(keys, read, (replies, at) => keys.map((_, i) => valueAt(replies, at + i)));
}

function set(args: Arguments): Step {
  if (args.length === 3) return writeStep([put(keyOf(args[1]!), valueOf(args[2]!))], okReply);
  const { condition, returnsOld, expiry, time } = parseOptions(args, 'set');
  const ttlMs = expiry === 'keepttl' ? 'keep' : time && positiveTtlOf(...time, 'set');
  const key = keyOf(args[1]!);
  const statements = [put(key, valueOf(args[2]!), ttlMs)];
  if (condition !== undefined)
    statements.unshift((condition === 'nx' ? unless : onlyIf)(key, EXISTS));
  if (returnsOld === true) return writeStep([read(key), ...statements], valueAt);
  if (condition === undefined) return writeStep(statements, okReply);
  return writeStep(statements, (replies, at) => (wasSkipped(replies, at + 1) ? null : OK));
}

function setWithTtl(args: Arguments, format: TimeFormat, name: string): Step {
  const ttlMs = positiveTtlOf(args[2]!, format, name);
  return writeStep([put(keyOf(args[1]!), valueOf(args[3]!), ttlMs)], okReply);
}

function setIfAllAbsent(args: Arguments): Step {
  const puts = putsOf(args, 'msetnx');
  const guards = puts.map((_, i) =>
    unless(keyOf(args[1 + 2 * i]!), EXISTS, 2 * puts.length - i - 1),
  );
  return writeStep([...guards, ...puts], (replies, at) => countAt(replies, at + guards.length));
}

function putsOf(args: Arguments, name: string): Statement[] {
  if (args.length % 2 === 0) throw new CommandError(`ERR ${wrongArity(name)}`);
  const puts: Statement[] = [];
  for (let at = 1; at < args.length; at += 2)
    puts.push(put(keyOf(args[at]!), valueOf(args[at + 1]!)));
  return puts;
}

/** Returns the value that the key had before the change. */
function readBefore(args: Arguments, change: (key: string) => Statement): Step {
  const key = keyOf(args[1]!);
  return writeStep([read(key), change(key)], valueAt);
}

function getex(args: Arguments): Step {
  const { expiry, time } = parseOptions(args, 'getex');
  const statements = [read(keyOf(args[1]!))];
  if (expiry === undefined) return readStep(statements, valueAt);
  let ttlMs: number | undefined;
  try {
    ttlMs = time && positiveTtlOf(...time, 'getex');
  } catch (error) {
    if (error instanceof LimitError) throw error;
    // Redis validates the time only if the key exists.
    const reply: Reply = replyOfError(error);
    return readStep(statements, (replies, at) => (valueAt(replies, at) === null ? null : reply));
  }
  return readBefore(args, (key) => setTtl(key, ttlMs));
}

function parseOptions(args: Arguments, command: 'set' | 'getex'): Options {
  const options: Options = {};
  const choose = (group: 'condition' | 'expiry', option: string): void => {
    if ((options[group] ??= option) !== option) throw syntaxError();
  };
  const isSet = command === 'set';
  for (let at = isSet ? 3 : 2; at < args.length; at++) {
    const option = args[at]!.toLowerCase();
    const format = TIME_OPTIONS.get(option);
    if (format !== undefined && at + 1 < args.length) {
      choose('expiry', option);
      at += 1;
      options.time = [args[at]!, format];
    } else if (option === (isSet ? 'keepttl' : 'persist')) choose('expiry', option);
    else if (isSet && (option === 'nx' || option === 'xx')) choose('condition', option);
    else if (isSet && option === 'get') options.returnsOld = true;
    else throw syntaxError();
  }
  return options;
}
