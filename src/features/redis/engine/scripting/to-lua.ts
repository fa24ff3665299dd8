/** Converts the reply to a command into the value that `redis.call` returns. */

import { readByteString } from '../../../../core/base/codec/byte-string.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { LuaTable, toNumber, type Value } from '../../lua/index.ts';
import type { Context } from '../model/command.ts';
import type { Aggregate, Reply } from '../model/reply.ts';
import type { Variables } from './variables.ts';

/** `context.protocol` is the one that the script has chosen with `redis.setresp`. */
export function valueOfReply(reply: Reply, context: Context, variables?: Variables): Value {
  if (typeof reply === 'string') {
    context.noteValue(reply.length);
    context.allocate(32 + reply.length);
    return variables?.admit(reply) ?? reply;
  }
  if (typeof reply !== 'object') return Number(reply);
  const isResp3 = context.protocol === 3;
  if (reply === null) return isResp3 ? undefined : false;
  if (!('kind' in reply)) return valueOfItems('array', reply, context, variables);
  switch (reply.kind) {
    case 'status':
      return tagged('ok', reply.text);
    case 'error': {
      const error = errorTable(reply.text);
      // Redis adds this field for its own statistics, and scripts can see it.
      error.set('ignore_error_stats_update', true);
      return error;
    }
    case 'nullArray':
      return isResp3 ? undefined : false;
    case 'boolean':
      return isResp3 ? reply.value : Number(reply.value);
    case 'double':
      return isResp3 ? tagged('double', toNumber(reply.text)) : valueOfReply(reply.text, context);
    case 'bigNumber':
      return isResp3 ? tagged('big_number', reply.text) : reply.text;
    case 'verbatim': {
      if (!isResp3) return reply.text;
      const fields = tagged('string', reply.text);
      fields.set('format', reply.format ?? 'txt');
      return tagged('verbatim_string', fields);
    }
    case 'push':
      return valueOfItems('array', reply.items, context, variables);
    case 'map':
    case 'set':
      return valueOfItems(reply.kind, reply.items, context, variables);
    case 'bytes':
      return readByteString(reply.bytes);
    case 'lazy':
      return valueOfItems(reply.aggregate, [...reply.items], context, variables);
  }
}

function valueOfItems(
  aggregate: Aggregate,
  items: readonly Reply[],
  context: Context,
  variables?: Variables,
): LuaTable {
  context.charge(1 + 2 * items.length);
  const values = items.map((item) => valueOfReply(item, context, variables));
  if (context.protocol === 2) return new LuaTable(values);
  // RESP3 has nils, and `#` of a list with nils depends on how the list has grown.
  const table = new LuaTable();
  for (let at = 0; at < values.length; at++) {
    if (aggregate === 'array') table.set(at + 1, values[at]);
    else if (aggregate === 'set') table.set(values[at] ?? false, true);
    else table.set(values[at] ?? false, values[++at]);
  }
  return aggregate === 'array' ? table : tagged(aggregate, table);
}

/** Returns a table with one field, which is how scripts mark the type of a reply. */
export function tagged(tag: string, value: Value): LuaTable {
  const table = new LuaTable(undefined, 1);
  table.set(tag, value);
  return table;
}

export function errorTable(text: ByteString): LuaTable {
  return tagged('err', text);
}
