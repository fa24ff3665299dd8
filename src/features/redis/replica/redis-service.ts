/** The parts of a replica that serve Redis gateways. */

import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { ChangeLog } from '../engine/execution/change-log.ts';
import type { Capacity } from '../engine/execution/size-limits.ts';
import { statisticsOf, type NodeStatistics } from '../engine/statistics/node-statistics.ts';
import { KEYEVENT_FLAG, KEYSPACE_FLAG } from '../engine/model/notifications.ts';
import { NO_EXPIRY } from '../../../core/store/kv/model/expiry.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import type { StateObserver } from '../../../core/store/kv/state-observer.ts';
import { refuse, type Read, type Refusal } from '../../../core/node/replica/requests/request.ts';
import { BatchRunner, type BatchRunnerOptions } from './batch-runner.ts';
import { capacityOf, type CapacitySources } from './capacity.ts';
import { ChosenPasswords, type Scrypt } from './chosen-passwords.ts';
import type { BusyPeriods } from '../../../core/node/replica/time/busy-periods.ts';
import { EventFeed } from './event-feed.ts';
import { Eviction, type EvictionOptions } from './eviction.ts';
import { CAUSE_FLAGS, causeOf, type Cause } from './key-events.ts';
import { Reads } from './reads.ts';
import { Rounds, type RoundsOptions } from './rounds.ts';
import { settingsView, type StoredSettings } from './settings.ts';
import { SpaceLimits, type SpaceLimitsOptions } from './space-limits.ts';
import { Sweeper, type SweeperOptions } from '../../../core/node/replica/requests/sweeper.ts';
import { UPLOAD_GONE, Uploads } from './uploads.ts';

export interface RedisServiceOptions
  extends
    Omit<RoundsOptions, 'runner' | 'uploads' | 'capacity' | 'space' | 'eviction'>,
    Pick<EvictionOptions, 'pid' | 'waitingWrites'>,
    Pick<CapacitySources, 'spareDisk'>,
    Pick<SpaceLimitsOptions, 'memoryGuard' | 'freeLogBytes'>,
    Pick<BatchRunnerOptions, 'authorizer' | 'wallMs' | 'workLimit' | 'logger'>,
    Pick<BatchRunnerOptions, 'clock'>,
    Pick<SweeperOptions, 'submitOwn' | 'isQuorumStalled'> {
  readonly logClock: RoundsOptions['logClock'] & SweeperOptions['logClock'];
  /** A number that is far from those of other nodes, and of this node's earlier runs. */
  readonly firstId: number;
  readonly busyPeriods: BusyPeriods;
  readonly isReadable: () => boolean;
  readonly scrypt: Scrypt | undefined;
}

export class RedisService {
  readonly rounds: Rounds;
  readonly reads: Reads;
  readonly events: EventFeed;
  readonly eviction: Eviction;
  readonly sweeper: Sweeper;
  readonly runner: Pick<BatchRunner, 'onEvent'>;
  readonly #options: RedisServiceOptions;
  readonly #uploads: Uploads;
  readonly #statistics: NodeStatistics;
  readonly #space: SpaceLimits;
  readonly #settings: () => StoredSettings;
  /** The latest entry that holds the effects of Redis commands. */
  #commandIdx = -1;
  /** Undefined until this node first meets a Redis command, so that other stores pay nothing. */
  #changeLog: ChangeLog | undefined;

  constructor(options: RedisServiceOptions) {
    const { stateMachine, firstId } = options;
    this.#options = options;
    const capacity = (): Capacity => capacityOf(options);
    const space = (this.#space = new SpaceLimits({ ...options, capacity }));
    const seed = firstId % 2 ** 31;
    const settings = (this.#settings = settingsView(stateMachine.store));
    const eviction = (this.eviction = new Eviction({ ...options, seed, settings }));
    const uploads = (this.#uploads = new Uploads(() => capacity().memoryBytes, eviction));
    const sweeper = (this.sweeper = new Sweeper(options));
    const passwords = new ChosenPasswords(options.scrypt);
    const runner = new BatchRunner({
      ...options,
      passwords,
      settings,
      capacity,
      changeLog: () => this.#changes(),
      overdueKeys: sweeper.found,
      noteUse: eviction.noteUse,
      seed,
    });
    this.runner = runner;
    this.#statistics = statisticsOf(runner);
    this.rounds = new Rounds({ ...options, runner, space, eviction, uploads, capacity });
    this.reads = new Reads({ ...options, runner, sweeper, passwords });
    this.events = new EventFeed({
      stateMachine,
      maxLargeBytes: () => capacity().memoryBytes,
      prefixesOf: (serial) => runner.rightsOf(serial, 0)?.prefixes,
    });
  }

  /** Whether something waits for a deadline or a tick. */
  get isWaiting(): boolean {
    return this.rounds.isWaiting || this.reads.isWaiting;
  }

  /** Whether the next turn would make progress. */
  get hasWork(): boolean {
    return this.rounds.isDue || (this.reads.hasWork && this.#options.isReadable());
  }

  /** Returns the observer that turns changes of the state into Redis events. */
  observer(): Omit<StateObserver, 'onTicket'> {
    return {
      onPut: (index, key, _value, isNew = false, setsTtl = false) => {
        if (this.#wantsNative(index)) this.#onNativePut(index, bytesOfText(key), isNew, setsTtl);
      },
      onDelete: (index, key, isExpired) => {
        if (this.#wantsNative(index))
          this.#onNative(index, bytesOfText(key), isExpired ? 'expired' : 'del');
      },
      onTouch: (key, oldExpiry, expiry) => {
        const index = this.#options.stateMachine.appliedIdx;
        if (!this.#wantsNative(index) || (expiry === NO_EXPIRY && oldExpiry === NO_EXPIRY)) return;
        this.#onNative(index, bytesOfText(key), expiry === NO_EXPIRY ? 'persist' : 'expire');
      },
      onRedisEntry: (index) => (this.#commandIdx = index),
      onEffect: (index, effect) => this.#onEffect(index, effect),
      onFieldsExpired: (db, count) => {
        if (db < REDIS_DATABASES) this.#statistics.expiredFieldCount += count;
      },
      onLoaded: (appliedIdx) => {
        this.#changeLog &&= new ChangeLog(appliedIdx);
        this.events.restartAt(appliedIdx);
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
      this.sweeper.sweep();
      this.events.answer(nowMs, snapshotIdx);
    }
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

  /**
   * Each change is handled once: a command's as its effect, even if the key is a native one. A store
   * that uses nothing of Redis ignores native changes.
   */
  #wantsNative(index: number): boolean {
    if (index === this.#commandIdx) return false;
    if (this.#changeLog !== undefined || this.events.recordsWrites) return true;
    const { eventFlags, policies } = this.#settings();
    return eventFlags !== 0 || policies.size > 0;
  }

  #onEffect(index: number, effect: Effect): void {
    this.#changes().addEffect(index, effect);
    this.#space.onEffect(effect);
    this.eviction.onEffect(effect);
    this.events.record(index, effect);
    if (!('key' in effect) || effect.db >= REDIS_DATABASES) return;
    const cause = causeOf(effect, index === this.#commandIdx);
    if (cause !== undefined) this.#report(index, effect.db, effect.key, cause);
    else if (effect.kind === 'notify') this.#notify(index, effect.db, effect.key, effect.event);
  }

  #onNativePut(index: number, key: ByteString, isNew: boolean, setsTtl: boolean): void {
    this.eviction.noteUse(0, key);
    if (isNew) this.#report(index, 0, key, 'new');
    this.#onNative(index, key, 'set');
    if (setsTtl) this.#report(index, 0, key, 'expire');
  }

  #onNative(index: number, key: ByteString, cause: Cause): void {
    this.#changeLog?.addKey(index, 0, key);
    this.events.recordNativeWrite(index, key);
    this.#report(index, 0, key, cause);
  }

  #report(index: number, db: number, key: ByteString, cause: Cause): void {
    if (cause === 'expired') this.#statistics.expiredCount++;
    if ((this.#settings().eventFlags & CAUSE_FLAGS[cause]) !== 0)
      this.#notify(index, db, key, cause);
  }

  #notify(index: number, db: number, key: ByteString, event: string): void {
    const { eventFlags } = this.#settings();
    const isForKeyspace = (eventFlags & KEYSPACE_FLAG) !== 0;
    const isForKeyevent = (eventFlags & KEYEVENT_FLAG) !== 0;
    const kind = 'notification';
    this.events.recordNotification({ kind, index, db, key, event, isForKeyspace, isForKeyevent });
  }
}
