/** The parts of a replica that serve Redis gateways. */

import { bytesOfText } from '../../../base/codec/byte-string.js';
import { ChangeLog } from '../../../logic/redis-commands/execution/change-log.js';
import type { Capacity } from '../../../logic/redis-commands/execution/size-limits.js';
import { statisticsOf } from '../../../logic/redis-commands/statistics/node-statistics.js';
import type { StateObserver } from '../../../logic/kv/state-observer.js';
import { refuse, type Read, type Refusal } from '../requests/request.js';
import { BatchRunner, type BatchRunnerOptions } from './batch-runner.js';
import { capacityOf, type CapacitySources } from './capacity.js';
import { ChosenPasswords, type Scrypt } from './chosen-passwords.js';
import { ClockHold, type ClockHoldOptions } from './clock-hold.js';
import { EventFeed } from './event-feed.js';
import { Eviction, type EvictionOptions } from './eviction.js';
import { ExpiryCounter } from './expiry-counter.js';
import { Notifier } from './notifier.js';
import { Reads } from './reads.js';
import { Rounds, type RoundsOptions } from './rounds.js';
import { SpaceLimits, type SpaceLimitsOptions } from './space-limits.js';
import { Sweeper, type SweeperOptions } from './sweeper.js';
import { UPLOAD_GONE, Uploads } from './uploads.js';

export interface RedisServiceOptions
  extends
    Omit<RoundsOptions, 'runner' | 'uploads' | 'capacity' | 'space' | 'eviction'>,
    Pick<EvictionOptions, 'waitingWrites'>,
    Pick<CapacitySources, 'spareDisk'>,
    Pick<SpaceLimitsOptions, 'memoryGuard' | 'freeLogBytes'>,
    Pick<BatchRunnerOptions, 'authorizer' | 'wallMs' | 'workLimit' | 'logger'>,
    Pick<BatchRunnerOptions, 'versionOf'>,
    Pick<SweeperOptions, 'submitOwn'>,
    Pick<ClockHoldOptions, 'pid' | 'clock' | 'connected' | 'send' | 'tellClients'> {
  /** A number that is far from those of other nodes, and of this node's earlier runs. */
  readonly firstId: number;
  readonly isReadable: () => boolean;
  readonly scrypt: Scrypt | undefined;
}

/** The part of an observer that concerns native keys and locks. */
type NativeObserver = Pick<StateObserver, 'onPut' | 'onDelete' | 'onTicket' | 'onLoaded'>;

export class RedisService {
  readonly rounds: Rounds;
  readonly reads: Reads;
  readonly events: EventFeed;
  readonly clockHold: ClockHold;
  readonly eviction: Eviction;
  readonly #options: RedisServiceOptions;
  readonly #uploads: Uploads;
  readonly #expiries: ExpiryCounter;
  readonly #space: SpaceLimits;
  readonly #notifier: Notifier;
  /** Undefined until this node first meets a Redis command, so that other stores pay nothing. */
  #changeLog: ChangeLog | undefined;

  constructor(options: RedisServiceOptions) {
    const { stateMachine, firstId } = options;
    this.#options = options;
    this.clockHold = new ClockHold(options);
    const capacity = (): Capacity => capacityOf(options);
    const uploads = (this.#uploads = new Uploads(() => capacity().memoryBytes));
    const space = (this.#space = new SpaceLimits({ ...options, capacity }));
    const seed = firstId % 2 ** 31;
    const eviction = (this.eviction = new Eviction({ ...options, seed }));
    const sweeper = new Sweeper(options);
    const passwords = new ChosenPasswords(options.scrypt);
    const runner = new BatchRunner({
      ...options,
      passwords,
      capacity,
      clockHold: this.clockHold,
      changeLog: () => this.#changes(),
      overdueKeys: sweeper.found,
      noteUse: eviction.noteUse,
      seed,
    });
    this.#expiries = new ExpiryCounter(statisticsOf(runner));
    this.rounds = new Rounds({ ...options, runner, space, eviction, uploads, capacity });
    this.reads = new Reads({ ...options, runner, sweeper, passwords, clockHold: this.clockHold });
    this.events = new EventFeed({
      stateMachine,
      maxLargeBytes: () => capacity().memoryBytes,
      prefixOf: (serial) => runner.rightsOf(serial, 0)?.prefix,
    });
    this.#notifier = new Notifier(stateMachine.store, (each) =>
      this.events.recordNotification(each),
    );
  }

  /** Whether something waits for a deadline or a tick. */
  get isWaiting(): boolean {
    return this.rounds.isWaiting || this.reads.isWaiting || this.clockHold.isActive;
  }

  /** Whether the next turn would make progress. */
  get hasWork(): boolean {
    return this.rounds.isDue || (this.reads.hasWork && this.#options.isReadable());
  }

  /** Returns the observer of the state, which passes the native changes on to `next`. */
  observerBefore(next: NativeObserver): StateObserver {
    return {
      onPut: (index, key, value, isNew = false, setsTtl = false) => {
        this.#onNativeChange(index, key);
        this.#notifier.onPut(index, key, isNew, setsTtl);
        this.eviction.noteNativeUse(key);
        next.onPut(index, key, value);
      },
      onDelete: (index, key, isExpired) => {
        this.#onNativeChange(index, key);
        if (isExpired) this.#expiries.onNativeExpiry(index, key);
        this.#notifier.onDelete(index, key, isExpired);
        next.onDelete(index, key, isExpired);
      },
      onTouch: (key, oldExpiry, expiry) => {
        const index = this.#options.stateMachine.appliedIdx;
        this.#onNativeChange(index, key);
        this.#notifier.onTouch(index, key, oldExpiry, expiry);
      },
      onRedisEntry: (index) => this.#notifier.onRedisEntry(index),
      onEffect: (index, effect) => {
        this.#expiries.onEffect(index, effect);
        this.#changes().addEffect(index, effect);
        this.#space.onEffect(effect);
        this.eviction.onEffect(effect);
        this.events.record(index, effect);
        this.#notifier.onEffect(index, effect);
      },
      onTicket: (ticket) => next.onTicket(ticket),
      onLoaded: (appliedIdx) => {
        this.#changeLog &&= new ChangeLog(appliedIdx);
        this.events.restartAt(appliedIdx);
        this.#notifier.readSetting();
        this.eviction.readPolicies();
        next.onLoaded(appliedIdx);
      },
    };
  }

  /** Takes a request that the reader has confirmed. */
  read(read: Read): void {
    const { body, serial } = read;
    if (body.kind === 'redisUpload') this.#uploads.submit(read, body);
    else if (body.kind === 'redisRead') {
      const batch = this.#uploads.resolve(body.batch, serial);
      if (batch === undefined) refuse(read, UPLOAD_GONE);
      else this.reads.submit(batch === body.batch ? read : { ...read, body: { ...body, batch } });
    } else this.reads.submit(read);
  }

  /** Called in every turn, after entries were applied. `snapshotIdx` is that of the newest snapshot. */
  answer(nowMs: number, snapshotIdx: number): void {
    if (this.#options.isReadable()) {
      this.reads.answer();
      this.events.answer(nowMs, snapshotIdx);
    }
    this.clockHold.endTurn();
  }

  expire(nowMs: number): void {
    this.rounds.expire(nowMs);
    this.reads.expire(nowMs);
    this.events.expire(nowMs);
    this.#uploads.expire();
  }

  /** Rejects everything that has not been appended. */
  refuseWaiting(refusal: Refusal): void {
    this.rounds.refuseWaiting(refusal);
    this.reads.refuseAll(refusal);
    // A gateway gets a current cursor first, so that it misses nothing after a restart.
    if (this.#options.isReadable()) this.events.answer(Infinity, 0);
    this.events.rejectAll(refusal);
  }

  #changes(): ChangeLog {
    return (this.#changeLog ??= new ChangeLog(this.#options.stateMachine.appliedIdx));
  }

  #onNativeChange(index: number, key: string): void {
    this.#changeLog?.addKey(index, 0, bytesOfText(key));
    this.events.recordNativeWrite(index, key);
  }
}
