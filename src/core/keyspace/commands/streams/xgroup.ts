/** XGROUP, which creates and removes consumer groups and their consumers. */

import type { Stream } from '../../../kv/redis/stream/stream.js';
import { MIN_ID } from '../../../kv/redis/stream/id.js';
import { integerOf, optionOf } from '../../model/arguments.js';
import { writeCommand, type Arguments, type Command, type Context } from '../../model/positional.js';
import { CommandError } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';
import { boundArgument, idArgument, storedCounter, storedName } from './arguments.js';
import { OpenGroup } from './open-group.js';
import { RECORD_UNITS, helpReply, noGroup, subcommandSyntaxError } from './replies.js';

const HELP = helpReply('XGROUP', [
  'CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]',
  '    Create a group that reads the entries after <id>. MKSTREAM creates a missing stream.',
  'CREATECONSUMER <key> <group> <consumer>',
  '    Add a consumer to a group.',
  'DELCONSUMER <key> <group> <consumer>',
  '    Remove a consumer with its pending entries.',
  'DESTROY <key> <group>',
  '    Remove a group with its consumers.',
  'SETID <key> <group> <id|$> [ENTRIESREAD <count>]',
  '    Let a group continue after <id>.',
]);

function parseOptions(
  args: Arguments,
  isCreate: boolean,
): { readonly mayCreateStream: boolean; readonly readCount: number | undefined } {
  let mayCreateStream = false;
  let readCount = -1;
  for (let at = 5; at < args.length; at++) {
    const option = optionOf(args[at]);
    if (isCreate && option === 'mkstream') mayCreateStream = true;
    else if (option === 'entriesread' && at + 1 < args.length) {
      readCount = integerOf(args[++at]!);
      if (readCount < -1)
        throw new CommandError('ERR value for ENTRIESREAD must be positive or -1');
    } else throw subcommandSyntaxError(args);
  }
  return { mayCreateStream, readCount: readCount < 0 ? undefined : storedCounter(readCount) };
}

function existingStream(args: Arguments, { db }: Context): Stream {
  const stream = db.collection(args[2]!, 'stream');
  if (stream !== undefined) return stream;
  throw new CommandError(
    'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to ' +
      'use the MKSTREAM option to create an empty stream automatically.',
  );
}

function streamWithGroup(args: Arguments, context: Context): Stream {
  const stream = existingStream(args, context);
  if (stream.groups.get(args[3]!) === undefined) throw noGroup(args[2]!, args[3]!);
  return stream;
}

function create(args: Arguments, context: Context): Reply {
  const { mayCreateStream, readCount } = parseOptions(args, true);
  const { db } = context;
  const stream = mayCreateStream
    ? db.collection(args[2]!, 'stream')
    : existingStream(args, context);
  if (args.length > 8) throw subcommandSyntaxError(args);
  const lastId = args[4] === '$' ? (stream?.lastId ?? MIN_ID) : idArgument(args[4]!);
  const group = storedName(args[3]!);
  if (stream?.groups.get(group) !== undefined) {
    throw new CommandError('BUSYGROUP Consumer Group name already exists');
  }
  db.edit(args[2]!, 'stream', { kind: 'groupPut', group, lastId, readCount });
  return OK;
}

function setId(args: Arguments, context: Context): Reply {
  const { readCount } = parseOptions(args, false);
  const stream = streamWithGroup(args, context);
  if (args.length > 7) throw subcommandSyntaxError(args);
  const lastId = args[4] === '$' ? stream.lastId : boundArgument(args[4]!);
  context.db.edit(args[2]!, 'stream', { kind: 'groupPut', group: args[3]!, lastId, readCount });
  return OK;
}

function destroy(args: Arguments, context: Context): Reply {
  const group = args[3]!;
  if (existingStream(args, context).groups.get(group) === undefined) return 0;
  context.db.edit(args[2]!, 'stream', { kind: 'groupRemove', group });
  return 1;
}

function createConsumer(args: Arguments, context: Context): Reply {
  const { groups } = streamWithGroup(args, context);
  if (groups.consumer(args[3]!, args[4]!) !== undefined) return 0;
  OpenGroup.open(context, args[2]!, args[3]!).see(args[4]!);
  return 1;
}

/** Returns the number of entries that were pending for the consumer. */
function deleteConsumer(args: Arguments, context: Context): Reply {
  const { groups } = streamWithGroup(args, context);
  const [group, consumer] = [args[3]!, args[4]!];
  if (groups.consumer(group, consumer) === undefined) return 0;
  const { size } = groups.pending(group, { consumer });
  context.charge(RECORD_UNITS * size);
  context.db.edit(args[2]!, 'stream', { kind: 'consumerRemove', group, consumer });
  return size;
}

const SUBCOMMANDS: Readonly<Record<string, Command['run']>> = {
  create,
  setid: setId,
  destroy,
  createconsumer: createConsumer,
  delconsumer: deleteConsumer,
  help: () => HELP,
};

export const XGROUP: Command = writeCommand(
  'xgroup',
  -2,
  (args, context) => SUBCOMMANDS[args[1]!.toLowerCase()]!(args, context),
  {
    keys: [2, 2, 1],
    subcommands: { create: -5, setid: -5, destroy: 4, createconsumer: 5, delconsumer: 5, help: 2 },
  },
);
