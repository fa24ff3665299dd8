/** DUMP and RESTORE, which carry the value of one key in Redis's RDB format. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { unixDeadlineOf } from '../../../../../core/store/kv/model/expiry.ts';
import type { Edit, RedisValue } from '../../../../../core/store/kv/redis/model/effect.ts';
import {
  fieldExpiriesOf,
  isString,
  typeOfEdit,
} from '../../../../../core/store/kv/redis/model/values.ts';
import { MAX_REDIS_COMMAND_BYTES } from '../../../../../core/base/limits.ts';
import {
  MalformedError,
  openPayload,
  sealPayload,
  UnknownEncodingError,
  ValueWriter,
  type ValuePart,
} from '../../../rdb/index.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf } from '../../model/arguments.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError, DiscardError, syntaxError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { bytesIn, copyWork, ITEM_BYTES, withoutEnded } from '../common/costs.ts';
import { MILLISECONDS, ttlOf, UNIX_MILLISECONDS } from '../common/times.ts';
import { scoreEditOf } from '../sorted-sets/scored-members.ts';

const BAD_FORMAT = 'ERR Bad data format';
const PART_WORK = 16;
/** A payload must fit a RESTORE, together with its key and its options. */
const MAX_PAYLOAD_BYTES = MAX_REDIS_COMMAND_BYTES - 128 * 1_024;

export const DUMP_COMMANDS: readonly Command[] = [
  readCommand('dump', 2, dump),
  writeCommand('restore', -4, restore, { hints: ['denyoom', 'OW update', '@dangerous'] }),
];

/** `DUMP key` */
function dump(args: ArgumentCursor, context: Context): Reply {
  const value = context.db.get(args.next());
  if (value === undefined) return null;
  const live = isString(value) || value.type !== 'hash' ? value : withoutEnded(context, value);
  return sealPayload(encoded(live, context), context, fieldExpiriesOf(live) !== undefined);
}

function encoded(value: RedisValue, context: Context): ByteString {
  let body = '';
  const write = (bytes: ByteString): void => {
    if (body.length + bytes.length > MAX_PAYLOAD_BYTES) {
      throw new DiscardError(
        `ERR a payload of DUMP in omnikv has at most ${MAX_PAYLOAD_BYTES} bytes. Read the key in ranges, or use omnikv export`,
      );
    }
    context.allocate(ITEM_BYTES + bytes.length);
    context.charge(PART_WORK + copyWork(bytes.length));
    body += bytes;
  };
  const type = typeof value === 'string' ? 'string' : value.type;
  const writer = new ValueWriter(type, write, {
    meter: context,
    deadlineOf:
      fieldExpiriesOf(value) && ((each) => unixDeadlineOf(each, context.logMs, context.wallMs)),
  });
  for (const part of isString(value) ? [bytesIn(context, value)] : value.rebuild())
    writer.add(part);
  return writer.head() + body;
}

/** `RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds | FREQ frequency]` */
function restore(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const [key, time, payload] = [args.next(), args.next(), args.next()];
  const { replaces, format } = optionsOf(args);
  if (db.has(key) && !replaces) throw new CommandError('BUSYKEY Target key name already exists.');
  if (integerOf(time) < 0) throw new CommandError('ERR Invalid TTL value, must be >= 0');
  const ttl = time === '0' ? undefined : ttlOf(time, format, context.wallMs, 'restore');
  const parts = decoded(payload, context);
  if (parts.length === 0 || (ttl !== undefined && ttl.ms <= 0)) {
    if (db.delete(key)) context.notify('generic', 'del', key);
    return OK;
  }
  if (typeof parts[0] === 'string') db.set(key, parts[0]);
  else {
    db.delete(key);
    const edits = (parts as readonly Edit[]).map((edit) =>
      edit.kind === 'zsetPut' ? scoreEditOf(edit) : edit,
    );
    db.editAll(key, typeOfEdit(edits[0]!), edits);
  }
  if (ttl !== undefined) db.expire(key, ttl);
  context.notify('generic', 'restore', key);
  return OK;
}

/** The hints for eviction are checked, and have no effect. */
function optionsOf(args: ArgumentCursor) {
  let replaces = false;
  let format = MILLISECONDS;
  let hint: string | undefined;
  while (args.hasNext()) {
    const option = args.oneOf(['replace', 'absttl', 'idletime', 'freq']);
    if (option === 'replace') replaces = true;
    else if (option === 'absttl') format = UNIX_MILLISECONDS;
    else if ((hint ??= option) !== option) throw syntaxError();
    else checkHint(option, args.integer());
  }
  return { replaces, format };
}

function checkHint(hint: 'idletime' | 'freq', value: number): void {
  if (hint === 'idletime' && value < 0) {
    throw new CommandError('ERR Invalid IDLETIME value, must be >= 0');
  }
  if (hint === 'freq' && (value < 0 || value > 255)) {
    throw new CommandError('ERR Invalid FREQ value, must be >= 0 and <= 255');
  }
}

/** Reads the whole payload before the first effect, so that a bad one changes nothing. */
function decoded(bytes: ByteString, context: Context): readonly ValuePart[] {
  const payload = openPayload(bytes, context.wallMs, context);
  if (payload === undefined) {
    throw new CommandError('ERR DUMP payload version or checksum are wrong');
  }
  const parts: ValuePart[] = [];
  try {
    for (const part of payload.parts) {
      context.allocate(ITEM_BYTES);
      context.charge(PART_WORK);
      parts.push(part);
    }
  } catch (error) {
    if (error instanceof MalformedError) throw new CommandError(BAD_FORMAT);
    if (!(error instanceof UnknownEncodingError)) throw error;
    throw new CommandError(`${BAD_FORMAT}: omnikv cannot read ${error.message}`);
  }
  const { obstacle, loss, hasExpiredElements } = payload.findings;
  const reason = obstacle ?? (loss === undefined ? undefined : `omnikv does not have ${loss}`);
  if (reason !== undefined) throw new DiscardError(`ERR the value cannot be restored: ${reason}`);
  if (parts.length === 0 && !hasExpiredElements) throw new CommandError(BAD_FORMAT);
  return parts;
}
