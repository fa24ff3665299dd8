/** Runs batches of Redis commands with this node's clocks, limits and credentials. */

import { bytesOfText, type ByteString } from '../../codec/byte-string.js';
import { DecodeFailure } from '../../codec/decode-failure.js';
import { reasonOf } from '../../errors.js';
import type { ChangeLog } from '../../keyspace/execution/change-log.js';
import { Draft } from '../../keyspace/execution/draft.js';
import { Executor, type BatchOutcome, type FreeSpace } from '../../keyspace/execution/executor.js';
import { ALL_RIGHTS, commonRights, type Rights } from '../../keyspace/model/rights.js';
import type { Capacity } from '../../keyspace/execution/size-limits.js';
import type { Scope } from '../../keyspace/execution/unit-context.js';
import { includesRole } from '../../kv/model/rights.js';
import { hashKey } from '../../kv/table/key-hash.js';
import { MAX_REDIS_ALLOCATED_BYTES, REDIS_ROUND_BYTES, REDIS_TRIAL_WORK } from '../../limits.js';
import type { Logger } from '../../platform/ports/index.js';
import type { Authorizer } from '../access/authorizer.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { FeatureLevels } from '../requests/feature-levels.js';
import type { LogClock } from '../requests/log-clock.js';
import type { MemoryBudget } from '../requests/memory-guard.js';
import type { Refusal } from '../requests/request.js';
import type { ClockHold } from './clock-hold.js';
import { UserIndex } from './user-index.js';

export interface BatchRunnerOptions {
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'nowMs'>;
  readonly authorizer: Pick<Authorizer, 'grantOf'>;
  readonly levels: Pick<FeatureLevels, 'obstacleTo'>;
  readonly clockHold: ClockHold;
  readonly changeLog: () => ChangeLog;
  readonly wallMs: () => number;
  readonly memoryBudget: (() => MemoryBudget) | undefined;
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
  /** The first command needs more than a trial's work, so the batch waits for a `ClockHold`. */
  isLong: boolean;
  /** The batch gets only its trial, because its sender would not wait for a long command. */
  readonly isShort?: boolean | undefined;
}

export type RunOutcome = BatchOutcome | { readonly kind: 'malformed'; readonly refusal: Refusal };

export class BatchRunner {
  readonly #options: BatchRunnerOptions;
  readonly #users: UserIndex;
  #randomCount = 0;
  /** Every round reuses this for its effects, which its entries copy. */
  #buffer: Uint8Array | undefined;

  constructor(options: BatchRunnerOptions) {
    this.#options = options;
    this.#users = new UserIndex(options.stateMachine);
  }

  /** Returns an executor for the applied state. */
  begin(mode: Scope['mode'], freeSpace?: FreeSpace): { executor: Executor; draft: Draft } {
    const { stateMachine, logClock, changeLog, wallMs, logger } = this.#options;
    const draft = new Draft(
      stateMachine.store,
      mode === 'round' ? (this.#buffer ??= new Uint8Array(REDIS_ROUND_BYTES)) : undefined,
    );
    const executor = new Executor({
      state: stateMachine.store,
      draft,
      mode,
      logMs: logClock.nowMs(),
      wallMs: Math.max(0, Math.floor(wallMs())),
      random: this.#random,
      level: stateMachine.level,
      obstacleTo: this.#obstacleTo,
      capacity: this.#options.capacity,
      node: this,
      logIn: (name, passwordHash) => this.#users.logIn(name, passwordHash),
      changeLog: changeLog(),
      freeSpace,
      onBug: (error) => logger.error('redisCommandFailed', { reason: reasonOf(error) }),
    });
    return { executor, draft };
  }

  /** Runs the batch, or returns `long` if it must be offered again after a tick. */
  run(executor: Executor, waiting: WaitingBatch, sinceIdx: number): RunOutcome {
    const { clockHold } = this.#options;
    if (!waiting.isLong) {
      const outcome = this.#run(executor, waiting, sinceIdx);
      if (outcome.kind !== 'long' || waiting.isShort === true) return outcome;
      waiting.isLong = true;
    }
    if (!clockHold.mayRunLong()) return { kind: 'long' };
    return clockHold.runLong(
      () => this.#run(executor, waiting, sinceIdx),
      (outcome) => outcome.kind === 'executed' && outcome.effects.length > 0,
    );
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

  #rightsOfGateway(serial: number | undefined): Rights | undefined {
    if (serial === undefined) return ALL_RIGHTS;
    const grant = this.#options.authorizer.grantOf(serial);
    if (typeof grant === 'string') return undefined;
    const mayWrite = includesRole(grant.role, 'writer');
    return { mayWrite, prefix: bytesOfText(grant.prefix), db: undefined };
  }

  #run(executor: Executor, { batch, serial, isLong }: WaitingBatch, sinceIdx: number): RunOutcome {
    const { workLimit, memoryBudget } = this.#options;
    // The heap has about as much again as the budget of the data, for garbage and work like this.
    const heapBytes = memoryBudget?.().heapBytes ?? Infinity;
    const limits = {
      workUnits: isLong ? workLimit : REDIS_TRIAL_WORK,
      memoryBytes: Math.min(MAX_REDIS_ALLOCATED_BYTES, Math.floor(heapBytes / 2)),
    };
    const rightsOf = (user: number): Rights | undefined => this.rightsOf(serial, user);
    try {
      return executor.run(batch, { sinceIdx, rightsOf, limits, isTrial: !isLong });
    } catch (error) {
      if (!(error instanceof DecodeFailure)) throw error;
      const message = `the batch of Redis commands is malformed: ${reasonOf(error)}`;
      return { kind: 'malformed', refusal: { code: 'OMNIKV_USAGE', message, leader: 0 } };
    }
  }

  readonly #obstacleTo = (level: number): ByteString | undefined => {
    const refusal = this.#options.levels.obstacleTo(level);
    return refusal && bytesOfText(`${refusal.code} ${refusal.message}`);
  };

  readonly #random = (): number =>
    (hashKey(String(this.#randomCount++), this.#options.seed) >>> 0) / 2 ** 32;
}
