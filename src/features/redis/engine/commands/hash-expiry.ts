/** The commands that set and report the TTLs of hash fields. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ENDLESS, expiryOfTtl, type Lifetime } from '../../../../core/store/kv/model/expiry.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { integerFrom, optionOf } from '../model/arguments.ts';
import {
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Ttl,
} from '../model/command.ts';
import { asCString, CommandError, wrongArity } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { notifyRemoval } from './common/events.ts';
import {
  fieldTtlOf,
  MILLISECONDS,
  SECONDS,
  timeOf,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  type TimeFormat,
} from './common/times.ts';
import { putField, valueOf } from './hashes.ts';
import { areMet, CONDITIONS } from './keys/expiry.ts';

const NO_FIELD = -2;
const NO_TTL = -1;
const NOT_MET = 0;
const CHANGED = 1;
const DELETED = 2;
const MAX_QUOTED_BYTES = 1_024;
/** A time that has passed deletes a field. */
const PASSED: Ttl = { ms: 0 };
const TIME_OPTIONS = new Map([
  ['ex', SECONDS],
  ['px', MILLISECONDS],
  ['exat', UNIX_SECONDS],
  ['pxat', UNIX_MILLISECONDS],
]);

export const HASH_EXPIRY_COMMANDS: readonly Command[] = [
  expireCommand('hexpire', SECONDS),
  expireCommand('hpexpire', MILLISECONDS),
  expireCommand('hexpireat', UNIX_SECONDS),
  expireCommand('hpexpireat', UNIX_MILLISECONDS),
  // HPERSIST key FIELDS numfields field [field ...]
  writeCommand(
    'hpersist',
    -5,
    (args, context) =>
      changeTtls(context, hashKeyOf(args, context), lastFieldsOf(args), undefined).codes,
    { hints: ['fast', 'RW update'] },
  ),
  ttlCommand('httl', SECONDS),
  ttlCommand('hpttl', MILLISECONDS),
  ttlCommand('hexpiretime', UNIX_SECONDS),
  ttlCommand('hpexpiretime', UNIX_MILLISECONDS),
  // HGETDEL key FIELDS numfields field [field ...]
  writeCommand(
    'hgetdel',
    -5,
    (args, context) =>
      changeTtls(context, hashKeyOf(args, context), lastFieldsOf(args), PASSED).values,
    { hints: ['fast', 'RW access delete'] },
  ),
  writeCommand('hgetex', -5, getAndExpire, { hints: ['fast'] }),
  writeCommand('hsetex', -6, setAndExpire, { hints: ['fast', 'denyoom', 'RW update'] }),
];

/** HEXPIRE key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...], and its relatives */
function expireCommand(name: string, format: TimeFormat): Command {
  return writeCommand(
    name,
    -6,
    (args, context) => {
      const key = hashKeyOf(args, context);
      const ttl = fieldTtlOf(args.next(), format, context.wallMs, name);
      const conditions = new Set<string>();
      const fields = fieldsAmongOptions(args, {
        readCount() {
          if (args.left < 2)
            throw invalid('FIELDS requires at least numfields and one field argument');
          return integerFrom(1, args.next(), 'ERR Parameter `numFields` should be greater than 0');
        },
        readOption(option) {
          conditions.add(option);
          return CONDITIONS.includes(option);
        },
      });
      if (conditions.size > 1) throw invalid('Multiple condition flags specified');
      return changeTtls(context, key, fields, ttl, conditions.size > 0 ? conditions : undefined)
        .codes;
    },
    { hints: ['fast', 'RW update'] },
  );
}

/** HTTL key FIELDS numfields field [field ...], and its relatives */
function ttlCommand(name: string, format: TimeFormat): Command {
  return readCommand(
    name,
    -5,
    (args, context) => {
      const key = hashKeyOf(args, context);
      return lastFieldsOf(args).map((field) => {
        if (valueOf(context, key, field) === undefined) return NO_FIELD;
        const ttl = context.db.ttl(key, field);
        return ttl === undefined ? NO_TTL : Math.ceil(timeOf(ttl, format, context.wallMs));
      });
    },
    { hints: ['fast'] },
  );
}

/** HGETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] FIELDS numfields field [field ...] */
function getAndExpire(args: ArgumentCursor, context: Context): Reply {
  const key = hashKeyOf(args, context);
  const { items, ttl, hasFlag: persists } = optionsOf(args, context, 'hgetex');
  if (ttl !== undefined || persists) return changeTtls(context, key, items, ttl).values;
  return items.map((field) => valueOf(context, key, field) ?? null);
}

/** HSETEX key [FNX | FXX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL] FIELDS numfields field value ... */
function setAndExpire(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const { items, ttl, hasFlag: keepsTtl, mustExist } = optionsOf(args, context, 'hsetex');
  const fields = items.filter((_, at) => at % 2 === 0);
  const isMet = (field: ByteString) => (valueOf(context, key, field) !== undefined) === mustExist;
  if (mustExist !== undefined && !fields.every(isMet)) return 0;
  const hasPassed = ttl !== undefined && ttl.ms <= 0;
  const lifetime = keepsTtl ? 'keep' : lifetimeOf(hasPassed ? undefined : ttl);
  fields.forEach((field, at) => putField(context, key, field, items[2 * at + 1]!, lifetime));
  context.notify('hash', 'hset', key);
  if (hasPassed) changeTtls(context, key, fields, ttl);
  else if (ttl !== undefined) context.notify('hash', 'hexpire', key);
  return 1;
}

/** Sets or (undefined) removes the TTLs. Returns the value that each field had, and what happened to it. */
function changeTtls(
  context: Context,
  key: ByteString,
  fields: readonly ByteString[],
  ttl: Ttl | undefined,
  conditions?: ReadonlySet<string>,
): { values: Reply[]; codes: number[] } {
  const { db } = context;
  const { expiry, unixMs } = lifetimeOf(ttl);
  const values: Reply[] = [];
  const codes = fields.map((field): number => {
    const value = valueOf(context, key, field);
    values.push(value ?? null);
    if (value === undefined) return NO_FIELD;
    if (ttl === undefined && db.ttl(key, field) === undefined) return NO_TTL;
    if (ttl && conditions && !areMet(conditions, db.ttl(key, field), ttl)) return NOT_MET;
    if (ttl !== undefined && ttl.ms <= 0) {
      db.edit(key, 'hash', { kind: 'hashRemove', field });
      return DELETED;
    }
    db.edit(key, 'hash', { kind: 'hashExpire', field, expiry, unixMs });
    return CHANGED;
  });
  if (codes.includes(CHANGED)) context.notify('hash', ttl ? 'hexpire' : 'hpersist', key);
  if (codes.includes(DELETED)) notifyRemoval(context, 'hash', 'hdel', key, Number(db.has(key)));
  return { values, codes };
}

function lifetimeOf(ttl: Ttl | undefined): Lifetime {
  return ttl === undefined ? ENDLESS : { expiry: expiryOfTtl(ttl.ms), unixMs: ttl.unixMs };
}

/** Redis checks the type of the key before the other arguments. */
function hashKeyOf(args: ArgumentCursor, { db }: Context): ByteString {
  const key = args.next();
  db.collection(key, 'hash');
  return key;
}

function lastFieldsOf(args: ArgumentCursor): ByteString[] {
  if (!args.accept('fields'))
    throw invalid('Mandatory argument FIELDS is missing or not at the right position');
  const count = integerFrom(1, args.next(), 'ERR Number of fields must be a positive integer');
  if (count === args.left) return args.rest();
  throw invalid('The `numfields` parameter must match the number of arguments');
}

/** `hasFlag` stands for PERSIST in HGETEX, and for KEEPTTL in HSETEX. */
function optionsOf(args: ArgumentCursor, { wallMs }: Context, name: 'hgetex' | 'hsetex') {
  const isSet = name === 'hsetex';
  const flag = isSet ? 'keepttl' : 'persist';
  const given: { ttl?: Ttl; hasFlag: boolean; mustExist?: boolean } = { hasFlag: false };
  const items = fieldsAmongOptions(args, {
    readCount() {
      if (!args.hasNext()) throw invalid(wrongArity(name));
      return (isSet ? 2 : 1) * integerFrom(1, args.next(), 'ERR invalid number of fields');
    },
    readOption(option) {
      if (isSet && (option === 'fnx' || option === 'fxx')) {
        if ('mustExist' in given)
          throw invalid('Only one of FXX or FNX arguments can be specified');
        given.mustExist = option === 'fxx';
        return true;
      }
      const format = TIME_OPTIONS.get(option);
      if (format === undefined && option !== flag) return false;
      if (given.hasFlag || given.ttl !== undefined)
        throw invalid(
          `Only one of EX, PX, EXAT, PXAT or ${flag.toUpperCase()} arguments can be specified`,
        );
      if (format === undefined) given.hasFlag = true;
      else if (args.hasNext()) given.ttl = fieldTtlOf(args.next(), format, wallMs, name);
      else throw invalid('missing expire time');
      return true;
    },
  });
  return { items, ...given };
}

/** Reads FIELDS and the options, in any order. `readOption` returns false for an unknown option. */
function fieldsAmongOptions(
  args: ArgumentCursor,
  syntax: { readCount(): number; readOption(option: string): boolean },
): ByteString[] {
  let items: ByteString[] | undefined;
  while (args.hasNext()) {
    const word = args.next();
    if (optionOf(word) === 'fields') {
      if (items !== undefined) throw invalid('FIELDS keyword specified multiple times');
      const count = syntax.readCount();
      if (count > args.left) throw invalid('wrong number of arguments');
      items = args.take(count);
    } else if (!syntax.readOption(optionOf(word)))
      throw invalid(`unknown argument: ${asCString(word, MAX_QUOTED_BYTES)}`);
  }
  if (items === undefined) throw invalid('missing FIELDS argument');
  return items;
}

function invalid(problem: string): CommandError {
  return new CommandError(`ERR ${problem}`);
}
