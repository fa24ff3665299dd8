/** The errors of commands. An error that Redis 7 also has uses the text of Redis. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { errorReply, type ErrorReply } from './reply.ts';

/** A command fails with this reply. The rest of its EXEC or script goes on, as in Redis. */
export class CommandError extends Error {
  readonly reply: ErrorReply;

  constructor(text: ByteString) {
    super(text);
    this.reply = errorReply(text);
  }
}

/**
 * Discards everything that the command, script or EXEC has done, and becomes its reply. This is for
 * what Redis would have executed but omnikv cannot, such as work beyond a limit. A script cannot
 * catch it, because the program does not expect its other commands to run without this one.
 */
export class DiscardError extends Error {
  readonly reply: ErrorReply;

  constructor(text: ByteString) {
    super(text);
    this.reply = errorReply(text);
  }
}

/** Discards a unit that needs more work, memory or log than one unit may have. */
export class LimitError extends DiscardError {}

/** Discards an EVALSHA whose script is not in the cache, so that the gateway sends its body. */
export class MissingScript extends Error {}

export function wrongType(): CommandError {
  return new CommandError('WRONGTYPE Operation against a key holding the wrong kind of value');
}

export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';

export function syntaxError(): CommandError {
  return new CommandError('ERR syntax error');
}

export function wrongArity(name: string): string {
  return `wrong number of arguments for '${name}' command`;
}

/** Redis formats arguments into errors as C strings, which end at the first zero byte. */
export function asCString(bytes: ByteString, maxLength = 128): ByteString {
  return bytes.slice(0, maxLength).split('\0', 1)[0]!;
}

/** Returns the reply of a `CommandError`, and throws any other error again. */
export function replyOfError(error: unknown): ErrorReply {
  if (error instanceof CommandError) return error.reply;
  throw error;
}
