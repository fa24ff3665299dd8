/**
 * Executes the commands of one connection, and delivers their replies in order.
 *
 * Most commands become steps: statements that can share a transaction. A run is a series of
 * consecutive steps that is sent in one request. A task is a command that sends its own requests.
 *
 * Invariant: the commands take effect in the order in which they arrived (G3). A connection has one
 * run or task in progress at a time, and what arrives meanwhile forms its next run. A run that
 * mixes reads and writes is one transaction, so a pipelining client pays one round trip for all of
 * it.
 */

import { OmnikvError } from '../../errors.js';
import { MAX_TRANSACTION_KEYS } from '../../kv/model/format-constants.js';
import type { StatementReply } from '../../kv/operations/replies.js';
import { MAX_REDIS_WAITING_BYTES } from '../../limits.js';
import { isTooLarge } from '../commands/in-parts.js';
import type { Plan, Step, Task, Update } from '../commands/plan.js';
import type { CommandTable } from '../commands/table.js';
import type { Arguments, Connection } from '../model/connection.js';
import type { ErrorReply, Reply } from '../../keyspace/model/reply.js';
import { Run, type Batcher, type RunOwner } from './batcher.js';
import type { Cluster } from './cluster.js';
import { dependsOnContent, isUnknownOutcome, replyOfFailure } from './failures.js';
import { memoryOf, Planner, type LocalPlan } from './planner.js';
import type { Updater } from './updater.js';

/** What the pipelines of one gateway share. */
export interface PipelineContext<C> {
  readonly table: CommandTable<C>;
  readonly cluster: Cluster;
  readonly batcher: Batcher;
  readonly updater: Updater;
}

const MAX_RUN_STEPS = MAX_TRANSACTION_KEYS;
/** The bytes that a rejected command adds to `#waitingBytes`. */
const REJECTED_BYTES = 256;

export class Pipeline<C extends Connection> implements RunOwner {
  readonly #context: PipelineContext<C>;
  readonly #connection: C;
  readonly #planner: Planner<C>;
  /** The commands from `#next` on have not been planned yet. */
  #waiting: (Arguments | ErrorReply)[] = [];
  #next = 0;
  #waitingBytes = 0;
  /** Plans that come before the waiting commands. The next one to start is the last element. */
  #planned: (Plan | LocalPlan)[] = [];
  /**
   * The most steps in one run. A run that is rejected for its content is retried in halves, until
   * the command at fault is alone. The limit grows again as full runs succeed.
   */
  #maxSteps = MAX_RUN_STEPS;
  /** The update that the updater is running or queueing for this connection. */
  #update: Update | undefined;
  #isBusy = false;
  #isStarting = false;
  #isClosed = false;

  constructor(context: PipelineContext<C>, connection: C) {
    this.#context = context;
    this.#connection = connection;
    this.#planner = new Planner(context.table, context.cluster, connection);
  }

  /** Whether the caller should stop reading commands, until `Connection.flush` finds it false. */
  get isFull(): boolean {
    return this.#waitingBytes >= MAX_REDIS_WAITING_BYTES;
  }

  /** Whether every command has been answered. */
  get isIdle(): boolean {
    return !this.#isBusy && this.#planned.length === 0 && this.#next === this.#waiting.length;
  }

  /** The memory of the transaction that waits for its EXEC. */
  get openTransactionBytes(): number {
    return this.#planner.heldBytes;
  }

  /** The memory of the transactions whose EXEC has no reply yet. It may be an overestimate. */
  get executingBytes(): number {
    return this.#isBusy || this.#planned.length > 0 ? this.#planner.executingBytes : 0;
  }

  /** Frees `openTransactionBytes`, and makes the EXEC of that transaction fail. */
  abandonTransaction(): void {
    this.#planner.abandon();
  }

  /** Queues a command, which has at least a name. `run` starts it. */
  push(args: Arguments): void {
    if (this.#isClosed) return;
    this.#waiting.push(args);
    this.#waitingBytes += memoryOf(args);
  }

  /** Queues the error for a command that could not be read. It fails an open MULTI. */
  pushError(error: ErrorReply): void {
    if (this.#isClosed) return;
    this.#waiting.push(error);
    this.#waitingBytes += REJECTED_BYTES;
  }

  /** Starts what can start. Call it after a series of `push`, and when congestion ends. */
  run(): void {
    if (this.#isStarting || this.#isClosed) return;
    this.#isStarting = true;
    try {
      while (!this.#isBusy && !this.isIdle && !this.#connection.isCongested) this.#startNext();
    } finally {
      this.#isStarting = false;
    }
    this.#connection.flush();
  }

  /** Discards an open MULTI, and forgets the watched keys. */
  reset(): void {
    this.#planner.reset();
  }

  /**
   * Drops the commands that have not started, and the replies of those in progress. If a connection
   * command calls this, its own reply is still delivered.
   */
  close(): void {
    this.#isClosed = true;
    this.#waiting = [];
    this.#planned = [];
    this.#next = this.#waitingBytes = 0;
    this.#planner.reset();
    if (this.#update !== undefined) this.#context.updater.cancel(this.#update);
  }

  runSucceeded(run: Run, replies: readonly StatementReply[], at: number): void {
    if (this.#isClosed) return;
    if (run.steps.length >= this.#maxSteps) {
      this.#maxSteps = Math.min(Math.ceil(this.#maxSteps * 1.1), MAX_RUN_STEPS);
    }
    this.#reply(run.steps, replies, at);
    this.#continue();
  }

  runFailed(run: Run, error: OmnikvError): void {
    if (this.#isClosed) return;
    const { steps } = run;
    if (!run.isRead && isUnknownOutcome(error)) {
      this.#abort(error);
      return;
    }
    const sent = steps.filter(({ statements }) => statements.length > 0);
    const { inParts, isRead } = sent[0]!;
    if (sent.length > 1 && dependsOnContent(error)) {
      this.#maxSteps = Math.ceil(steps.length / 2);
      this.#planned.push(...steps.toReversed());
    } else if (inParts !== undefined && isTooLarge(error)) {
      const task: Task = { kind: 'task', isRead, run: inParts };
      this.#planned.push(...steps.map((step) => (step === sent[0] ? task : step)).reverse());
    } else {
      for (const step of steps) {
        this.#connection.reply(
          step.statements.length === 0 ? step.reply([], 0) : replyOfFailure(error, step),
        );
      }
    }
    this.#continue();
  }

  #startNext(): void {
    if (this.#planned.length === 0) this.#planner.executingBytes = 0;
    const plan = this.#take()!;
    if (plan.kind === 'step') this.#startRun(plan);
    else if (plan.kind === 'local') this.#connection.reply(plan.run());
    else if (plan.kind === 'task') this.#await(plan.run(this.#context.cluster), plan.isRead);
    else {
      this.#update = plan;
      this.#await(this.#context.updater.run(plan), false);
    }
  }

  #take(): Plan | LocalPlan | undefined {
    if (this.#planned.length > 0) return this.#planned.pop();
    const command = this.#waiting[this.#next];
    if (command === undefined) return undefined;
    this.#next += 1;
    if (
      2 * this.#next >= this.#waiting.length &&
      (this.#next > MAX_RUN_STEPS || this.#next === this.#waiting.length)
    ) {
      this.#waiting = this.#waiting.slice(this.#next);
      this.#next = 0;
    }
    const isRejected = !Array.isArray(command);
    this.#waitingBytes -= isRejected ? REJECTED_BYTES : memoryOf(command as Arguments);
    return isRejected
      ? this.#planner.reject(command as ErrorReply)
      : this.#planner.plan(command as Arguments);
  }

  #startRun(first: Step): void {
    const run = new Run(this);
    run.add(first);
    while (run.steps.length < this.#maxSteps) {
      const plan = this.#take();
      if (plan === undefined) break;
      if (plan.kind === 'step' && run.add(plan)) continue;
      this.#planned.push(plan);
      break;
    }
    if (run.keyCount === 0) {
      this.#reply(run.steps, [], 0);
      return;
    }
    this.#isBusy = true;
    if (run.keyCount <= MAX_TRANSACTION_KEYS) this.#context.batcher.submit(run);
    else {
      const message = `one command or transaction names at most ${MAX_TRANSACTION_KEYS} keys`;
      this.runFailed(run, new OmnikvError('OMNIKV_TRANSACTION_TOO_LARGE', message));
    }
  }

  #reply(steps: readonly Step[], replies: readonly StatementReply[], from: number): void {
    let at = from;
    for (const step of steps) {
      this.#connection.reply(step.reply(replies, at));
      at += step.statements.length;
    }
  }

  #await(result: Promise<Reply>, isRead: boolean): void {
    this.#isBusy = true;
    const finish = (reply: Reply): void => {
      if (this.#isClosed) return;
      this.#connection.reply(reply);
      this.#continue();
    };
    void result.then(finish, (error: unknown) => {
      if (isRead || !isUnknownOutcome(error)) finish(replyOfFailure(error, { isRead }));
      else if (!this.#isClosed) this.#abort(error);
    });
  }

  #continue(): void {
    this.#update = undefined;
    this.#isBusy = false;
    this.run();
  }

  #abort(error: OmnikvError): void {
    this.close();
    this.#connection.abort(error.message);
  }
}
