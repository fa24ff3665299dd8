/** The replica's Redis port, which consists of the parts that serve Redis gateways. */

import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { ChangeLog } from '../engine/execution/change-log.ts';
import type { Capacity } from '../engine/execution/size-limits.ts';
import { statisticsOf, type NodeStatistics } from '../engine/statistics/node-statistics.ts';
import { EVENT_CLASSES, KEYEVENT_FLAG, KEYSPACE_FLAG } from '../engine/model/notifications.ts';
import { NO_EXPIRY } from '../../../core/store/kv/model/expiry.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import type { StateObserver } from '../../../core/store/kv/state-observer.ts';
import { undoFilesOf } from '../../../core/store/undo/undo-files.ts';
import {
  DEFAULT_REDIS_WORK_LIMIT,
  MAX_REDIS_UNIT_BYTES,
  REDIS_PART_BYTES,
} from '../../../core/base/limits.ts';
import type { CommandReply, EffectsCommand } from '../../../core/store/kv/operations/command.ts';
import type {
  CommandListener,
  RedisContext,
  RedisPort,
} from '../../../core/node/replica/feature-ports.ts';
import type { Hold } from '../../../core/node/replica/requests/overdue-reads.ts';
import { refuse, type Read, type Refusal } from '../../../core/node/replica/requests/request.ts';
import { BatchRunner } from './batch-runner.ts';
import { ChosenPasswords, type Scrypt } from './chosen-passwords.ts';
import { EventFeed } from './event-feed.ts';
import { Eviction } from './eviction.ts';
import { FlushRecorder } from './flush-recorder.ts';
import { Reads } from './reads.ts';
import { Rounds } from './rounds.ts';
import { settingsView, type StoredSettings } from './settings.ts';
import { SpaceLimits } from './space-limits.ts';
import { Sweeper } from './sweeper.ts';
import { UPLOAD_GONE, Uploads } from './uploads.ts';

export interface RedisServiceOptions {
  /** The work that one Redis command, script or EXEC may do. Default: `DEFAULT_REDIS_WORK_LIMIT`. */
  readonly workLimit?: number | undefined;
  /** Computes the hash of a chosen password in another thread. If omitted, none is accepted. */
  readonly scrypt?: Scrypt | undefined;
  /** Default: `REDIS_PART_BYTES`. The simulator uses less, because its commands are small. */
  readonly partBytes?: number | undefined;
  /** See `OverlapOptions.overlapMarginBytes`. The simulator uses less, because its quotas are small. */
  readonly overlapMarginBytes?: number | undefined;
}

/**
 * The causes of a change, named as Redis names their events, and the flag that enables each. No command
 * has logged these events. Every node derives them from the cause and the stored setting, so all nodes
 * arrive at the same sequence (G33).
 */
const CAUSE_FLAGS = {
  new: EVENT_CLASSES.new,
  set: EVENT_CLASSES.string,
  del: EVENT_CLASSES.generic,
  expire: EVENT_CLASSES.generic,
  persist: EVENT_CLASSES.generic,
  expired: EVENT_CLASSES.expired,
  hexpired: EVENT_CLASSES.hash,
} as const;

type Cause = keyof typeof CAUSE_FLAGS;

export class RedisService implements RedisPort {
  readonly rounds: Rounds;
  readonly events: EventFeed;
  readonly eviction: Eviction;
  readonly #context: RedisContext;
  readonly #reads: Reads;
  readonly #sweeper: Sweeper;
  readonly #runner: BatchRunner;
  readonly #flushes: FlushRecorder | undefined;
  readonly #uploads: Uploads;
  readonly #statistics: NodeStatistics;
  readonly #space: SpaceLimits;
  readonly #settings: () => StoredSettings;
  /** The latest entry that holds the effects of Redis commands. */
  #commandIdx = -1;
  /** Undefined until this node first meets a Redis command, so that other stores pay nothing. */
  #changeLog: ChangeLog | undefined;

  constructor(context: RedisContext, options: RedisServiceOptions = {}) {
    const { stateMachine, keptLog } = context;
    const { workLimit = DEFAULT_REDIS_WORK_LIMIT, partBytes = REDIS_PART_BYTES } = options;
    this.#context = context;
    const capacity = (): Capacity => capacityOf(context);
    const settings = (this.#settings = settingsView(stateMachine.store));
    const passwords = new ChosenPasswords(options.scrypt);
    const shared = { ...context, capacity, settings, passwords, seed: context.firstId % 2 ** 31 };
    const space = (this.#space = new SpaceLimits(shared));
    const eviction = (this.eviction = new Eviction(shared));
    const uploads = (this.#uploads = new Uploads(() => capacity().memoryBytes, eviction));
    this.#sweeper = new Sweeper(context);
    const runner = (this.#runner = new BatchRunner({
      ...shared,
      workLimit,
      changeLog: () => this.#changes(),
      overdueKeys: context.overdueReads.found,
      noteUse: eviction.noteUse,
    }));
    this.#statistics = statisticsOf(runner);
    const { overlapMarginBytes } = options;
    this.rounds = new Rounds({
      ...shared,
      runner,
      space,
      eviction,
      uploads,
      partBytes,
      overlapMarginBytes,
    });
    this.#reads = new Reads({ ...shared, runner });
    this.events = new EventFeed({
      stateMachine,
      maxLargeBytes: () => capacity().memoryBytes,
      prefixesOf: (serial) => runner.rightsOf(serial, 0)?.prefixes,
    });
    this.#flushes =
      keptLog && new FlushRecorder(undoFilesOf(keptLog), stateMachine, context.wallMs);
  }

  get isWaiting(): boolean {
    return this.rounds.isWaiting || this.#reads.isWaiting;
  }

  get hasWork(): boolean {
    return this.rounds.isDue || (this.#reads.hasWork && this.#context.isReadable());
  }

  get flushTimes(): ReadonlyMap<number, number> {
    return this.#flushes?.openFlushes() ?? new Map();
  }

  watchCommands(listener: CommandListener | undefined): void {
    this.#runner.onEvent = listener;
  }

  /** Returns the observer that turns changes of the state into Redis events, and records flushes. */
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
        const index = this.#context.stateMachine.appliedIdx;
        if (!this.#wantsNative(index) || (expiry === NO_EXPIRY && oldExpiry === NO_EXPIRY)) return;
        this.#onNative(index, bytesOfText(key), expiry === NO_EXPIRY ? 'persist' : 'expire');
      },
      onRedisEntry: (index) => (this.#commandIdx = index),
      onEffect: (index, effect) => {
        this.#onEffect(index, effect);
        this.#flushes?.onEffect(effect);
      },
      onClearing: (db, keyCount, sizeBytes) => this.#flushes?.onClearing(db, keyCount, sizeBytes),
      onFieldsExpired: (db, count) => {
        if (db < REDIS_DATABASES) this.#statistics.expiredFieldCount += count;
      },
      onLoaded: (appliedIdx) => {
        this.#flushes?.onLoaded(appliedIdx);
        this.#changeLog &&= new ChangeLog(appliedIdx);
        this.events.restartAt(appliedIdx);
      },
    };
  }

  read(read: Read): void {
    const { body, serial } = read;
    if (body.kind === 'redisUpload') this.#uploads.submit(read, body);
    else if (body.kind === 'redisRead') {
      const batch = this.#uploads.resolve(body.batch, serial);
      if (batch === undefined) refuse(read, UPLOAD_GONE);
      else this.#reads.submit(batch === body.batch ? read : { ...read, body: { ...body, batch } });
    } else this.#reads.submit(read);
  }

  sweep(hold: Hold): void {
    this.#sweeper.add(hold);
  }

  onApplied(command: EffectsCommand, reply: CommandReply): void {
    this.#flushes?.onApplied();
    this.rounds.onApplied(command, reply);
  }

  answer(nowMs: number, snapshotIdx: number): void {
    if (this.#context.isReadable()) {
      this.#reads.answer();
      this.#sweeper.sweep();
      this.events.answer(nowMs, snapshotIdx);
    }
  }

  expire(nowMs: number): void {
    this.rounds.expire(nowMs);
    this.#reads.expire(nowMs);
    this.events.expire(nowMs);
    this.#uploads.expire();
  }

  refuseWaiting(refusal: Refusal): void {
    this.rounds.refuseWaiting(refusal);
    this.#reads.refuseAll(refusal);
    // A gateway gets a current cursor first, so that it misses nothing after a restart.
    if (this.#context.isReadable()) this.events.answer(Infinity, 0);
    this.events.rejectAll(refusal);
  }

  #changes(): ChangeLog {
    return (this.#changeLog ??= new ChangeLog(this.#context.stateMachine.appliedIdx));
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

/** Returns undefined if a command has logged the event, as it does for all but an expiry. */
function causeOf(effect: Effect, isOfCommand: boolean): Cause | undefined {
  if (effect.kind === 'drop' && effect.isExpired) return 'expired';
  if (isOfCommand) return undefined;
  // The only edit of a clock entry ends fields.
  return effect.kind === 'edit' ? 'hexpired' : 'del';
}

/** Derives the limits on one large Redis command from the leader's memory and disk (G12). */
function capacityOf({ consensus, memoryGuard, spareDisk }: RedisContext): Capacity {
  const memoryBytes = memoryGuard?.headroom.commandBytes ?? Infinity;
  const { sizeBytes = Infinity, forDeletesBytes = Infinity } = spareDisk?.() ?? {};
  // The members may share one disk. Each logs the command, and its next snapshot may contain it.
  const memberCount = consensus.getConfiguration()?.members.length ?? 1;
  return {
    memoryBytes: Math.max(MAX_REDIS_UNIT_BYTES, memoryBytes),
    onOutOfMemory: memoryGuard?.noteRejection,
    diskBytes: Math.floor(sizeBytes / (memberCount + 1)),
    diskBytesWithoutGrowth: Math.floor(forDeletesBytes / memberCount),
  };
}
