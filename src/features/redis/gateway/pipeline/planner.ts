/** Turns the commands of one connection into plans, in order, after the checks that Redis makes. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit } from '../../engine/batch/batch.ts';
import { integerOf, optionOf } from '../../engine/model/arguments.ts';
import { onlyReads, type Arguments } from '../../engine/model/command.ts';
import { checkSignature, fullNameOf } from '../../engine/model/signature.ts';
import type { CommandCounts } from '../../engine/statistics/command-counts.ts';
import {
  MAX_GATEWAY_ARGUMENTS,
  MAX_GATEWAY_COMMAND_BYTES,
  MAX_GATEWAY_REPLY_BYTES,
} from '../../../../core/base/limits.ts';
import type { Connection, ConnectionCommand } from '../model/connection.ts';
import { encodeError, isError, OK_BYTES } from '../model/encode-reply.ts';
import type { MemoryLimits } from '../model/memory-limits.ts';
import { commandUnit, transactionUnit } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import type { Cluster } from '../requests/cluster.ts';
import {
  describeUnknown,
  type Command,
  type CommandTable,
  type DataCommand,
  type TransactionCommand,
} from './command-table.ts';
import {
  encodeAborted,
  encodeFailedRead,
  runLocally,
  UnitPlan,
  type Outcome,
  type Plan,
} from './plan.ts';
import type { Bodies, ScriptBodies } from './script-bodies.ts';
import type { SharedScripts } from './shared-scripts.ts';
import type { TaskTurns } from './task-turns.ts';
import { Transaction, type Queued } from './transaction.ts';

export interface PlannerContext<C> {
  readonly table: CommandTable<C>;
  readonly cluster: Cluster;
  readonly batcher: Batcher;
  readonly scripts: ScriptBodies;
  readonly sharedScripts: SharedScripts;
  /** The commands that the gateway has executed or rejected itself. */
  readonly calls: CommandCounts;
  readonly tasks: TaskTurns;
  readonly limits: MemoryLimits;
}

const QUEUED = '+QUEUED\r\n';
const OVERLOADED = 'OMNIKV_OVERLOADED too many large transactions are open at once';
const NO_AUTH = 'NOAUTH Authentication required.';
const NO_SCRIPT = encodeError('NOSCRIPT No matching script. Please use EVAL.');
const REPLY_TOO_LARGE = encodeError(
  'ERR omnikv did not run this command, because the replies before it are too large',
);
const TOO_LARGE_FOR_GATEWAY = `ERR omnikv allows at most ${MAX_GATEWAY_ARGUMENTS} arguments and ${MAX_GATEWAY_COMMAND_BYTES} bytes in this command`;
const SUBSCRIBER_COMMANDS = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET';
const SHA1_LENGTH = 40;

export class Planner<C extends Connection> {
  readonly #context: PlannerContext<C>;
  readonly #connection: C;
  #transaction: Transaction<C> | undefined;
  /** Each EXEC adds what its transaction held. The caller clears this when its plans have ended. */
  executingBytes = 0;
  /** The caller sets this when no reply is wanted any more. */
  isClosed = false;

  constructor(context: PlannerContext<C>, connection: C) {
    this.#context = context;
    this.#connection = connection;
  }

  /** The memory of the queued commands and the watched keys. */
  get heldBytes(): number {
    return this.#transaction?.heldBytes ?? 0;
  }

  /** The number of commands in the open MULTI, or undefined if there is none. */
  get queuedCount(): number | undefined {
    return this.#transaction?.queued?.length;
  }

  get watchedKeyCount(): number {
    return this.#transaction?.watches.size ?? 0;
  }

  /** A task, or a unit with `isLast`, must have finished before the next command is planned. */
  plan(args: Arguments): Plan {
    const connection = this.#connection;
    const command = this.#context.table.find(args[0]!);
    if (command === undefined) return this.reject(`ERR ${describeUnknown(args)}`, undefined);
    const problem = checkSignature(command, args);
    if (problem !== undefined) return this.#rejectCommand(command, problem, 'ERR ');
    const local = command.kind === 'connection' ? command : undefined;
    if (!connection.isAuthenticated && local?.isAllowedBeforeAuth !== true) {
      return this.#rejectCommand(command, NO_AUTH, '');
    }
    if (isTooLargeForGateway(command, args)) return this.reject(TOO_LARGE_FOR_GATEWAY, command);
    if (connection.isInSubscriberMode && local?.isAllowedWhileSubscribed !== true) {
      const message = `Can't execute '${fullNameOf(command, args)}': only ${SUBSCRIBER_COMMANDS} are allowed in this context`;
      return this.#rejectCommand(command, message, 'ERR ');
    }
    connection.noteCommand(command, args);
    if (this.#transaction?.queued !== undefined && isQueued(command)) {
      if (local?.inMulti === 'rejected') {
        return this.reject('ERR Command not allowed inside a transaction', command);
      }
      const error = this.#transaction.enqueue(command, args);
      return error === undefined ? QUEUED : this.reject(error, command);
    }
    if (command.kind === 'data') return this.#planData(command, args);
    if (command.kind === 'transaction') return this.#control(command, args);
    const run = (): Outcome => this.#runLocally(command, args);
    if (command.mayRunAhead === true)
      return { kind: 'task', run, runAhead: () => this.#runNow(command, args) as ByteString };
    if (command.onArrival === undefined) return { kind: 'task', run };
    return { kind: 'task', run, onArrival: () => command.onArrival!(args, connection) };
  }

  /** Calls `onArrival` of a command that is not planned yet. Returns false if it has none, or would fail. */
  readonly noteArrival = (args: Arguments): boolean => {
    const command = this.#context.table.find(args[0]!);
    if (command?.kind !== 'connection' || command.onArrival === undefined) return false;
    if (!this.#connection.isAuthenticated || this.queuedCount !== undefined) return false;
    if (checkSignature(command, args) !== undefined || isTooLargeForGateway(command, args))
      return false;
    command.onArrival(args, this.#connection);
    return true;
  };

  /**
   * Answers a command with an error before it runs or is queued, which fails an open MULTI. A WATCH fails
   * its EXEC before MULTI too, because a pipelining client has sent that EXEC already (G15).
   */
  reject(error: ByteString, command: Command<C> | undefined): ByteString {
    if (command?.name === 'watch') this.#ownTransaction().unsettledWatchCount++;
    this.#transaction?.fail();
    return encodeError(error);
  }

  /** Frees `heldBytes`, and makes the EXEC of this transaction fail. */
  abandon(): void {
    this.#transaction?.abandon();
  }

  /** Discards an open MULTI, and forgets the watched keys. */
  reset(): void {
    this.#transaction = undefined;
  }

  #ownTransaction(): Transaction<C> {
    return (this.#transaction ??= new Transaction(this.#context.limits));
  }

  #runLocally(command: ConnectionCommand<C>, args: Arguments): Outcome {
    return this.#context.tasks.run(this.#connection.user, () => this.#runNow(command, args));
  }

  #runNow(command: ConnectionCommand<C>, args: Arguments): Outcome {
    if (this.isClosed) return '';
    const connection = this.#connection;
    const { calls, cluster } = this.#context;
    const startedAtMs = cluster.ports.clock.nowMs();
    const outcome = runLocally(command, args, connection);
    // The time in which a command waits for the leader does not count.
    const durationMs = cluster.ports.clock.nowMs() - startedAtMs;
    const count = (reply: ByteString): ByteString => {
      connection.noteDuration?.(command, args, durationMs);
      if (command.audited !== undefined) connection.audit?.(command, args, reply);
      const failedCalls = Number(isError(reply));
      calls.add(fullNameOf(command, args), { calls: 1, durationMs, rejectedCalls: 0, failedCalls });
      return reply;
    };
    return typeof outcome === 'string' ? count(outcome) : outcome.then(count);
  }

  #rejectCommand(command: Command<C>, message: string, code: string): ByteString {
    this.#context.calls.of(command.name).rejectedCalls++;
    if (command.kind !== 'transaction' || command.failureAborts !== true)
      return this.reject(code + message, command);
    this.reset();
    return encodeAborted(message);
  }

  #planData(command: DataCommand, args: Arguments): Plan {
    if (command.audited !== undefined) this.#connection.audit?.(command, args);
    if (command.script !== undefined) {
      const plan = this.#planScript(command, args);
      if (plan !== undefined) return plan;
      return this.#afterFetching([{ command, args }], () => {
        return this.#planScript(command, args) ?? replyToUnknownScript(args);
      });
    }
    const plan = new UnitPlan(commandUnit(args, this.#connection), onlyReads(command, args));
    plan.isLast = plan.mayBlock = mayBlock(command, args);
    // A flush ends its run, so the connection's later writes are in later log entries.
    if (isFlush(command)) plan.isLast = true;
    return plan;
  }

  /** Returns undefined if this gateway does not know the script. */
  #planScript({ script, access }: DataCommand, args: Arguments): UnitPlan | undefined {
    const bodies: Bodies = new Map();
    const sent = this.#context.scripts.prepare(this.#connection.user, script!, args, bodies);
    if (sent === undefined) return undefined;
    const unit = commandUnit(sent, this.#connection);
    const plan = new UnitPlan(
      script!.takes === 'body' ? { ...unit, hadBodies: true } : unit,
      access === 'read',
    );
    plan.bodies = bodies;
    return plan;
  }

  /** Fetches the scripts of these commands that another gateway may have loaded, and then plans. */
  #afterFetching(queued: readonly Queued<C>[], makePlan: () => Plan): Plan {
    const { sharedScripts } = this.#context;
    const { user } = this.#connection;
    const missing: string[] = [];
    for (const { command, args } of queued) {
      if (command.kind !== 'data' || command.script?.takes !== 'sha1') continue;
      const sha1 = args[1]!.length === SHA1_LENGTH ? args[1]!.toLowerCase() : '';
      if (sharedScripts.mayFetch(user, sha1)) missing.push(sha1);
    }
    if (missing.length === 0) return makePlan();
    const run = async (): Promise<ByteString | UnitPlan> => {
      await sharedScripts.fetch(user, missing);
      const next = this.isClosed ? '' : makePlan();
      return typeof next === 'object' && next.kind === 'task' ? next.run() : next;
    };
    return { kind: 'task', run };
  }

  #control(command: TransactionCommand, args: Arguments): Plan {
    const { name } = command;
    const transaction = this.#ownTransaction();
    const isOpen = transaction.queued !== undefined;
    this.#context.calls.of(name).calls++;
    switch (name) {
      case 'multi':
        if (isOpen) return encodeError('ERR MULTI calls can not be nested');
        transaction.queued = [];
        return OK_BYTES;
      case 'watch': {
        if (isOpen) return this.reject('ERR WATCH inside MULTI is not allowed', command);
        const unit = transaction.beginWatch(args.slice(1), this.#connection);
        if (typeof unit !== 'object') return unit === undefined ? OK_BYTES : encodeError(unit);
        const plan = new UnitPlan(unit, true);
        plan.watchesFor = transaction;
        return plan;
      }
      case 'exec':
        if (!isOpen) return encodeError('ERR EXEC without MULTI');
        this.executingBytes += transaction.heldBytes;
        this.reset();
        return this.#afterFetching(transaction.queued!, () => this.#exec(transaction));
      case 'discard':
        if (!isOpen) return encodeError('ERR DISCARD without MULTI');
        this.reset();
        return OK_BYTES;
      case 'unwatch':
        this.reset();
        return OK_BYTES;
    }
  }

  #exec(transaction: Transaction<C>): Plan {
    const connection = this.#connection;
    if (transaction.isAbandoned) return encodeAborted(OVERLOADED);
    if (transaction.hasFailed) {
      return encodeError('EXECABORT Transaction discarded because of previous errors.');
    }
    const queued = transaction.queued!;
    const { isWatching } = transaction;
    const bodies: Bodies = new Map();
    const parts = queued.map((each) => this.#partOf(each, bodies));
    const commands = parts.filter((part) => typeof part === 'object');
    if (commands.length === 0 && !isWatching) {
      return { kind: 'task', run: () => this.#splice(queued, parts, []) };
    }
    // The leader takes a unit without commands for one that was dropped.
    const unit: Unit = {
      ...transactionUnit(commands.length > 0 ? commands : [['ping']], connection),
      isUnlisted: commands.length === 0,
      hadBodies: bodies.size > 0 && queued.some(({ command }) => takesBody(command)),
    };
    // Watches are checked among the writes, so that they notice a pop for a client that was woken.
    const isRead = !isWatching && queued.every(({ command }) => !mayWrite(command));
    const plan = new UnitPlan(unit, isRead);
    if (bodies.size > 0) plan.bodies = bodies;
    if (isWatching) plan.executes = transaction;
    if (
      commands.length === 0 ||
      queued.some(({ command }, at) => command.kind !== 'data' || typeof parts[at] !== 'object')
    ) {
      plan.isLast = true;
      plan.finish = (replies) => this.#splice(queued, parts, replies);
    }
    if (queued.length === 1 && !isWatching && isFlush(queued[0]!.command)) {
      plan.isLast = true;
    }
    return plan;
  }

  /** Returns the command for the leader, or its reply, or undefined if the gateway executes it. */
  #partOf({ command, args }: Queued<C>, bodies: Bodies): Arguments | ByteString | undefined {
    const { scripts } = this.#context;
    const { user } = this.#connection;
    // UNWATCH is the only transaction command that is queued, and EXEC forgets the keys anyway.
    if (command.kind === 'transaction') return OK_BYTES;
    if (command.kind === 'data') {
      if (command.audited !== undefined) this.#connection.audit?.(command, args);
      if (command.script === undefined) return args;
      return scripts.prepare(user, command.script, args, bodies) ?? replyToUnknownScript(args);
    }
    command.beforeExec?.(args, this.#connection);
    return command.inMulti === 'atLeader' ? args : undefined;
  }

  /** Builds the reply to EXEC, and executes the gateway's commands in their order. */
  async #splice(
    queued: readonly Queued<C>[],
    parts: readonly (Arguments | ByteString | undefined)[],
    replies: readonly ByteString[],
  ): Promise<ByteString> {
    let bytes = `*${queued.length}\r\n`;
    let next = 0;
    // The leader limits its own replies, but a short COMMAND or CLIENT LIST has a long one (G2).
    const { tasks } = this.#context;
    let localBytes = 0;
    try {
      for (const [at, { command, args }] of queued.entries()) {
        const part = parts[at];
        if (typeof part === 'string') bytes += part;
        else if (part !== undefined) {
          const reply = replies[next++]!;
          if (command.kind === 'connection') command.afterLeader?.(args, reply, this.#connection);
          bytes += reply;
        } else if (!this.#mayCollectMore(localBytes)) bytes += REPLY_TOO_LARGE;
        else if (command.kind === 'connection') {
          // Every command needs an element in the array, also CLIENT REPLY OFF.
          const reply = (await this.#runLocally(command, args)) || OK_BYTES;
          localBytes += reply.length;
          tasks.heldBytes += reply.length;
          bytes += reply;
        }
      }
    } finally {
      tasks.heldBytes -= localBytes;
    }
    return bytes;
  }

  /** Transactions take turns, so many of them can hold replies at the same time. */
  #mayCollectMore(ownBytes: number): boolean {
    const { tasks, limits } = this.#context;
    if (ownBytes <= limits.reservedBytes) return true;
    if (ownBytes > Math.min(MAX_GATEWAY_REPLY_BYTES, limits.replyBytes)) return false;
    return tasks.heldBytes - ownBytes <= limits.unansweredBudgetBytes;
  }
}

/** The work of these commands grows with their arguments, and runs on the shared event loop. */
function isTooLargeForGateway<C>(command: Command<C>, args: Arguments): boolean {
  if (command.kind === 'data') return false;
  if (command.kind === 'connection' && command.takesLargeArguments === true) return false;
  if (args.length > MAX_GATEWAY_ARGUMENTS) return true;
  return args.reduce((sum, { length }) => sum + length, 0) > MAX_GATEWAY_COMMAND_BYTES;
}

function isQueued<C>(command: Command<C>): boolean {
  if (command.kind === 'connection') return command.inMulti !== 'atOnce';
  return command.kind === 'data' || command.isQueued === true;
}

function mayWrite<C>(command: Command<C>): boolean {
  return command.kind === 'data' && command.access !== 'read';
}

function mayBlock({ mayBlock: isBlocking, blocksOnlyWith }: DataCommand, args: Arguments): boolean {
  if (isBlocking !== true) return false;
  return blocksOnlyWith === undefined || args.some((word) => optionOf(word) === blocksOnlyWith);
}

function takesBody<C>(command: Command<C>): boolean {
  return command.kind === 'data' && command.script?.takes === 'body';
}

function isFlush<C>(command: Command<C>): boolean {
  return command.kind === 'data' && command.isFlush === true;
}

/** Redis checks the number of keys before it looks for the script. */
function replyToUnknownScript(args: Arguments): ByteString {
  if (args[1]!.length !== SHA1_LENGTH) return NO_SCRIPT;
  try {
    const keyCount = integerOf(args[2]!);
    if (keyCount < 0) return encodeError("ERR Number of keys can't be negative");
    if (keyCount <= args.length - 3) return NO_SCRIPT;
    return encodeError("ERR Number of keys can't be greater than number of args");
  } catch (error) {
    return encodeFailedRead(error);
  }
}
