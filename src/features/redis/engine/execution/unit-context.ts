/** The `Context` of one unit: a command, a script or an EXEC, which takes effect atomically. */

import { assertRule } from '../../../../core/base/assert.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { WOULD_WRITE } from '../../../../core/base/error-texts.ts';
import { isDue, type Expiry } from '../../../../core/store/kv/model/expiry.ts';
import {
  MAX_EVENT_NAME_BYTES,
  MAX_REDIS_KEY_BYTES,
  REDIS_DATABASES,
  SETTINGS_DATABASE,
} from '../../../../core/store/kv/model/format-constants.ts';
import { needsShortRuns } from '../../../../core/store/kv/redis/edit-runs.ts';
import { flushNoteOf, flushTimeNoteOf } from '../../../../core/store/kv/redis/flush-note.ts';
import type { Collection, Edit, Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import {
  belongsToReplacement,
  type Selection,
} from '../../../../core/store/kv/redis/replacement.ts';
import { MAX_REDIS_UNIT_BYTES } from '../../../../core/base/limits.ts';
import type { Unit } from '../batch/batch.ts';
import { isSentinelChannel } from '../commands/sentinel-channels.ts';
import { timeOf, UNIX_MILLISECONDS } from '../commands/common/times.ts';
import { findCommand } from '../commands/table.ts';
import { ArgumentCursor } from '../model/argument-cursor.ts';
import type { Arguments, Command, Context, Database, Login, Wait } from '../model/command.ts';
import { CommandError, DiscardError, LimitError } from '../model/errors.ts';
import { EVENT_CLASSES, type EventClass } from '../model/notifications.ts';
import type { Aggregate, ProtocolVersion, Reply } from '../model/reply.ts';
import { shortenCommand } from '../statistics/slow-log.ts';
import { OutOfWork, type Budget } from './budget.ts';
import { DatabaseView, keyTooLong, type ViewOwner } from './database-view.ts';
import {
  MAX_SLOT_BUFFER_BYTES,
  type StringValue,
} from '../../../../core/store/kv/model/paged-string.ts';
import { bytesIn, chargeForCopy } from '../commands/common/costs.ts';
import type { Draft } from './draft.ts';
import { assertEffect } from './effect-rules.ts';
import { emitExchange } from './exchange.ts';
import type { OverdueKeys } from '../../../../core/node/replica/requests/overdue-keys.ts';
import type { RedisOverlay, State } from './redis-overlay.ts';
import type { Recorder } from './recorder.ts';
import type { ScriptReads } from './script-reads.ts';
import { AMPLE_CAPACITY, checkLargeUnit, checkValueSize, type Capacity } from './size-limits.ts';
import { ALL_RIGHTS, checkName, checkWriter, type Rights } from '../model/rights.ts';
import { auditedActionOf } from '../model/signature.ts';

/** What the units of one round, or of one batch of reads, share. */
export interface Scope {
  readonly state: State;
  readonly draft: Draft;
  /** The log time by the leader's clock. */
  readonly logMs: number;
  readonly wallMs: number;
  readonly level: number;
  readonly random: () => number;
  /** Without it, there are no users. */
  readonly logIn?: Context['logIn'];
  readonly rightsOfUser?: Context['rightsOfUser'];
  /** Asked for each unit that outgrows one log entry. Default: `AMPLE_CAPACITY`. */
  readonly capacity?: () => Capacity;
  /** See `Context.node`. */
  readonly node: object;
  /** Without it, the commands appear in no statistics. */
  readonly recorder?: Recorder;
  /** A `round` may have effects, and removes overdue keys itself. A `read` has none (G14). */
  readonly mode: 'round' | 'read';
  /** A read reports the overdue keys here. Without it, they count as existing. */
  readonly overdueKeys?: OverdueKeys;
  readonly noteUse?: ViewOwner['noteUse'];
  readonly onEvent?: EventListener | undefined;
}

/** Gets every key-space event, even if notifications are off, or if the command is discarded later. */
export type EventListener = (event: string, db: number, key: ByteString) => void;

/** Stops a batch before a unit that must run later, or in another kind of batch. */
export class Postponed extends Error {
  readonly reason: 'overdue' | 'largeRead' | 'needsMemory' | 'none';

  constructor(reason: 'overdue' | 'largeRead' | 'needsMemory' | 'none') {
    super(reason);
    this.reason = reason;
  }
}

const COMMAND_WORK = 30;
/** The work of creating an `Error` with its stack trace, and of throwing it. */
const EXCEPTION_WORK = 400;
const EFFECT_WORK = 70;
/** The overlay applies edits of this size in one step, which the clock cannot interrupt. */
const MAX_BYTES_AT_ONCE = 4 * 1_024 * 1_024;
const SHORT_RUN_BYTES = 256 * 1_024;
const EVENT_WORK = 20;
const ITEM_WORK = 8;
/** The memory of one item of a reply besides its bytes. */
const ITEM_BYTES = 32;
/** A lone read with more items is sent in parts. */
const MAX_EAGER_ITEMS = 2_048;
/** The calls that MONITOR shows are stored with the unit's reply. */
const MAX_SHOWN_BYTES = 32 * 1_024;
const SWAP_ADVICE =
  'SWAPDB with database 0 moves every string. Swap two other databases, which takes constant time';
const CREATING_EFFECTS: ReadonlySet<Effect['kind']> = new Set(['set', 'patch', 'copy', 'edit']);

export class UnitContext implements Context, ViewOwner {
  readonly #scope: Scope;
  readonly #unit: Unit;
  readonly #rights: Rights;
  readonly #budget: Budget;
  readonly #startBytes: number;
  #replyBytes = 0;
  #shownBytes = 0;
  #capacity: Capacity | undefined;
  #depth = 0;
  #isRead: boolean | undefined;
  /** The running command's latest effect. It is kept only while the class `new` is on. */
  #lastEffect: Effect | undefined;
  #isSwapping = false;
  db: Database;
  protocol: ProtocolVersion;
  /** Set if the unit is one blocking command that found nothing. */
  wait: Wait | undefined;
  /** Set if the unit is one pop, and its key has a TTL. */
  deadlineUnixMs: number | undefined;
  scriptReads: ScriptReads | undefined;
  scriptCalls: Arguments[] | undefined;
  /** Whether earlier units have effects in the same log entry. */
  followsEffects = false;
  /** The last command with which the unit has flushed or replaced a database. */
  flushCommand: string | undefined;
  /** The administrative writes that have succeeded, each with its last database. */
  audited: Map<string, number> | undefined;

  constructor(scope: Scope, unit: Unit, rights: Rights, budget: Budget) {
    this.#scope = scope;
    this.#unit = unit;
    this.#rights = rights;
    this.#budget = budget;
    this.#startBytes = scope.draft.sizeBytes;
    this.db = this.database(unit.db);
    this.protocol = unit.protocol;
  }

  get overlay(): RedisOverlay {
    return this.#scope.draft.overlay;
  }

  get subscriberRecords(): Context['subscriberRecords'] {
    return (this.overlay.subscriberRecords ??= new Map());
  }

  get logMs(): number {
    return this.#scope.logMs;
  }

  get wallMs(): number {
    return this.#scope.wallMs;
  }

  get level(): number {
    return this.#scope.level;
  }

  get node(): object {
    return this.#scope.node;
  }

  get isRetry(): boolean {
    return this.#unit.isRetry;
  }

  get isInScript(): boolean {
    return this.#depth > 1;
  }

  /** Whether every command of the unit only reads. */
  get isRead(): boolean {
    const { commands } = this.#unit;
    return (this.#isRead ??= commands.every((args) => findCommand(args[0]!)?.access === 'read'));
  }

  get user(): number {
    return this.#unit.user;
  }

  get rights(): Rights {
    return this.#rights;
  }

  get usedWork(): number {
    return this.#budget.usedWork;
  }

  get allocatedBytes(): number {
    return this.#budget.usedBytes;
  }

  get usage(): Context['usage'] {
    const { usedBytes, quotaBytes } = this.#scope.state;
    return { usedBytes, quotaBytes };
  }

  /** Whether the running command is the whole unit, and not part of an EXEC or a script. */
  #isLone(): boolean {
    return this.#depth === 1 && !this.#unit.isTransaction;
  }

  charge(units: number): void {
    this.#budget.charge(units);
  }

  allocate(bytes: number): void {
    this.#budget.allocate(bytes);
  }

  earn(units: number): void {
    this.#budget.earn(units);
  }

  noteValue(sizeBytes: number): void {
    this.#budget.noteValue(sizeBytes);
  }

  noteLookup(key: ByteString, isFound: boolean): void {
    this.#scope.recorder?.noteLookup(key, isFound);
    this.scriptReads?.add(key);
  }

  random(): number {
    return this.#scope.random();
  }

  noteUse(db: number, key: ByteString): void {
    if (this.#unit.isUnlisted !== true) this.#scope.noteUse?.(db, key);
  }

  database(index: number): DatabaseView {
    if (!(index >= 0 && index <= SETTINGS_DATABASE) && !belongsToReplacement(index))
      throw new RangeError(`database ${index}`);
    const rights = index >= REDIS_DATABASES ? ALL_RIGHTS : this.#rights;
    return new DatabaseView(index, this, rights);
  }

  swapDatabases(a: number, b: number): void {
    this.#isSwapping = true;
    try {
      this.database(a).swap(this.database(b));
    } catch (error) {
      if (!(error instanceof LimitError) || (a !== 0 && b !== 0)) throw error;
      const text = `${error.message}. ${SWAP_ADVICE}`;
      throw error instanceof OutOfWork ? new OutOfWork(text) : new LimitError(text);
    }
  }

  expectChanges(sizeBytes: number): void {
    if (this.#scope.mode === 'round') this.#checkEntrySize(sizeBytes);
  }

  exchange(selection: Selection): void {
    if (!this.#isLone()) throw new DiscardError('ERR an exchange cannot be part of a transaction');
    emitExchange(this, selection);
  }

  checkRights(name: ByteString): void {
    checkName(this.#rights, name);
  }

  logIn(name: ByteString, passwordHash: ByteString): Login | undefined {
    return this.#scope.logIn?.(name, passwordHash);
  }

  rightsOfUser(name: ByteString): Rights | undefined {
    return this.#scope.rightsOfUser?.(name);
  }

  publish(channel: ByteString, message: ByteString): void {
    checkWriter(this.#rights);
    this.checkRights(channel);
    if (channel.length > MAX_REDIS_KEY_BYTES) throw keyTooLong(channel);
    checkValueSize(message.length);
    assertRule(!isSentinelChannel(channel), 'G41', "a command publishes on Sentinel's channel");
    this.emit({ kind: 'publish', channel, message });
  }

  notify(eventClass: EventClass, event: string, key: ByteString, db = this.db): void {
    this.#scope.onEvent?.(event, db.index, key);
    const { eventFlags } = this.overlay;
    if (eventFlags === 0 || (eventFlags & EVENT_CLASSES[eventClass]) === 0) return;
    this.#addEvent(event, db.index, key);
  }

  setting(name: string): ByteString | undefined {
    return this.overlay.setting(name);
  }

  setSetting(name: string, value: ByteString | undefined): void {
    if (value === this.setting(name)) return;
    const db = SETTINGS_DATABASE;
    if (value === undefined) this.emit({ kind: 'drop', db, key: name, isExpired: false });
    else this.emit({ kind: 'set', db, key: name, value, keepsTtl: false });
  }

  find(name: ByteString): Command | undefined {
    const command = findCommand(name);
    return command?.isInternal === true ? undefined : command;
  }

  call(command: Command, args: Arguments): Reply {
    this.#scope.recorder?.noteCall(command, args, this.#depth > 0);
    this.#budget.charge(COMMAND_WORK + args.length);
    if (command.access === 'write' && command.isInternal !== true) checkWriter(this.#rights);
    if (this.#unit.wantsScriptCalls === true && this.#depth > 0) this.#showCall(args);
    if (this.scriptReads !== undefined) {
      const hasKeys = command.keys[0] > 0 || command.movableKeys !== undefined;
      this.scriptReads.isCounting = this.#depth > 0 && command.access === 'read' && hasKeys;
    }
    if (command.runsLua !== true) this.#budget.enterBuiltIn(this.#depth > 0);
    else this.#budget.enterScript();
    this.#depth += 1;
    try {
      if (command.audited !== undefined) return this.#runAudited(command, args);
      return command.run(new ArgumentCursor(args), this);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      this.#budget.charge(EXCEPTION_WORK);
      return error.reply;
    } finally {
      this.#depth -= 1;
      if (this.#depth > 0) this.#budget.enterScript();
      this.#lastEffect = undefined;
      this.#isSwapping = false;
    }
  }

  #showCall(args: Arguments): void {
    if (this.#shownBytes > MAX_SHOWN_BYTES) return;
    const words = shortenCommand(args);
    const sizeBytes = words.reduce((sum, { length }) => sum + length + 2, ITEM_BYTES);
    this.#shownBytes += sizeBytes;
    this.#replyBytes += sizeBytes;
    const shown = this.#shownBytes > MAX_SHOWN_BYTES ? ['... (more commands)'] : words;
    (this.scriptCalls ??= []).push([String(this.db.index), ...shown]);
  }

  #runAudited(command: Command, args: Arguments): Reply {
    const db = this.db.index;
    const reply =
      command.isFlush === true
        ? this.#flush(command, args)
        : command.run(new ArgumentCursor(args), this);
    const action = auditedActionOf(command, args);
    const hasFailed =
      typeof reply === 'object' && reply !== null && 'kind' in reply && reply.kind === 'error';
    if (action !== undefined && command.access !== 'read' && !hasFailed)
      (this.audited ??= new Map()).set(action, db);
    return reply;
  }

  /** A flush begins its own entry, so that the state before that entry has every earlier write (Y12). */
  #flush(command: Command, args: Arguments): Reply {
    if (this.followsEffects) throw new Postponed('none');
    const { sizeBytes } = this.#scope.draft;
    const reply = command.run(new ArgumentCursor(args), this);
    this.flushCommand = command.name;
    if (this.#scope.draft.sizeBytes > sizeBytes)
      for (const effect of [...flushNoteOf(this.#rights), ...flushTimeNoteOf(this.wallMs)])
        this.emit(effect);
    return reply;
  }

  block(wait: Wait, otherwise: Reply): Reply {
    if (this.#isLone()) this.wait = wait;
    return otherwise;
  }

  notePop(key: ByteString): void {
    const ttl = this.#isLone() ? this.db.ttl(key) : undefined;
    if (ttl !== undefined) this.deadlineUnixMs = timeOf(ttl, UNIX_MILLISECONDS, this.wallMs);
  }

  items(aggregate: Aggregate, length: number, items: Iterable<Reply>): Reply {
    if (length > MAX_EAGER_ITEMS && this.#isLone()) {
      if (this.#scope.mode !== 'round') return { kind: 'lazy', aggregate, length, items };
      if (this.isRead) throw new Postponed('largeRead');
    }
    this.#budget.allocate(length * ITEM_BYTES);
    this.#budget.charge(length * ITEM_WORK);
    const all = [...items];
    return aggregate === 'array' ? all : { kind: aggregate, items: all };
  }

  bulk(value: StringValue, from = 0, to = value.length): Reply {
    const isLong = typeof value !== 'string' && to - from > MAX_SLOT_BUFFER_BYTES;
    if (!isLong || this.#scope.mode === 'round' || !this.#isLone())
      return bytesIn(this, value, from, to);
    chargeForCopy(this, to - from);
    const bytes = value.detached().view(from, to);
    return typeof bytes === 'string' ? bytes : { kind: 'bytes', bytes };
  }

  emit(effect: Effect): Collection | undefined {
    const { draft, mode } = this.#scope;
    if (mode !== 'round') throw new DiscardError(WOULD_WRITE);
    assertEffect(effect, this.#rights);
    const isFlush = effect.kind === 'clear' && effect.db < REDIS_DATABASES;
    assertRule(
      !isFlush || !this.followsEffects,
      'Y12',
      'a flush follows other effects of its entry',
    );
    if ((draft.overlay.eventFlags & EVENT_CLASSES.new) !== 0) this.#reportIfNew(effect);
    const before = draft.sizeBytes;
    const { overlay } = draft;
    const { copiedBytes } = overlay;
    const collection = draft.add(effect);
    if (effect.kind === 'exchange') this.flushCommand = 'import --replace';
    this.#countEffect(draft.sizeBytes - before, overlay.copiedBytes - copiedBytes);
    return collection;
  }

  emitFurther(db: number, key: ByteString, edits: readonly Edit[]): Collection {
    const { draft } = this.#scope;
    // A command that builds a large collection itself outgrows the fixed budget, and so gets a longer notice.
    const isShort = needsShortRuns(draft.overlay.find(db, key)?.value);
    for (let from = 0, to = 0; ; from = to) {
      const endBytes = draft.sizeBytes + (isShort ? SHORT_RUN_BYTES : MAX_BYTES_AT_ONCE);
      while (to < edits.length && draft.sizeBytes < endBytes) {
        const before = draft.sizeBytes;
        draft.list({ kind: 'edit', db, key, edit: edits[to++]! });
        this.#countEffect(draft.sizeBytes - before, 0);
      }
      const collection = draft.overlay.applyEdits(db, key, edits.slice(from, to))!;
      // The limit depends on whether the data grows, which is known only now.
      this.#checkEntrySize();
      if (to === edits.length) return collection;
    }
  }

  #countEffect(sizeBytes: number, copiedBytes: number): void {
    this.#checkEntrySize();
    this.#budget.noteChange(sizeBytes, copiedBytes);
    this.#budget.charge(EFFECT_WORK + (sizeBytes >> 4));
  }

  removeOverdue(db: number, key: ByteString, expiry: Expiry): boolean {
    const { mode, overdueKeys } = this.#scope;
    assertRule(isDue(expiry, this.logMs), 'V5', 'a key is removed before its deadline');
    if (mode === 'round') {
      this.emit({ kind: 'drop', db, key, isExpired: true });
      return true;
    }
    if (overdueKeys?.isFull === true) throw new Postponed('overdue');
    if (overdueKeys?.add(db, key, expiry) !== true) return false;
    const { obstacle } = overdueKeys;
    if (obstacle !== undefined) throw new DiscardError(`MISCONF ${obstacle}`);
    return true;
  }

  endOverdueFields(db: Database, key: ByteString, expiry: Expiry, oldSize: number): void {
    if (this.#scope.mode !== 'round') {
      // The read waits as it does for an overdue key, and its results are thrown away.
      this.removeOverdue(db.index, key, expiry);
      return;
    }
    assertRule(isDue(expiry, this.logMs), 'V19', 'fields are ended before their deadline');
    const edit = { kind: 'hashEnd', beforeMs: this.logMs } as const;
    const { size } = this.emit({ kind: 'edit', db: db.index, key, edit })!;
    this.#lastEffect = undefined;
    this.#scope.recorder?.noteExpiredFields(oldSize - size);
    this.notify('hash', 'hexpired', key, db);
    if (size === 0) this.notify('generic', 'del', key, db);
  }

  /** Counts bytes of the unit's encoded replies, and returns their sum. */
  countReply(sizeBytes: number): number {
    this.#replyBytes += sizeBytes;
    if (this.#scope.mode === 'round') this.#checkEntrySize();
    this.#budget.allocate(sizeBytes);
    this.#budget.charge(sizeBytes >> 4);
    return this.#replyBytes;
  }

  /** An event earns no work, because a command may report one although it has changed nothing. */
  #addEvent(event: string, db: number, key: ByteString): void {
    const { draft, mode } = this.#scope;
    if (db >= REDIS_DATABASES) return;
    // Only an entry can carry the event to subscribers (G56).
    if (mode !== 'round') throw new DiscardError(WOULD_WRITE);
    // The decoder of every node would reject a longer name.
    assertRule(event.length <= MAX_EVENT_NAME_BYTES, 'G11', 'the name of an event is too long');
    if (key.length > MAX_REDIS_KEY_BYTES) throw keyTooLong(key);
    draft.addEvent({ kind: 'notify', db, key, event });
    this.#checkEntrySize();
    this.#budget.allocate(key.length + event.length);
    this.#budget.charge(EVENT_WORK + (key.length >> 4));
  }

  /** A key is not new if its command has just dropped it to replace it, or moves it with a swap. */
  #reportIfNew(effect: Effect): void {
    const last = this.#lastEffect;
    this.#lastEffect = effect.kind === 'drop' && effect.isExpired ? undefined : effect;
    if (!('key' in effect) || !CREATING_EFFECTS.has(effect.kind) || this.#isSwapping) return;
    const { db, key } = effect;
    if (last !== undefined && 'key' in last && last.key === key && last.db === db) return;
    if (this.overlay.find(db, key) === undefined) this.#addEvent('new', db, key);
  }

  #checkEntrySize(comingBytes = 0): void {
    const { draft, capacity } = this.#scope;
    const changeBytes = draft.sizeBytes - this.#startBytes + comingBytes;
    const replyBytes = this.#replyBytes;
    if (changeBytes + replyBytes <= MAX_REDIS_UNIT_BYTES) return;
    const isGrowing = draft.overlay.growthBytes > 0 || draft.overlay.stagedBytes > 0;
    const takesHeldReply = this.#unit.takesHeldReply === true;
    this.#capacity ??= capacity?.() ?? AMPLE_CAPACITY;
    checkLargeUnit({ changeBytes, replyBytes, isGrowing, takesHeldReply }, this.#capacity);
  }
}
