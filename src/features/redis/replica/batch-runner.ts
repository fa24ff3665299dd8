/**
 * Runs batches of Redis commands with this node's clocks, limits and credentials, and decides which
 * long command runs next.
 *
 * A command climbs a ladder of attempts, each of which starts again. Its `trial` is short, and needs
 * no busy notice. A `long` attempt has the fixed budget. A script that makes much progress leaves
 * that attempt early for an `extended` one, in which it earns work up to the ceiling (G13). A built-in
 * command does so only once it has used the fixed budget. The attempts that are thrown away therefore
 * cost at most about one fixed budget.
 */

import { LOCAL } from '../../../core/base/audit.ts';
import { AssertionError } from '../../../core/base/assert.ts';
import { bytesOfText } from '../../../core/base/codec/byte-string.ts';
import { DecodeFailure } from '../../../core/base/codec/decode-failure.ts';
import { reasonOf } from '../../../core/base/errors.ts';
import type { BudgetLimits, Ceiling } from '../engine/execution/budget.ts';
import type { ChangeLog } from '../engine/execution/change-log.ts';
import { Draft, type EarlierEffects } from '../engine/execution/draft.ts';
import {
  BatchExecutor,
  type BatchOutcome,
  type AuditedUnit,
} from '../engine/execution/batch-executor.ts';
import type { OverdueKeys } from '../../../core/node/replica/requests/overdue-keys.ts';
import { Recorder } from '../engine/execution/recorder.ts';
import type { FreeSpace } from '../engine/execution/space-check.ts';
import { ALL_RIGHTS, commonRights, type Rights } from '../engine/model/rights.ts';
import type { Capacity } from '../engine/execution/size-limits.ts';
import type { Scope } from '../engine/execution/unit-context.ts';
import { keptStateOf } from '../engine/scripting/kept-state.ts';
import type { Turn } from '../engine/scripting/turns.ts';
import { ballotsEqual, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import { includesRole } from '../../../core/store/kv/model/rights.ts';
import { prefixesOf, type Grant } from '../../../core/store/kv/model/access.ts';
import { hashKey } from '../../../core/store/kv/table/key-hash.ts';
import {
  DEFAULT_REDIS_WORK_LIMIT,
  MAX_REDIS_ALLOCATED_BYTES,
  MAX_REDIS_FRAME_BYTES,
  MAX_WAITING_BATCH_BYTES,
  REDIS_CEILING_FACTOR,
  REDIS_CEILING_MS,
  REDIS_ROUND_BYTES,
  REDIS_TRIAL_WORK,
} from '../../../core/base/limits.ts';
import { AuditLog, DONE } from '../../../core/base/platform/audit-log.ts';
import type { Clock, Logger } from '../../../core/base/platform/ports/index.ts';
import type { Authorizer } from '../../../core/node/replica/access/authorizer.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import type { LogClock } from '../../../core/node/replica/time/log-clock.ts';
import type { MemoryGuard } from '../../../core/node/replica/requests/memory-guard.ts';
import type { Refusal, ReplySink } from '../../../core/node/replica/requests/request.ts';
import type { ChosenPasswords } from './chosen-passwords.ts';
import type { BusyPeriods } from '../../../core/node/replica/time/busy-periods.ts';
import type { StoredSettings } from './settings.ts';
import { DiscardLog } from './discard-log.ts';
import { UserIndex } from './user-index.ts';
import { accountOfBatch, accountOfUser, UserQueue, type Account } from './user-queue.ts';

export interface BatchRunnerOptions {
  readonly consensus: Pick<Consensus, 'getCurrentLeader' | 'getAcceptedIdx'>;
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'nowMs'>;
  readonly authorizer: Pick<Authorizer, 'grantOf'>;
  readonly settings: () => StoredSettings;
  readonly passwords: ChosenPasswords;
  readonly busyPeriods: BusyPeriods;
  readonly clock: Clock;
  readonly changeLog: () => ChangeLog;
  readonly overdueKeys: OverdueKeys;
  readonly noteUse: NonNullable<Scope['noteUse']>;
  readonly wallMs: () => number;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly capacity: () => Capacity;
  readonly workLimit: number;
  /** Seeds commands such as SPOP. */
  readonly seed: number;
  readonly logger: Logger;
}

export interface WaitingBatch {
  readonly batch: Uint8Array;
  /** See `ClientRequest.serial`. */
  readonly serial: number | undefined;
  /** The next attempt of the first command, once a trial is known to be too little. */
  attempt?: 'long' | 'extended';
  /** Whose turn the batch waits for. The runner fills this in. */
  account?: Account;
  /** The variables at which the batch has been out of turn, the latest last. The runner fills this in. */
  turns?: readonly Turn[] | undefined;
}

export type RunOutcome = BatchOutcome | { readonly kind: 'malformed'; readonly refusal: Refusal };

/** Writes and reads wait in queues of their own, which share the turns for long commands. */
type Queue = 'writes' | 'reads';

/** A notice allows for a machine that is five times slower than the charges for work assume. */
const MS_PER_WORK = 1e-4;
/**
 * A command that has used this share of its first notice starts again with a longer one. If it outlasted
 * the notice, each new leader would run it, and would be replaced in the same way.
 */
const DEFERRAL_TIME_SHARE = 1 / 2;
/** A queue that has stopped asking for a long command's turn loses it after this time. */
const CLAIM_MS = 100;

export class BatchRunner {
  /** A caller that throws an executed batch away must remove its traces from this (G63). */
  readonly luaState = keptStateOf(this);
  /** The ballot in which `luaState` was built. */
  #ballot: Ballot | undefined;
  /** The applied length of the log, unless it ends with parts, whose effects no read sees yet (G20). */
  #visibleIdx = 0;
  onEvent: Scope['onEvent'];
  readonly #options: BatchRunnerOptions;
  readonly #users: UserIndex;
  readonly #rightsOfGrants = new WeakMap<Grant, Rights>();
  readonly #queue: UserQueue;
  readonly #recorder: Recorder;
  /** Flushes have an allowance of their own, so that a flood of discarded commands hides none. */
  readonly #flushLog: DiscardLog;
  readonly #assertionLog: DiscardLog;
  readonly #audit: AuditLog;
  /** The user whose long command is the first in each queue. */
  readonly #claims = new Map<Queue, { readonly account: Account; readonly atMs: number }>();
  /** The batch that the last call of `arrange` has allowed a long attempt. */
  #chosen: WaitingBatch | undefined;
  /** The queue of the last call of `arrange`. */
  #arranged: Queue = 'writes';
  #queueInTurn: Queue = 'writes';
  /** `spareBytes` when the last executor began. */
  #spareBytesOfExecutor = Infinity;
  #heapSetting: string | undefined;
  #randomCount = 0;
  /** Every round reuses this for its effects, which its entries copy. */
  #buffer: Uint8Array | undefined;

  constructor(options: BatchRunnerOptions) {
    this.#options = options;
    this.#users = new UserIndex(options.stateMachine, options.passwords, (name) =>
      this.luaState.resetUser(name),
    );
    this.#queue = new UserQueue(() => options.clock.nowMs());
    this.#flushLog = new DiscardLog(options.logger, options.clock);
    this.#assertionLog = new DiscardLog(options.logger, options.clock);
    this.#audit = new AuditLog(options.logger, options.clock);
    const discards = new DiscardLog(options.logger, options.clock);
    this.#recorder = new Recorder({
      node: this,
      clock: options.clock,
      wallMs: options.wallMs,
      nameOf: (user) => this.#users.nameOf(user),
      onDiscard: (discard) => discards.add(discard),
    });
  }

  /** The memory that a command may use besides the data. */
  get spareBytes(): number {
    return this.#options.memoryGuard?.headroom.spareBytes ?? Infinity;
  }

  /** Whether a queue of this size accepts the batch. Costly users cannot fill it for the others. */
  mayWait({ batch, serial }: WaitingBatch, waitingBytes: number): boolean {
    const sizeBytes = waitingBytes + batch.length;
    if (waitingBytes === 0 || sizeBytes <= MAX_WAITING_BATCH_BYTES) return true;
    const isCostly = this.#queue.isCostly(accountOfBatch(serial, batch));
    return !isCostly && sizeBytes <= 2 * MAX_WAITING_BATCH_BYTES;
  }

  /**
   * Sorts the batches into the order in which they must be offered to `run` (G28). Returns
   * `announced` if a long command of this queue will run after the next tick. A batch that
   * `isBlocked` waits for something else, and gets no long turn.
   */
  arrange<Batch extends WaitingBatch>(
    batches: Batch[],
    queue: Queue,
    isBlocked?: (batch: Batch) => boolean,
  ): 'ready' | 'announced' {
    this.#chosen = undefined;
    this.#arranged = queue;
    this.#queue.decay();
    for (const waiting of batches) {
      // Decoding such a batch already takes longer than a trial may.
      if (waiting.batch.length > MAX_REDIS_FRAME_BYTES) waiting.attempt = 'extended';
    }
    if (batches.length > 1) batches.sort((a, b) => this.#usedWorkOf(a) - this.#usedWorkOf(b));
    const at = batches.findIndex(
      (batch) =>
        batch.attempt !== undefined &&
        isBlocked?.(batch) !== true &&
        this.#awaitedTurnOf(batch) === undefined,
    );
    const first = batches[at];
    if (!this.#claim(queue, first) || first === undefined) return 'ready';
    if (!this.#options.busyPeriods.announce(this.busyMsOf(first))) return 'announced';
    this.#chosen = first;
    this.#queueInTurn = queue === 'reads' ? 'writes' : 'reads';
    // The other batches have had the pause since the last long command.
    batches.unshift(...batches.splice(at, 1));
    return 'ready';
  }

  /** For how long the batch's next attempt may keep this node silent. */
  busyMsOf(waiting: WaitingBatch): number {
    const longMs = Math.ceil(this.#options.workLimit * MS_PER_WORK);
    const ceiling = this.#ceilingOf(waiting);
    return ceiling?.kind === 'fixed' ? ceiling.timeMs + longMs : longMs;
  }

  /** Returns an executor for the applied state, with any earlier effects on top. */
  begin(
    mode: Scope['mode'],
    freeSpace?: FreeSpace,
    earlier?: EarlierEffects,
  ): { executor: BatchExecutor; draft: Draft } {
    const { stateMachine, logClock, changeLog, wallMs } = this.#options;
    this.#spareBytesOfExecutor = this.spareBytes;
    this.#heapSetting ??= this.#options.memoryGuard?.heapSetting;
    this.#configureRecorder();
    this.#followBallot();
    if (!stateMachine.hasParts) this.#visibleIdx = stateMachine.appliedIdx;
    const draft = new Draft(
      stateMachine.store,
      mode === 'round' ? (this.#buffer ??= new Uint8Array(REDIS_ROUND_BYTES)) : undefined,
      earlier,
    );
    const executor = new BatchExecutor({
      state: stateMachine.store,
      draft,
      mode,
      logMs: logClock.nowMs(),
      wallMs: Math.max(0, Math.floor(wallMs())),
      level: stateMachine.level,
      random: this.#random,
      capacity: this.#options.capacity,
      node: this,
      recorder: this.#recorder,
      rightsOfUser: (name) => this.#users.rightsOfName(name),
      logIn: (name, passwordHash) => this.#users.logIn(name, passwordHash),
      changeLog: changeLog(),
      overdueKeys: this.#options.overdueKeys,
      noteUse: this.#options.noteUse,
      onEvent: this.onEvent,
      freeSpace,
      onBug: this.#onBug,
    });
    return { executor, draft };
  }

  /** Runs the batch, or returns `long` if it must be arranged and offered again. */
  run(executor: BatchExecutor, waiting: WaitingBatch, sinceIdx: number): RunOutcome {
    const turn = this.#awaitedTurnOf(waiting);
    if (turn !== undefined) return { kind: 'variables', turn };
    const isTrial = waiting.attempt === undefined;
    if (!isTrial && waiting !== this.#chosen) return { kind: 'long' };
    if (!isTrial) this.#chosen = undefined;
    const outcome = isTrial
      ? this.#run(executor, waiting, sinceIdx)
      : this.#options.busyPeriods.runLong(() => this.#run(executor, waiting, sinceIdx));
    if (outcome.kind === 'variables') waiting.turns = [...(waiting.turns ?? []), outcome.turn];
    if (outcome.kind === 'long') {
      waiting.attempt = isTrial ? 'long' : 'extended';
      waiting.account = accountOfBatch(waiting.serial, waiting.batch, true);
      // The notice leaves at once, which saves a tick. A read may first go back to its sender.
      const { busyPeriods } = this.#options;
      const isSoon = this.#arranged === 'writes' && !busyPeriods.isPausing;
      if (isSoon) busyPeriods.announce(this.busyMsOf(waiting));
    }
    return outcome;
  }

  /**
   * The rights of a user of the gateway with this credential, or undefined if either is revoked. A
   * gateway can name any user, so the result never exceeds the gateway's own rights (G19).
   */
  rightsOf(serial: number | undefined, user: number): Rights | undefined {
    const ofGateway = this.#rightsOfGateway(serial);
    if (user === 0 || ofGateway === undefined) return ofGateway;
    const ofUser = this.#users.rightsOf(user);
    return ofUser && commonRights(ofUser, ofGateway);
  }

  /** Logs a unit that has taken effect, with the index of its entry, which `--before` takes. */
  audit(
    { actions, flushCommand: command, rights }: AuditedUnit,
    { sink, serial }: { readonly sink: ReplySink; readonly serial: number | undefined },
    index: number,
  ): void {
    const user = rights.userName;
    // A relayed request brings only the serial number of its credential along.
    const actor = sink.actor ?? {
      credential:
        serial === undefined
          ? LOCAL
          : (this.#rightsOfGateway(serial)?.credential ?? `serial ${serial}`),
      address: 'relayed',
    };
    const { credential } = actor;
    for (const [action, db] of actions) {
      // The other actions do not concern the selected database.
      const details = action === 'redis.flushdb' ? { db, index } : { index };
      this.#audit.record({ ...actor, user }, { action, details }, DONE);
    }
    if (command !== undefined)
      this.#flushLog.warn('redis-flushed', { command, user: user ?? null, credential, index });
  }

  /** Returns the turn that the batch still waits for. Running it again would only repeat its work. */
  #awaitedTurnOf({ turns }: WaitingBatch): Turn | undefined {
    const turn = turns?.at(-1);
    if (turn === undefined) return undefined;
    const mode = this.#arranged === 'writes' ? 'round' : 'read';
    return this.luaState.turns.isBlocked(turn, { mode, idx: this.#visibleIdx }) ? turn : undefined;
  }

  /**
   * Another leader may have served calls in between, or dropped the writes of this one's calls. A
   * former leader still answers the reads that it has confirmed, but keeps nothing of them.
   */
  #followBallot(): void {
    const { consensus } = this.#options;
    const leader = consensus.getCurrentLeader();
    const ballot = leader?.isReady === true ? leader.ballot : undefined;
    if (ballot !== undefined && this.#ballot !== undefined && ballotsEqual(ballot, this.#ballot))
      return;
    this.#ballot = ballot;
    this.luaState.resetAll(ballot === undefined ? 0 : consensus.getAcceptedIdx());
  }

  #configureRecorder(): void {
    const { slowerThanMs, maxSlowCount } = this.#options.settings();
    this.#recorder.slowerThanMs = slowerThanMs;
    this.#recorder.maxSlowCount = maxSlowCount;
  }

  #rightsOfGateway(serial: number | undefined): Rights | undefined {
    if (serial === undefined) return ALL_RIGHTS;
    const grant = this.#options.authorizer.grantOf(serial);
    if (typeof grant === 'string') return undefined;
    let rights = this.#rightsOfGrants.get(grant);
    if (rights === undefined) {
      const mayWrite = includesRole(grant.role, 'writer');
      const isAdmin = includesRole(grant.role, 'admin') && grant.prefix === '';
      const [prefixes, credential] = [
        prefixesOf(grant).map(bytesOfText),
        `${grant.role} ${grant.name}`,
      ];
      rights = { mayWrite, prefixes, db: undefined, isAdmin, credential };
      this.#rightsOfGrants.set(grant, rights);
    }
    return rights;
  }

  #accountOf(waiting: WaitingBatch): Account {
    return (waiting.account ??= accountOfBatch(waiting.serial, waiting.batch));
  }

  #usedWorkOf(waiting: WaitingBatch): number {
    return this.#queue.usedWorkOf(this.#accountOf(waiting));
  }

  /** Records the queue's first long batch, and returns whether that has the next turn. */
  #claim(queue: Queue, first: WaitingBatch | undefined): boolean {
    if (first === undefined) {
      this.#claims.delete(queue);
      return false;
    }
    const { busyPeriods } = this.#options;
    const atMs = busyPeriods.requestTimeMs();
    const account = this.#accountOf(first);
    this.#claims.set(queue, { account, atMs });
    if (busyPeriods.isPausing) return false;
    const rival = this.#claims.get(queue === 'reads' ? 'writes' : 'reads');
    if (rival === undefined || atMs - rival.atMs > CLAIM_MS) return true;
    const lead = this.#queue.usedWorkOf(rival.account) - this.#queue.usedWorkOf(account);
    // The reads and the writes of one user alternate.
    return lead === 0 ? queue === this.#queueInTurn : lead > 0;
  }

  #ceilingOf(waiting: WaitingBatch): Ceiling | undefined {
    const { workLimit, clock } = this.#options;
    // An operator who has lowered the limit wants short pauses, so progress earns nothing then.
    if (waiting.attempt === undefined || workLimit < DEFAULT_REDIS_WORK_LIMIT) return undefined;
    if (this.#queue.hasLoweredCeiling(this.#accountOf(waiting))) return { kind: 'lowered' };
    const startedAtMs = clock.nowMs();
    const elapsedMs = (): number => clock.nowMs() - startedAtMs;
    if (waiting.attempt === 'long')
      return { kind: 'deferred', timeMs: DEFERRAL_TIME_SHARE * workLimit * MS_PER_WORK, elapsedMs };
    const timeMs = Math.ceil((REDIS_CEILING_MS * workLimit) / DEFAULT_REDIS_WORK_LIMIT);
    return { kind: 'fixed', maxWork: REDIS_CEILING_FACTOR * workLimit, timeMs, elapsedMs };
  }

  #run(executor: BatchExecutor, waiting: WaitingBatch, sinceIdx: number): RunOutcome {
    const { batch, serial, attempt } = waiting;
    const { workLimit } = this.#options;
    const isTrial = attempt === undefined;
    const ceiling = this.#ceilingOf(waiting);
    const limits: BudgetLimits = {
      maxWork: isTrial ? REDIS_TRIAL_WORK : workLimit,
      memoryBytes: MAX_REDIS_ALLOCATED_BYTES,
      spareBytes: this.#spareBytesOfExecutor,
      heapSetting: this.#heapSetting,
      ceiling,
    };
    const rightsOf = (user: number): Rights | undefined => this.rightsOf(serial, user);
    const onWork = (user: number, work: number, isDiscarded: boolean): void => {
      const account = accountOfUser(serial, user);
      this.#queue.charge(account, work);
      // Only a run far beyond the fixed budget counts. Retries could otherwise renew the minute forever.
      const wasFarBeyond = ceiling?.kind === 'fixed' && work > 2 * workLimit;
      if (isDiscarded && wasFarBeyond) this.#queue.lowerCeiling(account);
    };
    this.#recorder.beginBatch();
    try {
      const visibleIdx = this.#visibleIdx;
      return executor.run(batch, { sinceIdx, visibleIdx, rightsOf, limits, isTrial, onWork });
    } catch (error) {
      if (!(error instanceof DecodeFailure)) throw error;
      const message = `the batch of Redis commands is malformed: ${reasonOf(error)}`;
      return { kind: 'malformed', refusal: { code: 'OMNIKV_USAGE', message, leader: 0 } };
    }
  }

  /** The executor has discarded the command, so the node's state is intact (G13). */
  readonly #onBug = (error: unknown): void => {
    const reason = reasonOf(error);
    if (error instanceof AssertionError)
      this.#assertionLog.warn('assertion-failed', { rule: error.rule, reason });
    else this.#options.logger.error('redisCommandFailed', { reason });
  };

  readonly #random = (): number =>
    (hashKey(String(this.#randomCount++), this.#options.seed) >>> 0) / 2 ** 32;
}
