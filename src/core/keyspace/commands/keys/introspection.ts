/** OBJECT and MEMORY describe how a value is stored. */

import type { ByteString } from '../../../codec/byte-string.js';
import { parseI64 } from '../../../kv/model/signed.js';
import type { RedisValue } from '../../../kv/redis/effect.js';
import { usageOf } from '../../../kv/redis/values.js';
import type { ArgumentCursor } from '../../model/argument-cursor.js';
import { readCommand, type Command, type Context, type Meter } from '../../model/command.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import { SEEK_UNITS } from '../common/costs.js';

/** Redis's default thresholds for its compact encodings. */
const MAX_EMBEDDED_BYTES = 44;
const MAX_PACKED_BYTES = 64;
const MAX_PACKED_FIELDS = 512;
const MAX_PACKED_INTEGERS = 512;
const MAX_PACKED_SCORES = 128;

const OBJECT_HELP = [
  'OBJECT ENCODING <key>: the encoding that Redis would choose for the value by default.',
  'OBJECT REFCOUNT <key>: 1 for a key that exists.',
  'OBJECT FREQ and OBJECT IDLETIME fail, because omnikv does not record reads.',
];
const MEMORY_HELP = [
  'MEMORY USAGE <key> [SAMPLES <count>]: the bytes that the key counts under the quota.',
];

export const INTROSPECTION_COMMANDS: readonly Command[] = [
  readCommand('object', -2, object, {
    keys: [2, 2, 1],
    subcommands: { encoding: 3, refcount: 3, idletime: 3, freq: 3, help: 2 },
  }),
  readCommand('memory', -2, memory, { keys: [2, 2, 1], subcommands: { usage: -3, help: 2 } }),
];

/** Returns the encoding that Redis would choose if it loaded the value with its default settings. */
function encodingOf(meter: Meter, value: RedisValue): string {
  if (typeof value === 'string') {
    if (isInteger(value)) return 'int';
    return value.length <= MAX_EMBEDDED_BYTES ? 'embstr' : 'raw';
  }
  const all = <Item>(max: number, items: () => Iterable<Item>, fits: (item: Item) => boolean) => {
    if (value.size > max) return false;
    meter.charge(value.size * SEEK_UNITS);
    return [...items()].every(fits);
  };
  switch (value.type) {
    case 'hash': {
      const isPacked = all(
        MAX_PACKED_FIELDS,
        () => value.entries(),
        (pair) => pair.every(isShort),
      );
      return isPacked ? 'listpack' : 'hashtable';
    }
    case 'set':
      return all(MAX_PACKED_INTEGERS, () => value.members(), isInteger) ? 'intset' : 'hashtable';
    case 'zset': {
      const members = () => value.range(0, value.size);
      const isPacked = all(MAX_PACKED_SCORES, members, ({ member }) => isShort(member));
      return isPacked ? 'listpack' : 'skiplist';
    }
    default:
      return value.type === 'list' ? 'quicklist' : 'stream';
  }
}

function isInteger(bytes: ByteString): boolean {
  return parseI64(bytes) !== undefined;
}

function isShort(bytes: ByteString): boolean {
  return bytes.length <= MAX_PACKED_BYTES;
}

/** OBJECT (ENCODING | FREQ | IDLETIME | REFCOUNT) key */
function object(args: ArgumentCursor, context: Context): Reply {
  const subcommand = args.option();
  if (subcommand === 'help') return helpReply(OBJECT_HELP);
  const value = context.db.get(args.next());
  if (value === undefined) return null;
  if (subcommand === 'encoding') return encodingOf(context, value);
  if (subcommand === 'refcount') return 1;
  throw new CommandError(
    `ERR omnikv does not record reads, so OBJECT ${subcommand.toUpperCase()} is not supported`,
  );
}

/** MEMORY USAGE key [SAMPLES count] */
function memory(args: ArgumentCursor, { db }: Context): Reply {
  if (args.option() === 'help') return helpReply(MEMORY_HELP);
  const key = args.next();
  while (args.accept('samples')) if (args.integer() < 0) throw syntaxError();
  args.end();
  const value = db.get(key);
  return value === undefined ? null : usageOf(key, value);
}

function helpReply(lines: readonly string[]): Reply {
  return lines.map((text) => ({ kind: 'status', text }));
}
