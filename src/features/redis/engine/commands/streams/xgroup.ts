/** XGROUP, which creates and removes consumer groups and their consumers. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';
import { MIN_ID } from '../../../../../core/store/kv/redis/stream/id.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { boundArgument, idArgument, storedCounter, storedName } from './arguments.ts';
import { OpenGroup } from './open-group.ts';
import { RECORD_WORK, helpReply, noGroup, subcommandSyntaxError } from './replies.ts';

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

function optionsOf(
  args: ArgumentCursor,
  isCreate: boolean,
): { readonly mayCreateStream: boolean; readonly readCount: number | undefined } {
  let mayCreateStream = false;
  let readCount = -1;
  while (args.hasNext()) {
    const option = args.option();
    if (isCreate && option === 'mkstream') mayCreateStream = true;
    else if (option === 'entriesread' && args.hasNext()) {
      readCount = args.integer();
      if (readCount < -1)
        throw new CommandError('ERR value for ENTRIESREAD must be positive or -1');
    } else throw subcommandSyntaxError(args);
  }
  return { mayCreateStream, readCount: readCount < 0 ? undefined : storedCounter(readCount) };
}

function existingStream({ db }: Context, key: ByteString): Stream {
  const stream = db.collection(key, 'stream');
  if (stream !== undefined) return stream;
  throw new CommandError(
    'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to ' +
      'use the MKSTREAM option to create an empty stream automatically.',
  );
}

function streamWithGroup(context: Context, key: ByteString, group: ByteString): Stream {
  const stream = existingStream(context, key);
  if (stream.groups.get(group) === undefined) throw noGroup(key, group);
  return stream;
}

/** XGROUP CREATE key group (id | $) [MKSTREAM] [ENTRIESREAD entries-read] */
function create(args: ArgumentCursor, context: Context): Reply {
  const [key, name, id] = [args.next(), args.next(), args.next()];
  const hasExtraOptions = args.left > 3;
  const { mayCreateStream, readCount } = optionsOf(args, true);
  const { db } = context;
  const stream = mayCreateStream ? db.collection(key, 'stream') : existingStream(context, key);
  if (hasExtraOptions) throw subcommandSyntaxError(args);
  const lastId = id === '$' ? (stream?.lastId ?? MIN_ID) : idArgument(id);
  const group = storedName(name);
  if (stream?.groups.get(group) !== undefined) {
    throw new CommandError('BUSYGROUP Consumer Group name already exists');
  }
  db.edit(key, 'stream', { kind: 'groupPut', group, lastId, readCount });
  context.notify('stream', 'xgroup-create', key);
  return OK;
}

/** XGROUP SETID key group (id | $) [ENTRIESREAD entries-read] */
function setId(args: ArgumentCursor, context: Context): Reply {
  const [key, group, id] = [args.next(), args.next(), args.next()];
  const hasExtraOptions = args.left > 2;
  const { readCount } = optionsOf(args, false);
  const stream = streamWithGroup(context, key, group);
  if (hasExtraOptions) throw subcommandSyntaxError(args);
  const lastId = id === '$' ? stream.lastId : boundArgument(id);
  context.db.edit(key, 'stream', { kind: 'groupPut', group, lastId, readCount });
  context.notify('stream', 'xgroup-setid', key);
  return OK;
}

/** XGROUP DESTROY key group */
function destroy(args: ArgumentCursor, context: Context): Reply {
  const [key, group] = [args.next(), args.next()];
  if (existingStream(context, key).groups.get(group) === undefined) return 0;
  context.db.edit(key, 'stream', { kind: 'groupRemove', group });
  context.notify('stream', 'xgroup-destroy', key);
  return 1;
}

/** XGROUP CREATECONSUMER key group consumer */
function createConsumer(args: ArgumentCursor, context: Context): Reply {
  const [key, group, consumer] = [args.next(), args.next(), args.next()];
  const { groups } = streamWithGroup(context, key, group);
  if (groups.consumer(group, consumer) !== undefined) return 0;
  OpenGroup.open(context, key, group).see(consumer, { isActive: false });
  return 1;
}

/** XGROUP DELCONSUMER key group consumer returns the number of entries that were pending for it. */
function deleteConsumer(args: ArgumentCursor, context: Context): Reply {
  const [key, group, consumer] = [args.next(), args.next(), args.next()];
  const { groups } = streamWithGroup(context, key, group);
  if (groups.consumer(group, consumer) === undefined) return 0;
  const { size } = groups.pending(group, { consumer });
  context.charge(RECORD_WORK * size);
  context.db.edit(key, 'stream', { kind: 'consumerRemove', group, consumer });
  context.notify('stream', 'xgroup-delconsumer', key);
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
  (args, context) => SUBCOMMANDS[args.option()]!(args, context),
  {
    keys: [2, 2, 1],
    subcommands: { create: -5, setid: -5, destroy: 4, createconsumer: 5, delconsumer: 5, help: 2 },
    subcommandHints: {
      create: ['denyoom', 'RW insert'],
      createconsumer: ['denyoom', 'RW insert'],
      setid: ['RW update'],
      destroy: ['RW delete'],
      delconsumer: ['RW delete'],
    },
  },
);
