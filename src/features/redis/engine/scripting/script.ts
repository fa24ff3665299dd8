/** Turns the body of a script into something that can run: its shebang line and its Lua code. */

import {
  arrayOfBytes,
  readByteString,
  type ByteString,
} from '../../../../core/base/codec/byte-string.ts';
import {
  MAX_COMPILED_SCRIPT_BYTES,
  MAX_SCRIPT_COMPILATION_WORK,
} from '../../../../core/base/limits.ts';
import { compile, textOf, type LuaFunction, type Outcome } from '../../lua/index.ts';
import type { Meter } from '../model/command.ts';
import { asCString, CommandError, replyOfError } from '../model/errors.ts';
import type { ErrorReply } from '../model/reply.ts';
import { shorten } from '../statistics/slow-log.ts';

export interface Script {
  readonly code: LuaFunction;
  /** What the shebang line declares. A script without one may or may not write. */
  readonly intent: 'reads' | 'writes' | 'undeclared';
  /** The beginning of the body, for SLOWLOG. */
  readonly excerpt: ByteString;
  /** An upper bound for the memory that the compiled script occupies. */
  readonly sizeBytes: number;
}

/** Only `no-writes` has an effect. The others concern replicas, eviction and Redis Cluster. */
export const FLAGS = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
];
export const MAX_SHEBANG_BYTES = 4_096;

/** Returns the reply with which EVAL and SCRIPT LOAD reject the body, if they do. */
export function checkScript(body: ByteString): ErrorReply | undefined {
  try {
    compileScript(body);
    return undefined;
  } catch (error) {
    return replyOfError(error);
  }
}

/** Throws a `CommandError` if the body is invalid or too large. */
export function compileScript(body: ByteString, outer?: Meter): Script {
  const meter = new CompilationMeter(outer);
  meter.allocate(body.length);
  const hasShebang = body.startsWith('#!');
  // The line break stays in the source, so that errors count lines as the user does.
  const start = hasShebang ? body.indexOf('\n') : 0;
  if (start < 0 || start > MAX_SHEBANG_BYTES) throw new CommandError('ERR Invalid script shebang');
  const intent = hasShebang ? intentOf(body.slice(0, start), meter) : 'undeclared';
  // The body is a slice of its batch, which the constants of the script would keep alive.
  const outcome = compile(readByteString(arrayOfBytes(body), start), '@user_script', meter);
  if (outcome.kind === 'done') {
    return { code: outcome.value, intent, excerpt: shorten(body), sizeBytes: meter.sizeBytes };
  }
  throw new CommandError(`ERR Error compiling script (new function): ${reasonOfFailure(outcome)}`);
}

export function reasonOfFailure(outcome: Exclude<Outcome<unknown>, { kind: 'done' }>): ByteString {
  return outcome.kind === 'error' ? textOf(outcome.error.value) : outcome.reason;
}

/** Returns undefined if a quotation mark is out of place. */
export function wordsOf(shebang: ByteString): ByteString[] | undefined {
  const words = shebang
    .match(/[^\t-\r ]+/g)!
    .map((word) => word.replace(/(["'])([^"']*)\1$/, '$2'));
  return words.some((word) => /["']/.test(word)) ? undefined : words;
}

function intentOf(shebang: ByteString, meter: Meter): Script['intent'] {
  meter.charge(4 * shebang.length);
  const words = wordsOf(shebang);
  if (words === undefined) throw new CommandError('ERR Invalid engine in script shebang');
  if (words[0] !== '#!lua') throw rejection('Unexpected engine in script shebang', words[0]!);
  let intent: Script['intent'] = 'writes';
  for (const option of words.slice(1)) {
    if (!option.startsWith('flags=')) throw rejection('Unknown lua shebang option', option);
    for (const flag of option === 'flags=' ? [] : option.slice('flags='.length).split(',')) {
      if (!FLAGS.includes(flag)) throw rejection('Unexpected flag in script shebang', flag);
      if (flag === 'no-writes') intent = 'reads';
    }
  }
  return intent;
}

function rejection(reason: string, word: ByteString): CommandError {
  return new CommandError(`ERR ${reason}: ${asCString(word, MAX_SHEBANG_BYTES)}`);
}

/** Applies the same limits in a gateway and at the leader, so that both accept the same scripts. */
export class CompilationMeter implements Meter {
  sizeBytes = 0;
  #work = 0;
  readonly #outer: Meter | undefined;
  readonly #errorOf: typeof tooLarge;

  constructor(outer: Meter | undefined, errorOf = tooLarge) {
    this.#errorOf = errorOf;
    this.#outer = outer;
  }

  charge(work: number): void {
    if ((this.#work += work) > MAX_SCRIPT_COMPILATION_WORK) {
      throw this.#errorOf(`${MAX_SCRIPT_COMPILATION_WORK} units of work`);
    }
    this.#outer?.charge(work);
  }

  allocate(bytes: number): void {
    if ((this.sizeBytes += bytes) > MAX_COMPILED_SCRIPT_BYTES) {
      throw this.#errorOf(`${MAX_COMPILED_SCRIPT_BYTES} bytes`);
    }
    this.#outer?.allocate(bytes);
  }
}

function tooLarge(limit: string): CommandError {
  return new CommandError(
    `ERR compiling the script needs more than ${limit}. Pass its data as arguments, or split it`,
  );
}
