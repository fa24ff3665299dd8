/**
 * Executes the commands of one connection, and delivers their replies in order.
 *
 * Invariant: the commands take effect in the order in which they arrived (G3). A connection has one
 * run, task or blocked command in progress at a time, and what arrives meanwhile forms its next run.
 * A run that mixes reads and writes travels in one batch, so a pipelining client pays one round trip
 * for all of it.
 */

import { assertRule } from '../../../../core/base/assert.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { OmnikvError } from '../../../../core/base/errors.ts';
import { unitBytes, type Unit } from '../../engine/batch/batch.ts';
import type { BatchResult, UnitResult } from '../../engine/batch/results.ts';
import { NULL_ARRAY } from '../../engine/model/reply.ts';
import { MAX_REDIS_WAITING_BYTES, REDIS_BATCH_BYTES } from '../../../../core/base/limits.ts';
import { subjectsOfTail } from '../events/precedence.ts';
import type { Subscriptions } from '../events/subscriptions.ts';
import type { Users } from '../events/users.ts';
import type { Served, Waiter } from '../events/waiter.ts';
import type { LinesAhead } from '../events/line.ts';
import type { Waiters } from '../events/waiters.ts';
import type { Connection } from '../model/connection.ts';
import { encodeError, encodeReply, isError, OK_BYTES, startOf } from '../model/encode-reply.ts';
import { MAX_UNIT_BYTES } from '../model/units.ts';
import { isNoOp, RESUBMIT_MS, type Run } from '../requests/batcher.ts';
import { isUnavailable, isUnknownOutcome } from '../requests/failures.ts';
import { waitsForQuorum } from '../requests/outage-policy.ts';
import type { Presence } from '../requests/read-window.ts';
import type { AbandonedPops } from './abandoned-pops.ts';
import { asRead, PopForecast } from './empty-pops.ts';
import type { HeldRuns } from './held-runs.ts';
import { ScriptForecast } from './idle-scripts.ts';
import { Inbox, Unreadable, type Incoming } from './inbox.ts';
import { hasInverse } from './inverse-of-pop.ts';
import type { LatePops } from './late-pops.ts';
import { encodeDiscarded, encodeFailure, type Plan, type UnitPlan, type Task } from './plan.ts';
import { Planner, type PlannerContext } from './planner.ts';
import { RunWatches } from './run-watches.ts';
import { withBodies } from './script-bodies.ts';
import { withTracking } from './tracked-plans.ts';

/** What the pipelines of one gateway share. */
export interface PipelineContext<C> extends PlannerContext<C> {
  readonly waiters: Waiters;
  readonly latePops: LatePops;
  readonly abandonedPops: AbandonedPops;
  readonly heldRuns: HeldRuns;
  readonly subscriptions: Subscriptions;
  readonly users: Users;
}

/** What the connection has in progress. Only a `ready` pipeline starts a command (G3). */
type State =
  /** `isReadOnly` limits the next run to reads, because they cannot share a batch with writes. */
  | { readonly kind: 'ready'; readonly isReadOnly: boolean }
  /** A run waits for its results. */
  | { readonly kind: 'running' }
  /** A run has failed for lack of a quorum, and is sent again until it has results (G31). */
  | { readonly kind: 'awaitingQuorum' }
  /** A command waits for a key to change. */
  | { readonly kind: 'blocked'; readonly waiter: Waiter }
  /** The gateway executes a command itself, or deletes native keys for a flush. */
  | { readonly kind: 'inTask'; readonly actsOnArrival: boolean };

/** How much the client still expects. */
type Phase =
  | 'open'
  /** The remaining commands are answered, but one that would block closes the connection. */
  | 'ending'
  /** Like `ending`, but the client has probably timed out, so a failed run is not sent again (G6). */
  | 'givenUp'
  | 'closed';

const READY: State = { kind: 'ready', isReadOnly: false };
const READY_FOR_READS: State = { kind: 'ready', isReadOnly: true };
const RUNNING: State = { kind: 'running' };
const AWAITING_QUORUM: State = { kind: 'awaitingQuorum' };
const IN_TASK: State = { kind: 'inTask', actsOnArrival: false };
/** An EXEC has taken effect, and the gateway still executes its own commands among those queued. */
const AFTER_WRITE: State = { kind: 'inTask', actsOnArrival: false };
const IN_SUBSCRIPTION: State = { kind: 'inTask', actsOnArrival: true };

const MAX_RUN_PLANS = 1_024;
/** A waker that equals the name of no command. */
const ANY_WRITE = '';
const BLOCKED_WITHIN_RUN = 'the leader has blocked a command that cannot block';
const UNIT_TOO_LARGE =
  `ERR omnikv allows at most ${MAX_UNIT_BYTES} bytes in a command or transaction, with its ` +
  'scripts and the lengths of its arguments';
/**
 * The end of the input can mean that the client is gone, or that it still reads. A client that ends it
 * after waiting this long for a reply has probably timed out, and will send its commands again.
 */
const GIVE_UP_MS = 500;
/** An attempt that is this much later than the first one follows a failure, and not just a redirect. */
const RESEND_MS = 100;

export class Pipeline<C extends Connection> implements Run {
  /** The run in progress. */
  units: Unit[] = [];
  isRead = true;
  sizeBytes = 0;

  readonly #context: PipelineContext<C>;
  readonly #connection: C;
  readonly #planner: Planner<C>;
  readonly #inbox = new Inbox();
  /** The plans of the run in progress, and when it began. */
  #running: (ByteString | UnitPlan)[] = [];
  #startedAtMs = 0;
  /** Plans that come before the inbox. The next one to start is the last element. */
  #planned: Plan[] = [];
  /** See `BlockedCommand.ticket`. */
  #ticket = 0;
  /** The commands of other connections that wait for the first result of a blocking command (G67). */
  readonly #afterFirstAttempt: (() => void)[] = [];
  readonly #watches: RunWatches;
  readonly #forecast = new PopForecast();
  readonly #scriptForecast = new ScriptForecast();
  #state = READY;
  #phase: Phase = 'open';
  /** The blocking pop that was open when the input or the connection ended, until that pop ends. */
  #abandoned: Unit | undefined;
  /** Keeps a reply's callbacks from entering `run` a second time. */
  #isStarting = false;

  constructor(context: PipelineContext<C>, connection: C) {
    this.#context = context;
    this.#connection = connection;
    this.#planner = new Planner(context, connection);
    this.#watches = new RunWatches(context.users);
  }

  /** Whether the caller should stop reading commands, until `Connection.flush` finds it false. */
  get isFull(): boolean {
    return this.#inbox.sizeBytes >= MAX_REDIS_WAITING_BYTES;
  }

  /** Whether every command has been answered. */
  get isIdle(): boolean {
    return this.#isReady() && this.#planned.length === 0 && this.#inbox.isEmpty;
  }

  /** Whether a command without a reply may have changed data, or may still do so. */
  get hasWriteInDoubt(): boolean {
    const state = this.#state;
    if (this.#isClosed()) return false;
    if (state.kind === 'blocked') return !state.waiter.isRead && state.waiter.isAttemptOpen;
    return state === AFTER_WRITE || (this.#running.length > 0 && !this.isRead);
  }

  /** The command that is blocked, if there is one. */
  get waiter(): Waiter | undefined {
    return this.#state.kind === 'blocked' ? this.#state.waiter : undefined;
  }

  /** The number of commands in the open MULTI, or undefined if there is none. */
  get queuedCount(): number | undefined {
    return this.#planner.queuedCount;
  }

  get watchedKeyCount(): number {
    return this.#planner.watchedKeyCount;
  }

  /** The memory of the transaction that waits for its EXEC. */
  get openTransactionBytes(): number {
    return this.#planner.heldBytes;
  }

  /** The memory of the transactions whose EXEC has no reply yet. It may be an overestimate. */
  get executingBytes(): number {
    return this.#isReady() && this.#planned.length === 0 ? 0 : this.#planner.executingBytes;
  }

  /** Dropping a read closes its connection, so a client with further commands never counts as gone. */
  get presence(): Presence {
    if (this.#phase === 'open') return 'waiting';
    const isLast = this.#inbox.isEmpty && this.#planned.length === 0;
    return this.#phase !== 'ending' && isLast ? 'gone' : 'ending';
  }

  /** V8 calls into its runtime for every read of a private getter, so this is a method. */
  #isReady(): boolean {
    return this.#state.kind === 'ready';
  }

  #isClosed(): boolean {
    return this.#phase === 'closed';
  }

  /** If a blocking command waits for its first result, resolves once it has a reply or a waiter. */
  awaitFirstAttempt(): Promise<void> | undefined {
    const last = this.#running.at(-1);
    if (typeof last !== 'object' || !last.mayBlock) return undefined;
    return new Promise((resolve) => this.#afterFirstAttempt.push(resolve));
  }

  /** Frees `openTransactionBytes`, and makes the EXEC of that transaction fail. */
  abandonTransaction(): void {
    this.#planner.abandon();
  }

  /** Queues a command with at least a name, or an error that fails an open MULTI. `run` starts it. */
  push(item: Incoming): void {
    if (!this.#isClosed()) this.#inbox.push(item);
  }

  /** Starts what can start. Call it after a series of `push`, and when congestion ends. */
  run(): void {
    if (this.#isStarting || this.#isClosed()) return;
    this.#isStarting = true;
    try {
      while (this.#isReady() && !this.isIdle && !this.#connection.isCongested) this.#startNext();
      if (!this.#inbox.isEmpty || this.#planned.length > 0) this.#lookAhead();
    } catch (error) {
      // The caller may be delivering a batch, which also has the replies of other connections.
      this.#abort(String(error));
    } finally {
      this.#isStarting = false;
    }
    this.#connection.flush();
  }

  /** Discards an open MULTI, and forgets the watched keys. */
  reset(): void {
    this.#planner.reset();
  }

  /** From now on, a command that is or would be blocked closes the connection instead. */
  stopBlocking(): void {
    if (this.#phase === 'open') this.#phase = 'ending';
    this.waiter?.cancel();
  }

  /** Drops the commands that have not started. The one in progress still gets its reply. */
  dropWaiting(): void {
    this.#inbox.clear();
    this.#planned = [];
    this.stopBlocking();
  }

  /** The client sends nothing more, and may be gone, so nothing is popped for it (G6). */
  endInput(): void {
    const waitedMs = this.#context.cluster.ports.clock.nowMs() - this.#startedAtMs;
    if (!this.#isClosed() && this.#running.length > 0 && waitedMs >= GIVE_UP_MS)
      this.#phase = 'givenUp';
    this.#abandonPop();
    this.stopBlocking();
  }

  /**
   * Drops the commands that have not been proposed, and the replies of the others. If a connection
   * command calls this, its own reply is still delivered.
   */
  close(): void {
    this.#abandonPop();
    this.#phase = 'closed';
    this.#planner.isClosed = true;
    this.#context.latePops.remove(this);
    this.#endFirstAttempt();
    this.#planner.reset();
    this.dropWaiting();
  }

  /** Notes the pop in progress, if there is one, because it may still take an element (G102). */
  #abandonPop(): void {
    if (this.#isClosed() || this.#isReady()) return;
    const unit = this.waiter?.units[0] ?? this.units[0];
    if (unit === undefined || !hasInverse(unit)) return;
    this.#abandoned = unit;
    this.#context.abandonedPops.expect(this);
  }

  /** Closes the connection instead of delivering the reply of its abandoned pop. */
  #putBack({ result, sinceIdx }: Served): void {
    this.#context.abandonedPops.putBack(this.#abandoned!, result, sinceIdx);
    this.#abort();
  }

  /** A script that sends a pop and ends its input still reads the reply, if that comes promptly. */
  #mayStillRead(): boolean {
    const waitedMs = this.#context.cluster.ports.clock.nowMs() - this.#startedAtMs;
    return !this.#isClosed() && waitedMs < GIVE_UP_MS;
  }

  isDropped(delayMs: number): boolean {
    if (this.#isClosed() || this.#isGivenUp(delayMs)) return true;
    if (this.#phase === 'open' || this.units.length > 1) return false;
    const last = this.#running.at(-1);
    return typeof last === 'object' && last.mayBlock && !last.isRead;
  }

  #isGivenUp(delayMs: number): boolean {
    if (this.#phase !== 'givenUp') return false;
    return delayMs > RESEND_MS || this.#state.kind === 'awaitingQuorum';
  }

  answered(answer: BatchResult, isAlone = false): void {
    const { latePops } = this.#context;
    if (latePops.precedes(this, this.#startedAtMs)) this.#deliverAfterPops(answer, isAlone);
    else this.#deliver(answer, isAlone);
  }

  #deliverAfterPops(answer: BatchResult, isAlone: boolean): void {
    this.#context.latePops.wait(() => this.#deliver(answer, isAlone));
  }

  #deliver(answer: BatchResult, isAlone: boolean): void {
    this.#advance(() => this.#reply(answer, isAlone));
  }

  /**
   * Handles the end of what was in progress, and starts the next commands. A bug closes only this
   * connection, because the caller may still have the replies of others to deliver (G76).
   */
  #advance(handle: () => void): void {
    try {
      handle();
    } catch (error) {
      this.#abort(String(error));
    }
    // A connection that is ending neither blocks nor waits for a quorum, so its pop has ended now.
    if (this.#abandoned !== undefined) {
      this.#abandoned = undefined;
      this.#context.abandonedPops.settle(this);
    }
    this.run();
  }

  #reply({ results, stop, sinceIdx }: BatchResult, isAlone: boolean): void {
    assertRule(results.length <= this.units.length, 'G3', 'a run gets the results of another');
    const hasOwnEntry = isAlone && !this.isRead;
    // If a run with writes stops between a WATCH and its EXEC, its entry ends there too.
    const watchIdx = this.isRead ? sinceIdx : sinceIdx + 1;
    const plans = this.#endRun();
    this.#scriptForecast.noteResult(results[0]);
    if (this.#abandoned !== undefined && results[0]?.kind === 'reply' && !this.#mayStillRead())
      this.#putBack({ result: results[0], sinceIdx });
    let next = 0;
    for (let at = 0; at < plans.length && !this.#isClosed(); at++) {
      assertRule(this.#isReady(), 'G3', 'a reply overtakes a command that is in progress');
      const plan = plans[at]!;
      if (typeof plan === 'string') this.#connection.reply(plan);
      else if (next < results.length && plan.watchesFor !== undefined) {
        this.#onWatched(plan, results[next++]!, watchIdx);
      } else if (next < results.length) {
        const { unit, isTracked } = plan;
        const result = results[next++]!;
        this.#connection.tracker?.beforeReply({ unit, result, isTracked, sinceIdx, hasOwnEntry });
        if (result.scriptCalls) this.#connection.noteScriptCalls?.(result.scriptCalls);
        this.#onResult(plan, result, sinceIdx);
      } else {
        this.#planned.push(...plans.slice(at + 1).reverse(), this.#adapt(plan, stop));
        break;
      }
    }
  }

  failed(error: OmnikvError): void {
    this.#advance(() => this.#fail(error));
  }

  #fail(error: OmnikvError): void {
    if (isUnavailable(error) && !this.#isClosed() && this.units.some(waitsForQuorum)) {
      this.#awaitQuorum();
      return;
    }
    const plans = this.#endRun();
    if (this.#isClosed()) return;
    if (!this.isRead && isUnknownOutcome(error)) {
      this.#abort(error.message);
      return;
    }
    // If writes are not allowed, the reads between them still are.
    const mayRead = !this.isRead && !isUnavailable(error);
    for (const plan of plans.toReversed()) {
      // A credential that only reads may flush functions while there are none.
      if (typeof plan === 'object' && error.code === 'OMNIKV_NOT_ALLOWED')
        plan.isRead ||= plan.unit.commands.every(([name]) => /^function$/i.test(name!));
      const isKept = typeof plan === 'string' || (mayRead && plan.isRead);
      this.#planned.push(isKept ? plan : encodeFailure(error, plan));
    }
    if (mayRead) this.#state = READY_FOR_READS;
  }

  /** The run had no effect, so a connection that is ending can close instead of waiting (G31). */
  #awaitQuorum(): void {
    this.#state = AWAITING_QUORUM;
    if (this.#phase === 'open')
      this.#context.cluster.ports.scheduler.after(RESUBMIT_MS, () => this.#submit());
    else this.#abort();
  }

  #submit(lines?: LinesAhead): void {
    const { heldRuns, subscriptions } = this.#context;
    const probe = this.#scriptAsRead(lines) ?? this.#popAsRead();
    heldRuns.submit(probe ?? this, subscriptions, lines);
  }

  #popAsRead(): Run | undefined {
    const last = this.#running.at(-1);
    const mayBlock = typeof last === 'object' && last.mayBlock;
    if (!mayBlock || !this.#forecast.expectsNothing(last.unit)) return undefined;
    return asRead(this, () => this.#context.batcher.submit(this));
  }

  /** While other writes are under way, a script shares their sync, and must not overtake them. */
  #scriptAsRead(lines: LinesAhead | undefined): Run | undefined {
    const { batcher, heldRuns, subscriptions, waiters } = this.#context;
    if (!this.#scriptForecast.expectsNothing(this.units) || this.isRead) return undefined;
    if (batcher.hasWrites || lines !== undefined) return undefined;
    return asRead(this, () => {
      this.#scriptForecast.noteMiss();
      heldRuns.submit(this, subscriptions, waiters.findAhead(this.#running));
    });
  }

  /** Starts the subscriptions that wait only for other subscription commands, or for unread replies (G66). */
  #lookAhead(): void {
    const state = this.#state;
    if (state.kind !== 'ready' && !(state.kind === 'inTask' && state.actsOnArrival)) return;
    for (let at = this.#planned.length - 1; at >= 0; at--) {
      const plan = this.#planned[at]!;
      if (typeof plan === 'string' || plan.kind !== 'task' || plan.onArrival === undefined) return;
      plan.onArrival();
    }
    this.#inbox.lookAhead(this.#planner.noteArrival);
  }

  #take(): Plan | undefined {
    if (this.#planned.length > 0) return this.#planned.pop();
    const item = this.#inbox.shift();
    if (item === undefined) return undefined;
    if (item instanceof Unreadable)
      return this.#planner.reject(item.error, this.#context.table.find(item.name));
    const plan = this.#planner.plan(item);
    const { tracker } = this.#connection;
    if (tracker === undefined) return plan;
    const sent = { command: this.#context.table.find(item[0]!), args: item };
    return withTracking(plan, sent, tracker, this.#connection, this.queuedCount !== undefined);
  }

  #startNext(): void {
    if (this.#planned.length === 0) this.#planner.executingBytes = 0;
    const first = this.#take()!;
    if (typeof first === 'object' && first.kind === 'task') {
      first.onArrival?.();
      this.#settle(first.run(), first.onArrival === undefined ? IN_TASK : IN_SUBSCRIPTION);
      return;
    }
    assertRule(this.#running.length === 0, 'G3', 'a connection has two runs in progress');
    this.#collectRun(first);
    const watchAt = this.#watches.end();
    if (watchAt !== undefined && !this.isRead) this.#postponeFrom(watchAt);
    if (this.units.length === 0) {
      for (const reply of this.#running.splice(0)) this.#connection.reply(reply as ByteString);
      return;
    }
    this.#state = RUNNING;
    this.#startedAtMs = this.#context.cluster.ports.clock.nowMs();
    const plan = this.#running.find((each) => typeof each === 'object')!;
    const { waiters, latePops, heldRuns } = this.#context;
    if (plan.mayBlock) this.#ticket = waiters.nextTicket();
    if (plan.mayBlock && !plan.isRead) latePops.add(this, this.#startedAtMs);
    if (plan.mayBlock && plan.isRead)
      this.#afterFirstAttempt.push(heldRuns.tailReads.enter(subjectsOfTail(plan.unit)));
    this.#submit(waiters.hasWaiters ? waiters.findAhead(this.#running) : undefined);
  }

  #collectRun(first: Plan): void {
    const { waiters } = this.#context;
    const isReadOnly = this.#state.kind === 'ready' && this.#state.isReadOnly;
    /** The first command of the run that may wake a blocked client. */
    let waker: ByteString | undefined;
    this.#state = READY;
    this.isRead = true;
    this.sizeBytes = 0;
    for (let plan: Plan | undefined = first; plan !== undefined; plan = this.#take()) {
      if (typeof plan === 'string') this.#running.push(plan);
      else if (plan.kind === 'unit' && !this.#watches.prepare(plan)) {
        this.#running.push(encodeReply(NULL_ARRAY, plan.unit.protocol));
      } else if (plan.kind === 'unit' && plan.sizeBytes > MAX_UNIT_BYTES) {
        this.#running.push(encodeDiscarded(plan.unit, UNIT_TOO_LARGE));
      } else if (plan.kind === 'unit' && this.#fits(plan, isReadOnly, waker)) {
        const { user, isAuthenticated } = this.#connection;
        const isOwn = isAuthenticated && plan.unit.user === user;
        assertRule(isOwn, 'G19', "a command would run with another user's rights");
        this.#watches.add(plan, this.#running.length);
        this.#running.push(plan);
        const { wantsScriptCalls = false } = this.#connection;
        this.units.push(wantsScriptCalls ? { ...plan.unit, wantsScriptCalls } : plan.unit);
        this.isRead &&= plan.isRead;
        this.sizeBytes += plan.sizeBytes;
        if (plan.isLast) return;
        if (waiters.hasWaiters && !plan.isRead && waiters.isAwaited(plan.unit)) {
          waker ??= plan.unit.commands[0]![0];
        }
      } else if (plan.kind === 'task' && plan.runAhead !== undefined && this.#admitsTask()) {
        this.#running.push(plan.runAhead());
        // A write such as MOVE may have filled an awaited key of the database that is selected now.
        if (waiters.hasWaiters && !this.isRead) waker = ANY_WRITE;
      } else {
        this.#planned.push(plan);
        return;
      }
      if (this.#running.length >= MAX_RUN_PLANS) return;
    }
  }

  /** Leaves the plans from this position on to the next run. They only read, and a write precedes them. */
  #postponeFrom(at: number): void {
    for (const plan of this.#running.splice(at).reverse()) {
      this.#planned.push(plan);
      if (typeof plan === 'string') continue;
      this.units.pop();
      this.sizeBytes -= plan.sizeBytes;
    }
  }

  #fits(plan: UnitPlan, isReadOnly: boolean, waker: ByteString | undefined): boolean {
    if (this.units.length === 0) return true;
    if (this.sizeBytes + plan.sizeBytes > REDIS_BATCH_BYTES) return false;
    if (!this.#watches.admits(plan)) return false;
    // A blocking pop is a run of its own, so that it alone is dropped when the input ends.
    if (plan.mayBlock || (isReadOnly && !plan.isRead)) return false;
    // Blocked clients are served before the writer looks at their key again. A series of equal
    // pushes stays together, or it would take a round trip for each.
    if (waker === undefined || waker === plan.unit.commands[0]![0]) return true;
    return !this.#context.waiters.isAffected(plan.unit);
  }

  /**
   * A task behind no unit is answered sooner by itself. An EXEC may share a run with its WATCH only in
   * the same database, because the leader could otherwise reject the WATCH alone (G15).
   */
  #admitsTask(): boolean {
    return this.units.length > 0 && !this.#watches.isOpen;
  }

  #endRun(): readonly (ByteString | UnitPlan)[] {
    const { kind } = this.#state;
    assertRule(kind === 'running' || kind === 'awaitingQuorum', 'G3', 'a run ends a second time');
    const plans = this.#running;
    this.#running = [];
    this.units = [];
    if (this.#afterFirstAttempt.length > 0) this.#endFirstAttempt();
    this.#context.latePops.remove(this);
    this.#state = READY;
    return plans;
  }

  #endFirstAttempt(): void {
    for (const done of this.#afterFirstAttempt.splice(0)) done();
  }

  /** Prepares the plan at which the leader stopped for being sent again. */
  #adapt(plan: UnitPlan, stop: BatchResult['stop']): Plan {
    if (stop === 'largeRead') {
      plan.isRead = true;
      this.#state = READY_FOR_READS;
    } else if (stop === 'needsScripts') {
      const before = plan.unit.commands;
      const commands = withBodies(before, plan.bodies ?? new Map());
      if (commands.every((args, at) => args === before[at])) {
        return encodeError('NOSCRIPT No matching script. Please use EVAL.');
      }
      plan.unit = { ...plan.unit, commands };
      plan.sizeBytes = unitBytes(plan.unit);
    }
    return plan;
  }

  #onWatched({ unit, watchesFor }: UnitPlan, result: UnitResult, sinceIdx: number): void {
    if (result.kind === 'discarded') this.#connection.reply(encodeError(result.error));
    else if (result.kind !== 'transaction') this.#abort();
    else {
      watchesFor!.settleWatch(unit, result.replies, sinceIdx);
      this.#connection.reply(OK_BYTES);
    }
  }

  /** Only the last unit of a run can make the pipeline busy again. */
  #onResult(plan: UnitPlan, result: UnitResult, sinceIdx: number): void {
    const { waiters, sharedScripts } = this.#context;
    if (plan.bodies !== undefined) {
      sharedScripts.noteRun(plan.unit.user, plan.bodies, !hasSucceeded(result, plan.unit));
    }
    // The leader supplies the result, so a wrong one is no failed assertion.
    if (result.kind === 'blocked' && !plan.isLast) this.#abort(BLOCKED_WITHIN_RUN);
    else if (result.kind === 'blocked') this.#block(plan, result, sinceIdx);
    else if (result.kind === 'discarded')
      this.#connection.reply(encodeDiscarded(plan.unit, result.error));
    else if (isNoOp(result)) this.#abort();
    else {
      if (plan.mayBlock) this.#forecast.note('servedAtOnce');
      if (waiters.hasWaiters && !plan.isRead) waiters.noteWrite(plan.unit, sinceIdx);
      if (result.kind === 'transaction') {
        const { replies } = result;
        const reply = plan.finish?.(replies) ?? `*${replies.length}\r\n${replies.join('')}`;
        this.#settle(reply, plan.isRead ? IN_TASK : AFTER_WRITE);
        return;
      }
      this.#connection.reply(result.pieces ?? result.reply);
    }
  }

  #block(plan: UnitPlan, result: Extract<UnitResult, { kind: 'blocked' }>, sinceIdx: number): void {
    if (this.#phase !== 'open') {
      this.#abort();
      return;
    }
    const timeoutReply = encodeReply(NULL_ARRAY, plan.unit.protocol);
    if (this.#isOverdue(result.wait.timeoutMs)) {
      this.#connection.reply(timeoutReply);
      return;
    }
    const { cluster, latePops, waiters } = this.#context;
    const { unit, isRead } = plan;
    const waiter = waiters.add({
      unit,
      isRead,
      result,
      sinceIdx,
      ticket: this.#ticket,
      onAttempt: (isOpen) => {
        if (isOpen && !isRead) latePops.add(this, cluster.ports.clock.nowMs());
        else latePops.remove(this);
      },
      onEnd: (reply, reason, served) => {
        latePops.remove(this);
        this.#forecast.note(reply === timeoutReply ? 'timedOut' : 'servedLater');
        this.#advance(() => this.#unblock(reply, reason, served));
      },
    });
    this.#state = { kind: 'blocked', waiter };
  }

  #unblock(reply: ByteString | undefined, reason?: string, served?: Served): void {
    assertRule(this.#state.kind === 'blocked', 'G17', 'a blocked command ends a second time');
    this.#state = READY;
    if (reply === undefined) this.#abort(reason);
    else if (this.#abandoned !== undefined && served !== undefined) this.#putBack(served);
    else if (!this.#isClosed()) this.#connection.reply(reply);
  }

  /** Whether a blocking command has used up its timeout while it waited for its first attempt. */
  #isOverdue(timeoutMs: number): boolean {
    const { cluster, latePops } = this.#context;
    const waitedMs = cluster.ports.clock.nowMs() - this.#startedAtMs;
    return timeoutMs > 0 && waitedMs >= timeoutMs && latePops.isLate(this.#startedAtMs);
  }

  #settle(outcome: ReturnType<Task['run']>, state: State): void {
    if (typeof outcome === 'string') {
      this.#connection.reply(outcome);
      return;
    }
    this.#state = state;
    outcome.then(
      (reply) => this.#resume(reply),
      (error: unknown) => this.#abort(String(error)),
    );
  }

  #resume(next: ByteString | UnitPlan): void {
    this.#advance(() => this.#endTask(next));
  }

  #endTask(next: ByteString | UnitPlan): void {
    assertRule(this.#state.kind === 'inTask', 'G3', 'a task ends while another command runs');
    this.#state = READY;
    if (this.#isClosed()) return;
    if (typeof next === 'string') this.#connection.reply(next);
    else this.#planned.push(next);
  }

  #abort(reason?: string): void {
    if (this.#isClosed()) return;
    this.close();
    this.#connection.abort(reason);
  }
}

/** An EXEC that a watched key has aborted, like a dropped unit, has run none of its commands. */
function hasSucceeded(result: UnitResult, { isTransaction }: Unit): boolean {
  if (result.kind === 'transaction') return !result.replies.some(isError);
  return (
    result.kind === 'reply' &&
    !isTransaction &&
    !isNoOp(result) &&
    !isError(startOf(result.pieces ?? result.reply))
  );
}
