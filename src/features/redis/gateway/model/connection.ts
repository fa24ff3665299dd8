/** What the command pipeline needs from a client connection, and the commands that act on one. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit } from '../../engine/batch/batch.ts';
import type { UnitResult } from '../../engine/batch/results.ts';
import type { Arguments, CommandSignature, KeyPositions } from '../../engine/model/command.ts';
import type { ProtocolVersion, Reply } from '../../engine/model/reply.ts';
import type { ReplyBytes } from './encode-reply.ts';

/** The state of a connection that decides how the leader executes its commands. */
export interface Caller {
  readonly protocol: ProtocolVersion;
  readonly db: number;
  /** The serial number of the user's credential, or 0 for the gateway's own. */
  readonly user: number;
}

/** A unit that the leader has executed. */
export interface Executed {
  readonly unit: Unit;
  readonly result: UnitResult;
  readonly isTracked: boolean;
  /** See `BatchResult.sinceIdx`. */
  readonly sinceIdx: number;
  /** Whether the entry at that index holds the writes of this connection and of no other. */
  readonly hasOwnEntry: boolean;
}

/** What the pipeline reports of a connection that has client tracking on. */
export interface ReadTracker {
  /** Takes the argument of CLIENT CACHING, and returns its reply. */
  choose(word: ByteString, isQueued: boolean): Reply;
  /** Returns whether the command's reads count, and forgets the choice unless it is kept. */
  tracksNext(keepsChoice: boolean): boolean;
  /** The connection's next reply is that of this unit. */
  beforeReply(executed: Executed): void;
}

export interface Shown extends CommandSignature {
  /** Returns what MONITOR may show of a command with secrets, or undefined for nothing at all. */
  readonly redact?: (args: Arguments) => Arguments | undefined;
}

export interface Connection extends Caller {
  readonly tracker: ReadTracker | undefined;
  /** While this is false, only commands with `isAllowedBeforeAuth` run. */
  readonly isAuthenticated: boolean;
  /** While this is true, only commands with `isAllowedWhileSubscribed` run. */
  readonly isInSubscriberMode: boolean;
  /** Whether the connection accepts no more commands. */
  readonly isEnding: boolean;
  /** While this is true, no further command starts. Call `Pipeline.run` when it becomes false. */
  readonly isCongested: boolean;
  /** Reports a command that has passed the checks, for CLIENT LIST and MONITOR. */
  noteCommand(command: Shown, args: Arguments): void;
  /** Reports a command that the gateway has executed, for SLOWLOG. */
  noteDuration?(command: Shown, args: Arguments, durationMs: number): void;
  /** Reports an audited command with its reply, or without one before it goes to the leader. */
  audit?(command: CommandSignature, args: Arguments, reply?: ByteString): void;
  /** Whether a monitor wants the commands that this connection's scripts call. */
  readonly wantsScriptCalls?: boolean;
  noteScriptCalls?(calls: readonly Arguments[]): void;
  /**
   * Receives the RESP bytes of one reply for each command, in the order of the commands. They are
   * empty for a command that answers with push messages.
   */
  reply(bytes: ReplyBytes): void;
  /** Follows each series of replies. `Pipeline.isFull` and `isIdle` may have changed. */
  flush(): void;
  /**
   * Closes the connection after the replies that it has. A write that may have taken effect is answered
   * first, however long that takes (G6). `reason` is logged if it is given.
   */
  abort(reason?: string): void;
}

/** The result of a command that has answered with push messages. */
export const NO_REPLY = Symbol('no reply');

/** A reply that a command has encoded itself, in the protocol of its connection. */
export class Encoded {
  readonly bytes: ByteString;

  constructor(bytes: ByteString) {
    this.bytes = bytes;
  }
}

export type Answer = Reply | Encoded | typeof NO_REPLY;

/**
 * A command that the gateway executes. By default, it runs when all earlier commands of its connection
 * have been answered, and before any later one starts.
 */
export interface ConnectionCommand<C> extends Shown {
  readonly kind: 'connection';
  /** Sharded channels take the place of keys in COMMAND INFO. */
  readonly keys?: KeyPositions;
  readonly isAllowedBeforeAuth?: boolean;
  /** The command only copies its arguments, so they may be as large as those of a data command. */
  readonly takesLargeArguments?: boolean;
  readonly isAllowedWhileSubscribed?: boolean;
  /**
   * The command answers at once, and affects only how later commands are planned. It therefore need
   * not wait for the replies to earlier ones, which would cost a pipeline a round trip.
   */
  readonly mayRunAhead?: boolean;
  /**
   * By default, MULTI queues the command, and it runs when the reply to EXEC is built. `atLeader`
   * queues the leader's command of the same name instead.
   */
  readonly inMulti?: 'atOnce' | 'atLeader' | 'rejected';
  /** Whether the command is CLIENT CACHING, or leaves its choice for the next command. */
  trackingRole?(args: Arguments): 'chooses' | 'keepsChoice';
  /**
   * The part of the command that takes effect on arrival, if only such commands are ahead of it (G66).
   * It may be called again with the same array. `run` follows unless the connection closes.
   */
  onArrival?(args: Arguments, connection: C): void;
  /** Called at EXEC, before the transaction's commands go to the leader. */
  beforeExec?(args: Arguments, connection: C): void;
  /** Called with the leader's reply, if the leader has executed the command of a transaction. */
  afterLeader?(args: Arguments, reply: ByteString, connection: C): void;
  /** The arity has been checked. It may throw a `CommandError`, or the error of a failed read. */
  run(args: Arguments, connection: C): Answer | Promise<Answer>;
}
