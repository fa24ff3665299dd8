/** FUNCTION and FCALL. A restricted user changes only its own libraries, and also sees the shared ones. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { SETTINGS_DATABASE } from '../../../../../core/store/kv/model/format-constants.ts';
import { CODE_PREFIX, SHARED } from '../../../../../core/store/kv/redis/libraries.ts';
import {
  librariesInPayload,
  libraryRecord,
  MalformedError,
  sealPayload,
  UnknownEncodingError,
} from '../../../rdb/index.ts';
import { Catalog, mayBeOwner } from '../../functions/catalog.ts';
import { nameOfLibrary, type Library } from '../../functions/library.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { countedKeys, NO_KEYS, type Command, type Context } from '../../model/command.ts';
import { asCString, CommandError, DiscardError } from '../../model/errors.ts';
import { Glob } from '../../model/glob.ts';
import { errorReply, mapOf, OK, type Reply } from '../../model/reply.ts';
import { checkWriter, isRestricted } from '../../model/rights.ts';
import { keptStateOf } from '../../scripting/kept-state.ts';
import { keyCountOf, WRITES_IN_READ } from '../../scripting/run.ts';
import { helpReply, subcommandSyntaxError } from '../streams/replies.ts';

export const FUNCTION_HELP = helpReply('FUNCTION', [
  'LOAD [REPLACE] <code>',
  'DELETE <library>',
  'LIST [LIBRARYNAME <pattern>] [WITHCODE]',
  'STATS',
  'KILL',
  'FLUSH [ASYNC|SYNC]',
  'DUMP',
  'RESTORE <payload> [FLUSH|APPEND|REPLACE]',
]);
const QUOTED_BYTES = 1_024;

const SUBCOMMANDS: Readonly<Record<string, Command['run']>> = {
  load,
  delete: remove,
  flush,
  restore,
  dump,
  list,
  stats,
  // A function is one step with a budget, so no client ever sees one running.
  kill: () => errorReply('NOTBUSY No scripts in execution right now.'),
  help: () => FUNCTION_HELP,
};

export const FUNCTION_COMMANDS: readonly Command[] = [
  callCommand('fcall', 'script'),
  callCommand('fcall_ro', 'read'),
  {
    name: 'function',
    arity: -2,
    subcommands: {
      load: -3,
      delete: 3,
      flush: -2,
      restore: -3,
      dump: 2,
      list: -2,
      stats: 2,
      kill: 2,
      help: 2,
    },
    subcommandHints: { load: ['denyoom'], restore: ['denyoom'] },
    audited: ['load', 'delete', 'flush', 'restore'],
    readingSubcommands: ['dump', 'list', 'stats', 'kill', 'help'],
    access: 'script',
    keys: NO_KEYS,
    isBannedInScripts: true,
    run: (args, context) => SUBCOMMANDS[args.option()]!(args, context),
  },
];

/** FCALL function numkeys [key ...] [arg ...] */
function callCommand(name: string, access: 'script' | 'read'): Command {
  const run = (args: ArgumentCursor, context: Context): Reply => {
    const key = args.next().toLowerCase();
    const library = new Catalog(context).find(key) ?? new Catalog(context, SHARED).find(key);
    const declared = library?.functions.get(key);
    if (declared === undefined) throw new CommandError('ERR Function not found');
    const keyCount = keyCountOf(args, 'ERR Bad number of keys provided');
    const isReadOnly = declared.flags.includes('no-writes');
    if (access === 'read' && !isReadOnly) throw new CommandError(WRITES_IN_READ);
    return library!.call(key, args, keyCount, context);
  };
  return {
    name,
    arity: -3,
    access,
    ...countedKeys(2),
    countsSubscribers: true,
    runsLua: true,
    isBannedInScripts: true,
    run,
  };
}

function writableCatalog(context: Context): Catalog {
  checkWriter(context.rights);
  return new Catalog(context);
}

/** FUNCTION LOAD [REPLACE] code */
function load(args: ArgumentCursor, context: Context): Reply {
  const catalog = writableCatalog(context);
  const replaces = args.left > 1;
  while (args.left > 1)
    if (!args.accept('replace'))
      throw new CommandError(`ERR Unknown option given: ${asCString(args.next(), QUOTED_BYTES)}`);
  const code = args.next();
  const name = nameOfLibrary(code);
  if (!replaces && catalog.codeOf(name) !== undefined)
    throw new CommandError(`ERR Library '${name}' already exists`);
  catalog.store([code]);
  return name;
}

/** FUNCTION DELETE library */
function remove(args: ArgumentCursor, context: Context): Reply {
  const name = args.next();
  if (writableCatalog(context).delete(name)) return OK;
  if (new Catalog(context, SHARED).codeOf(name) === undefined)
    throw new CommandError('ERR Library not found');
  throw new DiscardError('NOPERM this user is restricted, and may delete only its own libraries');
}

/** FUNCTION FLUSH [ASYNC | SYNC] */
function flush(args: ArgumentCursor, context: Context): Reply {
  if (args.left > 1) throw subcommandSyntaxError(args);
  if (args.hasNext() && !args.accept('sync') && !args.accept('async'))
    throw new CommandError('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  // Test suites flush between tests, also as a reader, so that is allowed while it changes nothing.
  if (new Catalog(context).codes().size > 0) writableCatalog(context).clear();
  if (context.rights.mayWrite && !isRestricted(context.rights)) dropOrphans(context);
  keptStateOf(context.node).resetCjson(context.rights, 'functions');
  return OK;
}

/** Drops the libraries whose user does not exist, which an import or a revocation below level 9 leaves. */
function dropOrphans(context: Context): void {
  let cursor = 0;
  do {
    const page = context.database(SETTINGS_DATABASE).page(cursor, Infinity, CODE_PREFIX);
    for (const owner of page.items.map((key) => key.slice(CODE_PREFIX.length))) {
      const [name = ''] = owner.split(' ');
      const rights = context.rightsOfUser(name);
      const exists = name === '' || (rights !== undefined && mayBeOwner(rights, owner));
      if (!exists) new Catalog(context, owner).clear();
    }
    ({ cursor } = page);
  } while (cursor !== 0);
}

/** FUNCTION DUMP */
function dump(_args: ArgumentCursor, context: Context): Reply {
  return sealPayload(
    Array.from(new Catalog(context).codes().values(), libraryRecord).join(''),
    context,
  );
}

/** FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE] */
function restore(args: ArgumentCursor, context: Context): Reply {
  const catalog = writableCatalog(context);
  if (args.left > 2) throw subcommandSyntaxError(args);
  const payload = args.next();
  const policy = args.hasNext() ? args.option() : 'append';
  if (!['flush', 'append', 'replace'].includes(policy))
    throw new CommandError(
      'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.',
    );
  const codes = codesIn(payload, context);
  for (const name of policy === 'append' ? codes.map(nameOfLibrary) : [])
    if (catalog.codeOf(name) !== undefined)
      throw new CommandError(`ERR Library ${name} already exists`);
  catalog.store(codes, policy === 'flush' ? 'flush' : 'keep');
  return OK;
}

function codesIn(payload: ByteString, context: Context): ByteString[] {
  try {
    return librariesInPayload(payload, context);
  } catch (error) {
    if (!(error instanceof MalformedError || error instanceof UnknownEncodingError)) throw error;
    throw new CommandError(`ERR ${error.message}`);
  }
}

/** A user's own library hides a shared one of the same name. */
function visibleLibraries(
  context: Context,
  hasOwn = true,
): { library: Library; catalog: Catalog }[] {
  const byName = new Map<ByteString, { library: Library; catalog: Catalog }>();
  const catalogs = [new Catalog(context, SHARED)];
  if (hasOwn && isRestricted(context.rights)) catalogs.push(new Catalog(context));
  for (const catalog of catalogs)
    for (const library of catalog.libraries()) byName.set(library.name, { library, catalog });
  return [...byName.values()];
}

/** FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE] [SHARED]. `omnikv import` uses SHARED, which Redis lacks. */
function list(args: ArgumentCursor, context: Context): Reply {
  let hasCode = false;
  let hasOwn = true;
  let pattern: Glob | undefined;
  while (args.hasNext()) {
    if (!hasCode && args.accept('withcode')) hasCode = true;
    else if (args.accept('shared')) hasOwn = false;
    else if (pattern === undefined && args.accept('libraryname')) {
      if (!args.hasNext()) throw new CommandError('ERR library name argument was not given');
      pattern = new Glob(args.next().toLowerCase());
    } else throw new CommandError(`ERR Unknown argument ${asCString(args.next(), QUOTED_BYTES)}`);
  }
  return visibleLibraries(context, hasOwn)
    .filter(({ library }) => pattern?.matches(library.name.toLowerCase(), context) ?? true)
    .map(({ library, catalog }) => {
      const functions = Array.from(library.functions.values(), ({ name, description, flags }) => {
        const items = flags.map((text): Reply => ({ kind: 'status', text }));
        return mapOf({ name, description, flags: { kind: 'set', items } });
      });
      const code = hasCode && { library_code: catalog.codeOf(library.name)! };
      return mapOf({ library_name: library.name, engine: 'LUA', functions, ...code });
    });
}

/** FUNCTION STATS */
function stats(_args: ArgumentCursor, context: Context): Reply {
  const visible = visibleLibraries(context);
  const count = visible.reduce((sum, { library }) => sum + library.functions.size, 0);
  const counts = mapOf({ libraries_count: visible.length, functions_count: count });
  return mapOf({ running_script: null, engines: mapOf({ LUA: counts }) });
}
