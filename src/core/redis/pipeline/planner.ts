/**
 * Turns the commands of one connection into plans, in order. It makes the checks that precede every
 * command, and holds the state of MULTI and WATCH.
 */

import { Buffer } from 'node:buffer';

import { MAX_TRANSACTION_KEYS } from '../../kv/model/format-constants.js';
import type { Check } from '../../kv/operations/index.js';
import { MAX_KEYS_PER_READ, MAX_REDIS_MULTI_BYTES } from '../../limits.js';
import { keyOf } from '../commands/arguments.js';
import { LimitError, replyOfError } from '../../keyspace/model/errors.js';
import { constant, readStep, type Plan, type Step, type Update } from '../commands/plan.js';
import {
  checkSignature,
  unknownCommand,
  type Command,
  type CommandTable,
  type TransactionCommand,
} from '../commands/table.js';
import type { Arguments, Connection } from '../model/connection.js';
import {
  errorReply,
  NULL_ARRAY,
  OK,
  type ErrorReply,
  type Reply,
} from '../../keyspace/model/reply.js';
import type { Cluster } from './cluster.js';
import { combine, runAtomically, unchanged } from './optimistic.js';

/** A command that runs in the gateway alone, while no other command of its connection runs. */
export interface LocalPlan {
  readonly kind: 'local';
  readonly run: () => Reply;
}

interface Multi<C> {
  readonly queued: { readonly command: Command<C>; readonly args: Arguments }[];
  sizeBytes: number;
  /** A command was rejected instead of queued, so EXEC must fail. */
  hasFailed: boolean;
}

const OK_STEP = constant(OK);
const QUEUED = constant({ kind: 'status', text: 'QUEUED' });
const OVERLOADED = 'OMNIKV_OVERLOADED too many large transactions are open at once';
const NO_AUTH = 'NOAUTH Authentication required.';
/** What an argument occupies in memory, besides its bytes. */
const ARGUMENT_OVERHEAD_BYTES = 48;

export class Planner<C extends Connection> {
  readonly #table: CommandTable<C>;
  readonly #cluster: Cluster;
  readonly #connection: C;
  #multi: Multi<C> | undefined;
  readonly #watched = new Map<string, Check>();
  /** A WATCH has failed. EXEC must then not run, because the client may have ignored the error. */
  #isWatchBroken = false;
  #watchedBytes = 0;
  /** The queued commands and the watched keys were dropped, so EXEC must fail. */
  #isAbandoned = false;
  /** Each EXEC adds what its transaction held. The caller clears this when its plans have ended. */
  executingBytes = 0;

  constructor(table: CommandTable<C>, cluster: Cluster, connection: C) {
    this.#table = table;
    this.#cluster = cluster;
    this.#connection = connection;
  }

  /** The memory of the queued commands and the watched keys. */
  get heldBytes(): number {
    return (this.#multi?.sizeBytes ?? 0) + this.#watchedBytes;
  }

  /**
   * A step is a list of statements that can share a transaction with other steps. Any other plan
   * must have finished before the next command is planned.
   */
  plan(args: Arguments): Plan | LocalPlan {
    const command = this.#table.find(args[0]!);
    if (command === undefined) return this.reject(errorReply(`ERR ${unknownCommand(args)}`));
    const problem = checkSignature(command, args);
    if (problem !== undefined) return this.#rejectCommand(command, problem, 'ERR ');
    if (
      !this.#connection.isAuthenticated &&
      !(command.kind === 'connection' && command.isAllowedBeforeAuth === true)
    ) {
      return this.#rejectCommand(command, NO_AUTH, '');
    }
    if (this.#multi !== undefined && isQueued(command))
      return this.#enqueue(this.#multi, command, args);
    if (command.kind === 'transaction') return this.#control(command, args);
    if (command.kind === 'connection')
      return { kind: 'local', run: () => command.run(args, this.#connection) };
    try {
      return command.plan(args);
    } catch (error) {
      return constant(replyOfError(error));
    }
  }

  /** Answers a command with an error before it runs or is queued, which fails an open MULTI. */
  reject(error: ErrorReply): Step {
    this.#failMulti();
    return constant(error);
  }

  /** Frees `heldBytes`, and makes the EXEC of this transaction fail. */
  abandon(): void {
    this.#failMulti();
    this.#watched.clear();
    this.#watchedBytes = 0;
    this.#isAbandoned = true;
  }

  /** Discards an open MULTI, and forgets the watched keys. */
  reset(): void {
    this.#multi = undefined;
    this.#watched.clear();
    this.#watchedBytes = 0;
    this.#isWatchBroken = false;
    this.#isAbandoned = false;
  }

  #failMulti(): void {
    if (this.#multi !== undefined) this.#multi = { queued: [], sizeBytes: 0, hasFailed: true };
  }

  #rejectCommand(command: Command<C>, message: string, code: string): Step {
    if (command.name !== 'exec') return this.reject(errorReply(code + message));
    this.reset();
    return constant(discarded(message));
  }

  #enqueue(multi: Multi<C>, command: Command<C>, args: Arguments): Step {
    if (multi.hasFailed) return QUEUED;
    multi.sizeBytes += memoryOf(args);
    if (multi.queued.length >= MAX_TRANSACTION_KEYS || multi.sizeBytes > MAX_REDIS_MULTI_BYTES) {
      const limits = `${MAX_TRANSACTION_KEYS} commands and ${MAX_REDIS_MULTI_BYTES} bytes`;
      return this.reject(errorReply(`ERR omnikv queues at most ${limits} in one MULTI`));
    }
    multi.queued.push({ command, args });
    return QUEUED;
  }

  #control({ name }: TransactionCommand, args: Arguments): Plan {
    const multi = this.#multi;
    switch (name) {
      case 'multi':
        if (multi !== undefined) return constant(errorReply('ERR MULTI calls can not be nested'));
        this.#multi = { queued: [], sizeBytes: 0, hasFailed: false };
        return OK_STEP;
      case 'watch':
        if (multi !== undefined)
          return constant(errorReply('ERR WATCH inside MULTI is not allowed'));
        return { kind: 'task', isRead: true, run: () => this.#watch(args) };
      case 'exec': {
        if (multi === undefined) return constant(errorReply('ERR EXEC without MULTI'));
        const plan = this.#exec(multi);
        this.executingBytes += this.heldBytes;
        this.reset();
        return plan;
      }
      case 'discard':
        if (multi === undefined) return constant(errorReply('ERR DISCARD without MULTI'));
        this.reset();
        return OK_STEP;
      case 'unwatch':
        this.reset();
        return OK_STEP;
    }
  }

  async #watch(args: Arguments): Promise<Reply> {
    const wasBroken = this.#isWatchBroken;
    this.#isWatchBroken = true;
    // A copy of each key is kept, because a slice would keep the whole input chunk alive.
    const named = args.slice(1).map((bytes) => Buffer.from(keyOf(bytes)).toString());
    const keys = [...new Set(named)].filter((key) => !this.#watched.has(key));
    if (this.#watched.size + keys.length > MAX_KEYS_PER_READ) {
      throw new LimitError(`a connection to omnikv watches at most ${MAX_KEYS_PER_READ} keys`);
    }
    const { found } = await this.#cluster.send({
      kind: 'getMany',
      keys,
      consistency: 'linearizable',
      omitsValues: true,
    });
    keys.forEach((key, at) => this.#watched.set(key, unchanged(key, found[at])));
    this.#watchedBytes += memoryOf(keys);
    this.#isWatchBroken = wasBroken;
    return OK;
  }

  #exec({ queued, hasFailed }: Multi<C>): Plan {
    if (this.#isAbandoned) return constant(discarded(OVERLOADED));
    if (hasFailed)
      return constant(errorReply('EXECABORT Transaction discarded because of previous errors.'));
    if (this.#isWatchBroken) return constant(NULL_ARRAY);
    const watched = [...this.#watched.values()];
    let parts: (Step | Update)[];
    try {
      parts = queued.map(({ command, args }) => this.#partOf(command, args));
    } catch (error) {
      return constant(replyOfLimit(error));
    }
    // A connection command may change the state that later commands are planned with.
    const isPlain =
      watched.length === 0 && queued.every(({ command }) => command.kind !== 'connection');
    if (isPlain && parts.every((part) => part.kind === 'step')) return combine(parts);
    if (
      watched.length === 0 &&
      parts.every((part) => part.kind === 'step' && part.statements.length === 0)
    ) {
      return {
        kind: 'task',
        isRead: true,
        run: () => Promise.resolve(combine(parts as Step[]).reply([], 0)),
      };
    }
    return {
      kind: 'task',
      isRead: false,
      run: () => runAtomically(this.#cluster, parts, watched).catch(replyOfLimit),
    };
  }

  #partOf(command: Command<C>, args: Arguments): Step | Update {
    // UNWATCH is the only transaction command that is queued, and EXEC forgets the keys anyway.
    if (command.kind === 'transaction') return OK_STEP;
    if (command.kind === 'connection')
      return readStep([], () => command.run(args, this.#connection));
    let plan: Plan;
    try {
      plan = command.plan(args);
    } catch (error) {
      if (error instanceof LimitError) throw error;
      return constant(replyOfError(error));
    }
    if (plan.kind !== 'task') return plan;
    throw new LimitError(`omnikv cannot run '${command.name}' inside MULTI`);
  }
}

export function memoryOf(args: Arguments): number {
  let sizeBytes = 0;
  for (const bytes of args) sizeBytes += bytes.length + ARGUMENT_OVERHEAD_BYTES;
  return sizeBytes;
}

function isQueued<C>(command: Command<C>): boolean {
  if (command.kind === 'connection') return command.isNeverQueued !== true;
  return command.kind !== 'transaction' || command.name === 'unwatch';
}

function discarded(reason: string): ErrorReply {
  return errorReply(`EXECABORT Transaction discarded because of: ${reason}`);
}

function replyOfLimit(error: unknown): ErrorReply {
  if (error instanceof LimitError) return discarded(error.reason);
  throw error;
}
