/** Converts what a script returns or raises into the reply to EVAL. Metatables are ignored. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_SCRIPT_REPLY_DEPTH } from '../../../../core/base/limits.ts';
import {
  beforeZero,
  fieldOf,
  LuaTable,
  textOf,
  toInteger,
  toText,
  type LuaError,
  type Value,
} from '../../lua/index.ts';
import type { Context } from '../model/command.ts';
import { doubleReply, SCORE_WORK } from '../model/double.ts';
import { errorReply, type ErrorReply, type Reply } from '../model/reply.ts';

const ERR = fieldOf('err');
const OK = fieldOf('ok');
const DOUBLE = fieldOf('double');
const BIG_NUMBER = fieldOf('big_number');
const VERBATIM = fieldOf('verbatim_string');
const MAP = fieldOf('map');
const SET = fieldOf('set');

/** A table can appear in a reply many times over, so each appearance is charged. */
const ITEM_WORK = 6;
const ITEM_BYTES = 48;

const TOO_DEEP = errorReply('ERR reached lua stack limit');

/** `context.protocol` is the one that the script has chosen with `redis.setresp`. */
export function replyOfValue(value: Value, context: Context, depth = 0): Reply {
  context.charge(ITEM_WORK);
  context.allocate(ITEM_BYTES);
  if (typeof value === 'string') return value;
  if (typeof value === 'number') {
    const integer = toInteger(value);
    return Number.isSafeInteger(integer) ? integer : BigInt(integer);
  }
  if (typeof value === 'boolean') {
    if (context.protocol === 3) return { kind: 'boolean', value };
    return value ? 1 : null;
  }
  if (!(value instanceof LuaTable)) return null;
  if (depth === MAX_SCRIPT_REPLY_DEPTH) return TOO_DEEP;
  context.charge(5 * ITEM_WORK);
  context.allocate(4 * ITEM_BYTES);
  return scalarOf(value, context) ?? aggregateOf(value, context, depth + 1);
}

function scalarOf(table: LuaTable, context: Context): Reply | undefined {
  const error = table.getField(ERR);
  if (typeof error === 'string') return errorOf(beforeZero(error), context);
  const status = table.getField(OK);
  if (typeof status === 'string')
    return { kind: 'status', text: lineOf(beforeZero(status), context) };
  const double = table.getField(DOUBLE);
  if (typeof double === 'number') {
    context.charge(SCORE_WORK);
    return doubleReply(double);
  }
  const bigNumber = table.getField(BIG_NUMBER);
  if (typeof bigNumber === 'string') return { kind: 'bigNumber', text: lineOf(bigNumber, context) };
  const verbatim = table.getField(VERBATIM);
  if (!(verbatim instanceof LuaTable)) return undefined;
  const format = verbatim.get('format');
  const text = verbatim.get('string');
  if (typeof format !== 'string' || typeof text !== 'string') return undefined;
  return { kind: 'verbatim', text, format: beforeZero(format.slice(0, 3)).padEnd(3) };
}

function aggregateOf(table: LuaTable, context: Context, depth: number): Reply {
  const items: Reply[] = [];
  const map = table.getField(MAP);
  const members = map instanceof LuaTable ? map : table.getField(SET);
  if (!(members instanceof LuaTable)) {
    for (let value = table.get(1); value !== undefined; value = table.get(items.length + 1)) {
      items.push(replyOfValue(value, context, depth));
    }
    return items;
  }
  for (let at = members.nextPosition(0); at >= 0; at = members.nextPosition(at + 1)) {
    items.push(replyOfValue(members.keyAt(at), context, depth));
    if (members === map) items.push(replyOfValue(members.valueAt(at), context, depth));
  }
  return { kind: members === map ? 'map' : 'set', items };
}

/** The reply for an error that the script did not catch. */
export function replyOfFailure({ value, site }: LuaError, name: string, context: Context): Reply {
  const message = messageOf(value);
  const place = `${site.chunk?.name ?? '=[C]'}:${site.chunk === undefined ? -1 : site.line}`;
  return errorOf(`${beforeZero(message)} script: ${name}, on ${place}.`, context);
}

export function messageOf(error: Value): ByteString {
  if (error instanceof LuaTable) return toText(error.getField(ERR)) ?? 'ERR unknown error';
  return `ERR ${textOf(error)}`;
}

function errorOf(text: ByteString, context: Context): ErrorReply {
  return { kind: 'error', text: lineOf(withoutFinalBreaks(text, context), context) };
}

export function withoutFinalBreaks(text: ByteString, context: Context): ByteString {
  let end = text.length;
  while (end > 0 && '\r\n'.includes(text.charAt(end - 1))) end--;
  context.charge(1 + text.length - end);
  return text.slice(0, end);
}

/** Replaces line breaks, with which a script could forge further replies. */
function lineOf(text: ByteString, context: Context): ByteString {
  context.charge(4 + (text.length >> 2));
  if (!/[\r\n]/.test(text)) return text;
  context.charge(16 * text.length);
  context.allocate(32 + text.length);
  return text.replace(/[\r\n]/g, ' ');
}
