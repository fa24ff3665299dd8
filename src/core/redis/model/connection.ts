/** What the command pipeline needs from a client connection, and the commands that act on one. */

import type { ByteString } from '../../codec/byte-string.js';
import type { Reply } from '../../keyspace/model/reply.js';

/** A command's name, followed by its arguments. */
export type Arguments = readonly ByteString[];

export interface Connection {
  /** While this is false, only commands with `isAllowedBeforeAuth` run. */
  readonly isAuthenticated: boolean;
  /** While this is true, no further command starts. Call `Pipeline.run` when it becomes false. */
  readonly isCongested: boolean;
  /** Receives one reply for each command, in the order of the commands. */
  reply(reply: Reply): void;
  /** Follows each series of replies. `Pipeline.isFull` and `isIdle` may have changed. */
  flush(): void;
  /**
   * The outcome of a write can never be known. The connection must send the replies that it has and
   * then close, because an error would tell the client that the write did not happen.
   */
  abort(reason: string): void;
}

export interface CommandSignature {
  /** The name in lower case. */
  readonly name: string;
  /** The number of arguments including the name, or the negated minimum, as in Redis. */
  readonly arity: number;
  /** The arity of each subcommand, by its name in lower case. Other subcommands are rejected. */
  readonly subcommands?: Readonly<Record<string, number>>;
}

/**
 * A command that does not need the cluster. It runs when all earlier commands of its connection
 * have been answered, and before any later one starts. Inside MULTI it is queued instead, and runs
 * when the reply to EXEC is built.
 */
export interface ConnectionCommand<C> extends CommandSignature {
  readonly kind: 'connection';
  readonly isAllowedBeforeAuth?: boolean;
  /** Inside MULTI, the command runs at once instead of at EXEC, as QUIT and RESET do. */
  readonly isNeverQueued?: boolean;
  /** The arity has been checked. */
  run(args: Arguments, connection: C): Reply;
}
