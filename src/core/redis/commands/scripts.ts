/**
 * EVAL, EVALSHA and SCRIPT. omnikv has no Lua interpreter, because the available ones are not
 * deterministic or not Lua 5.1. It recognises the scripts of some libraries instead.
 */

import { createHash } from 'node:crypto';

import { MAX_REDIS_SCRIPTS } from '../../limits.js';
import type { Logger } from '../../platform/ports/index.js';
import type { ByteString } from '../../codec/byte-string.js';
import type { Arguments } from '../model/connection.js';
import { OK, type Reply } from '../../keyspace/model/reply.js';
import { integerOf, keyOf } from './arguments.js';
import { CommandError, LimitError } from '../../keyspace/model/errors.js';
import { isFlushMode } from './key-space.js';
import { KNOWN_SCRIPTS, type Script } from './known-scripts.js';
import { constant, NO_KEYS, writeCommand, type DataCommand, type Step } from './plan.js';

/** Every known script is far shorter, so a longer text is not worth splitting into tokens. */
const MAX_SCRIPT_BYTES = 16 * 1_024;
const SHA1_LENGTH = 40;
/**
 * A line comment, a quoted string, a word, or any other character that is not white space. The
 * start of a block comment is not dropped, so a script with one is never recognised.
 */
const TOKEN = /--(?!\[)[^\r\n]*|"[^"]*"|'[^']*'|\w+|[^ \t\r\n]/g;

/** A digest of the script that ignores line comments, layout and the kind of quotes. */
export function fingerprintOf(text: ByteString): string {
  const tokens = (text.match(TOKEN) ?? [])
    .filter((token) => !token.startsWith('--'))
    .map((token) =>
      token.length > 1 && token.startsWith("'") ? `"${token.slice(1, -1)}"` : token,
    );
  return createHash('sha256').update(JSON.stringify(tokens)).digest('hex').slice(0, 32);
}

/** The commands share one cache of loaded scripts, which belongs to the gateway process. */
export function scriptCommands(logger: Logger): readonly DataCommand[] {
  const cache = new ScriptCache(logger);
  const subcommands = { load: 3, exists: -3, flush: -2 };
  return [
    writeCommand('eval', -3, (args) => call(args, () => cache.get(cache.load(args[1]!))), NO_KEYS),
    writeCommand(
      'evalsha',
      -3,
      (args) => {
        if (args[1]!.length !== SHA1_LENGTH) throw noScript();
        return call(args, () => cache.get(args[1]!));
      },
      NO_KEYS,
    ),
    {
      ...writeCommand('script', -2, (args) => constant(manage(cache, args)), NO_KEYS),
      subcommands,
    },
    { ...writeCommand('function', -2, flushFunctions, NO_KEYS), subcommands: { flush: -2 } },
  ];
}

class ScriptCache {
  readonly #logger: Logger;
  readonly #bySha1 = new Map<string, Script>();
  /** The unknown scripts that have been logged, so that a retrying client cannot fill the log. */
  readonly #reported = new Set<string>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Caches a known script, and returns its SHA-1. Throws `LimitError` for any other script. */
  load(text: ByteString): string {
    const sha1 = createHash('sha1').update(text, 'latin1').digest('hex');
    if (this.#bySha1.has(sha1)) return sha1;
    const fingerprint = text.length > MAX_SCRIPT_BYTES ? undefined : fingerprintOf(text);
    const script = KNOWN_SCRIPTS.get(fingerprint ?? '');
    if (script === undefined) {
      if (!this.#reported.has(sha1) && this.#reported.size < MAX_REDIS_SCRIPTS) {
        this.#reported.add(sha1);
        this.#logger.warn('unknown script', { sha1, fingerprint });
      }
      throw new LimitError(
        `omnikv does not run Lua, and does not know the script ${sha1}. It knows the scripts of ` +
          "redlock, redis-semaphore's Mutex, rate-limit-redis, rate-limiter-flexible and Python's " +
          'Lock. Libraries with other scripts, such as BullMQ, do not work',
      );
    }
    // A client answers NOSCRIPT by sending the text again.
    if (this.#bySha1.size >= MAX_REDIS_SCRIPTS) this.clear();
    this.#bySha1.set(sha1, script);
    return sha1;
  }

  get(sha1: ByteString): Script | undefined {
    return this.#bySha1.get(sha1.toLowerCase());
  }

  clear(): void {
    this.#bySha1.clear();
  }
}

/** Redis checks the number of keys before it looks for the script. */
function call(args: Arguments, find: () => Script | undefined): Step {
  const keyCount = Number(integerOf(args[2]!));
  if (keyCount > args.length - 3) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  if (keyCount < 0) throw new CommandError("ERR Number of keys can't be negative");
  const script = find();
  if (script === undefined) throw noScript();
  return script(args.slice(3, 3 + keyCount).map(keyOf), args.slice(3 + keyCount));
}

function manage(cache: ScriptCache, args: Arguments): Reply {
  const subcommand = args[1]!.toLowerCase();
  if (subcommand === 'load') return cache.load(args[2]!);
  if (subcommand === 'exists')
    return args.slice(2).map((sha1) => Number(cache.get(sha1) !== undefined));
  if (!isFlushMode(args, 2))
    throw new CommandError('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  cache.clear();
  return OK;
}

/** There are no functions, but test suites flush them between tests. */
function flushFunctions(args: Arguments): Step {
  if (isFlushMode(args, 2)) return constant(OK);
  if (args.length === 3)
    throw new CommandError('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  throw new CommandError(
    `ERR unknown subcommand or wrong number of arguments for '${args[1]!}'. Try FUNCTION HELP.`,
  );
}

function noScript(): CommandError {
  return new CommandError('NOSCRIPT No matching script. Please use EVAL.');
}
