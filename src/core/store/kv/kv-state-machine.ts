/**
 * The replicated state machine, which applies log entries and returns their replies.
 *
 * It depends on the log alone: the same entries produce the same replies and state on every node,
 * regardless of clocks, batching or restarts. `appliedIdx` is exclusive, like all indices. Entry 0
 * sets the capacities of the two tables that detect retries: one for sessions, and one for requests
 * with an idempotency key ("one-shots"). Only this class decides whether a command is new, stale or
 * expired (C2). A new operation goes to the application, which is the key-value store by default.
 * Only `access` operations are executed here.
 *
 * Time advances only through clock entries, which the leader appends. The feature level is a number
 * in the log that says which operations and formats all nodes support.
 */

import { assert, unreachable } from '../../base/assert.ts';
import type { Configuration } from '../../base/membership.ts';
import {
  isOwnEffects,
  type Command,
  type CommandReply,
  type EffectsCommand,
  type OperationReply,
  type SlicedCommand,
} from './operations/command.ts';
import { wrongMachine, type Application, type DryRunApplication } from './application.ts';
import type { EffectApplier } from './apply-effects.ts';
import { CommandParts } from './command-parts.ts';
import { Digest } from './digest.ts';
import { afterStopSign, executeAccess } from './execute/execute-access.ts';
import { accessStateField, NO_ACCESS, type AccessState } from './model/access.ts';
import type { Operation } from './operations/index.ts';
import { isEffect, type RecordedOutcome } from './operations/machine.ts';
import { FrozenState, type Coordination, type StatePart } from './frozen-state.ts';
import { KvApplication } from './kv-application.ts';
import type { MemoryUse } from './memory-use.ts';
import { nonceKey } from './model/nonce.ts';
import { OneShotTable } from './one-shots.ts';
import { dropLibrariesOf } from './redis/libraries.ts';
import { SessionTable } from './sessions.ts';
import {
  BASE_LEVEL,
  EFFECTS_LEVEL,
  LEVEL_9,
  MAX_SESSION_REPLY_BYTES,
  NETWORK_LEVEL,
  RECOVERY_LEVEL,
} from './model/format-constants.ts';

interface Tables {
  readonly sessions: SessionTable;
  readonly oneShots: OneShotTable;
}

/** A copy of a user's machine with its sessions, which may run ahead of the decided log (F6). */
export interface DryRun {
  readonly stateMachine: Pick<KvStateMachine, 'appliedIdx' | 'level' | 'apply'>;
  readonly application: Omit<DryRunApplication, keyof Application>;
}

const CONFIGURED: CommandReply = { kind: 'configured' };

export class KvStateMachine {
  /** The keys and locks, for queries. They stay empty if another application runs instead. */
  readonly store: KvApplication;
  readonly #application: Application;
  #level = BASE_LEVEL;
  #nowMs = 0;
  #wallMs = 0;
  #clockEndIdx = 0;
  #stampMs = 0;
  #replayWork = 0;
  /** Undefined until entry 0 has set their limits. */
  #tables: Tables | undefined;
  #appliedIdx = 0;
  #isLoading = false;
  /**
   * The configuration from the last effective stop sign; undefined if the members never changed.
   */
  #configuration: Configuration | undefined;
  #access = NO_ACCESS;
  readonly #parts = new CommandParts();
  /** Set while the effects of the next entry are partly applied. */
  #effects: EffectApplier | undefined;
  /** Whether the next entry is a clock entry that has started some of its TTLs. */
  #isStartingTtls = false;

  /**
   * `hashSeed` is a 32-bit integer for the hash table. It has no effect on the replicated state.
   * `application` executes the operations instead of the store.
   */
  constructor(hashSeed?: number, application?: Application) {
    this.store = new KvApplication(hashSeed);
    this.#application = application ?? this.store;
  }

  /** How many entries of the log have been applied; the next one has this index. */
  get appliedIdx(): number {
    return this.#appliedIdx;
  }

  /** The name of the user's machine that runs instead of the store, if one does. */
  get machineName(): string | undefined {
    return this.#application.machineName;
  }

  /** The approximate size of the application's content in a snapshot. */
  get contentBytes(): number {
    return this.#application.contentBytes(this.#level);
  }

  get memoryUse(): MemoryUse {
    return this.#application.memoryUse(this.#tables?.sessions.replyBytes ?? 0);
  }

  get sessionCount(): number {
    return this.#tables?.sessions.size ?? 0;
  }

  /** By how much the stored replies can grow before a session is evicted. */
  get freeReplyBytes(): number {
    return MAX_SESSION_REPLY_BYTES - (this.#tables?.sessions.storedBytes ?? 0);
  }

  /** The feature level that the log has reached. */
  get level(): number {
    return this.#level;
  }

  /** See `Application.highestLevel`. */
  get highestLevel(): number {
    return this.#application.highestLevel;
  }

  /** The nodes, credentials and invitations. Every change replaces the object. */
  get access(): AccessState {
    return this.#access;
  }

  /** The log time: the latest time of all clock entries that were applied. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /**
   * Identifies the last clock entry, whose index is below `endIdx`. The index is not replicated
   * state: a snapshot does not record it, so loading one yields only a bound.
   */
  get lastClockEntry(): { endIdx: number; logMs: number; wallMs: number } {
    return { endIdx: this.#clockEndIdx, logMs: this.#nowMs, wallMs: this.#wallMs };
  }

  /** The time of the last stamp (below level 6, the highest), or 0 if the log has none (Y1). */
  get stampMs(): number {
    return this.#stampMs;
  }

  /** What all entries since feature level 6 cost to replay beyond their size (D44). */
  get replayWork(): number {
    return this.#replayWork;
  }

  /** Whether a TTL may be waiting for the clock entry that starts it. */
  get hasUnstartedTtls(): boolean {
    return this.#application.hasUnstartedTtls;
  }

  /** The earliest deadline in log time, or Infinity. A TTL that has not started sets none yet. */
  get nextDeadlineMs(): number {
    return this.#application.nextDeadlineMs;
  }

  /** Applies the entry at `index`, which must be the next one, and returns its reply. */
  apply(index: number, command: Command, recorded?: RecordedOutcome): CommandReply {
    assert(index === this.#appliedIdx, 'entries are applied in log order');
    // Later patches build on this one, so it must not depend on the sessions of this node (F16).
    if (isEffect(recorded)) this.#application.applyEffect?.(recorded);
    const reply = this.#applyCommand(index, command, recorded);
    if (command.kind !== 'part' && this.#parts.isOpen) this.#parts.discard();
    this.#appliedIdx = index + 1;
    return reply;
  }

  /**
   * Applies about `stepCount` changes of the next entry, so that a large one need not block the
   * event loop (R8). Returns true if none is left. The state must not be read until the caller has
   * finished the entry with `apply` (G21).
   */
  applyAhead(index: number, command: SlicedCommand, stepCount: number): boolean {
    if (command.kind === 'clock') {
      const isDone = this.store.startTtls(Math.max(this.#nowMs, command.logMs), stepCount);
      this.#isStartingTtls = !isDone;
      return isDone;
    }
    if (this.#effects === undefined) {
      const effects = this.#effectsOf(index, command);
      const counts =
        isOwnEffects(command) || this.isNextOfSession(command.sessionId, command.sequence);
      if (effects === undefined || !counts) return true;
      this.#effects = this.store.beginEffects(effects, index, this.#level);
    }
    return this.#effects.run(stepCount);
  }

  /** False while a snapshot is partly loaded, or an entry is partly applied. */
  get isReadable(): boolean {
    return !this.#isLoading && this.#effects === undefined && !this.#isStartingTtls;
  }

  /** Whether the last applied entry is a part of a command, which a snapshot would lose (G22). */
  get hasParts(): boolean {
    return this.#parts.isOpen;
  }

  /** See `Application.awaitsComparison`. */
  get awaitsComparison(): boolean {
    return this.#application.awaitsComparison === true;
  }

  /** See `Application.snapshotNeededIdx`. */
  get snapshotNeededIdx(): number {
    return this.#application.snapshotNeededIdx ?? 0;
  }

  /** Prefetches what the next commands need into the CPU cache. Does not change the state. */
  readAhead(commands: readonly Command[]): void {
    this.#application.readAhead(commands);
  }

  /** The stored reply of a repeated command. Undefined does not mean that the command is new. */
  findReply(command: Command): CommandReply | undefined {
    // While loading, a stored reply must not be given before its effect is in the state (P8).
    if (this.#isLoading) return undefined;
    if (command.kind === 'request' || command.kind === 'effects') {
      return this.#tables?.sessions.findReply(command.sessionId, command.sequence);
    }
    return command.kind === 'oneShot'
      ? this.#tables?.oneShots.find(nonceKey(command.nonce))
      : undefined;
  }

  /** Whether the request would be executed if it were the next entry. */
  isNextOfSession(sessionId: number, sequence: number): boolean {
    return this.#tables?.sessions.classify(sessionId, sequence).kind === 'execute';
  }

  /** The nonce with which a session was registered; undefined if there is no such session. */
  nonceOfSession(sessionId: number): string | undefined {
    return this.#tables?.sessions.nonceOf(sessionId);
  }

  /**
   * Canonical fingerprint of `appliedIdx` and the state except its configuration: 16 hex digits.
   */
  digest(): string {
    const digest = new Digest().number(this.#appliedIdx);
    this.#application.digestContent(digest);
    if (this.#tables !== undefined) digestTables(digest, this.#tables);
    if (this.#level > BASE_LEVEL) {
      digest.number(this.#level).number(this.#nowMs).number(this.#wallMs);
      this.#application.digestCoordination(digest);
    }
    if (this.#access !== NO_ACCESS) digest.encoded(accessStateField, this.#access);
    if (this.#stampMs > 0) digest.number(this.#stampMs);
    return digest.hex();
  }

  /**
   * Returns a view of the current state that can be read while further entries are applied. Writes
   * to the store cost more until it is thawed. A user's machine is encoded whole in this call.
   */
  freeze(): FrozenState {
    const tables = this.#tables;
    assert(tables !== undefined && this.isReadable, 'there is a state that can be frozen');
    const { sessions, oneShots } = tables;
    const { machineName } = this;
    const content = this.#application.freeze();
    const coordination = this.#coordinationWith(content.quotaBytes);
    return new FrozenState(this.#appliedIdx, {
      head: {
        kind: 'head',
        sessionLimit: sessions.limit,
        oneShotLimit: oneShots.limit,
        evictedIdx: oneShots.evictedIdx,
        rowCount: content.rowCount,
        firstFreeRow: content.firstFreeRow,
        configuration: this.#configuration,
        ...(coordination && { coordination }),
        ...(this.#access !== NO_ACCESS && { access: this.#access }),
        ...(machineName !== undefined && { machineName }),
        ...(this.#replayWork > 0 && { replayWork: this.#replayWork }),
        ...(this.#stampMs > 0 && { stampMs: this.#stampMs }),
      },
      sessions: Array.from(sessions.sessions(), (session) => ({ ...session })),
      oneShots: [...oneShots.oneShots()],
      content,
    });
  }

  /** Copies the state of a user's machine. It takes time in proportion to the size of that state. */
  dryRun(): DryRun {
    const application = this.#application.dryRun?.();
    assert(application !== undefined && this.#tables !== undefined, 'a machine has a state');
    const copy = new KvStateMachine(undefined, application);
    const { sessions, oneShots } = this.#tables;
    copy.#tables = {
      sessions: new SessionTable(sessions.limit),
      oneShots: new OneShotTable(oneShots.limit, oneShots.evictedIdx),
    };
    copy.#tables.sessions.load(Array.from(sessions.sessions(), (each) => ({ ...each })));
    copy.#tables.oneShots.load([...oneShots.oneShots()]);
    copy.#appliedIdx = this.#appliedIdx;
    copy.#level = this.#level;
    copy.#nowMs = this.#nowMs;
    copy.#configuration = this.#configuration;
    copy.#access = this.#access;
    return { stateMachine: copy, application };
  }

  /**
   * Whether a snapshot is partly loaded. `appliedIdx` keeps its old value meanwhile, and the state
   * must not be read.
   */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** Loads the next part of a snapshot. The first part, its head, discards the current state. */
  load(part: StatePart): void {
    if (part.kind === 'head') {
      const { sessionLimit, oneShotLimit, evictedIdx } = part;
      this.#requireOwn('snapshot', part.machineName);
      this.#isLoading = true;
      this.#parts.discard();
      this.#effects = undefined;
      this.#isStartingTtls = false;
      this.#configuration = part.configuration;
      this.#access = part.access ?? NO_ACCESS;
      this.#level = part.coordination?.level ?? BASE_LEVEL;
      this.#nowMs = part.coordination?.nowMs ?? 0;
      this.#wallMs = part.coordination?.wallMs ?? 0;
      this.#stampMs = part.stampMs ?? 0;
      this.#replayWork = part.replayWork ?? 0;
      this.#application.beginLoading(part);
      this.#tables = {
        sessions: new SessionTable(sessionLimit),
        oneShots: new OneShotTable(oneShotLimit, evictedIdx),
      };
      return;
    }
    assert(this.#isLoading && this.#tables !== undefined, 'a state begins with its head');
    switch (part.kind) {
      case 'sessions':
        this.#tables.sessions.load(part.sessions);
        return;
      case 'oneShots':
        this.#tables.oneShots.load(part.oneShots);
        return;
      case 'tickets':
      case 'rows':
      case 'stagedRows':
      case 'redisKeys':
      case 'machineState':
        this.#application.load(part);
        return;
      case 'fragment':
        // The decoder returns the joined part in the place of the last fragment.
        return;
    }
  }

  /** Finishes loading a snapshot that reflects all entries below `appliedIdx`. */
  endLoading(appliedIdx: number): void {
    assert(this.#isLoading, 'a state was loaded');
    this.#isLoading = false;
    this.#appliedIdx = this.#clockEndIdx = appliedIdx;
    this.#application.endLoading(appliedIdx);
  }

  #coordinationWith(quotaBytes: number | undefined): Coordination | undefined {
    if (this.#level === BASE_LEVEL) return undefined;
    const { level, nowMs } = this;
    return { level, nowMs, wallMs: this.#wallMs, quotaBytes };
  }

  #applyCommand(index: number, command: Command, recorded?: RecordedOutcome): CommandReply {
    if (command.kind === 'configure') return this.#configure(command);
    const tables = this.#tables;
    assert(tables !== undefined, 'entry 0 sets the limits, before any other');
    switch (command.kind) {
      case 'stopSign': {
        // Ignore a stop sign for a configuration that has ended. A later leader may adopt one
        // (H23).
        const inForce = this.#configuration?.configurationId ?? command.ends;
        if (command.ends === inForce) this.#configuration = command.next;
        this.#access = afterStopSign(this.#access, this.#configuration!);
        return CONFIGURED;
      }
      case 'level':
        this.#level = Math.max(this.#level, command.level);
        if (command.level >= EFFECTS_LEVEL) this.#application.reachEffectsLevel?.(index);
        return CONFIGURED;
      case 'clock':
        this.#nowMs = Math.max(this.#nowMs, command.logMs);
        this.#wallMs = command.wallMs;
        this.#clockEndIdx = index + 1;
        this.#application.advance({ nowMs: this.#nowMs, wallMs: this.#wallMs }, index);
        return CONFIGURED;
      case 'stamp':
        if (this.#level >= RECOVERY_LEVEL || command.wallMs > this.#stampMs)
          this.#stampMs = command.wallMs;
        return CONFIGURED;
      case 'outcomes':
        // The record was read ahead, before the commands that it covers were applied.
        return CONFIGURED;
      case 'register':
        return tables.sessions.register(nonceKey(command.nonce), index);
      case 'request': {
        const verdict = tables.sessions.classify(command.sessionId, command.sequence);
        if (verdict.kind === 'answered') return verdict.reply;
        const reply = this.#execute(command.operation, index, recorded);
        const answer: CommandReply = { kind: 'executed', reply };
        // The client gets a rejection for this reply, and then reuses its sequence number (K11).
        if (reply.kind === 'wrongType') tables.sessions.end(verdict.session);
        else tables.sessions.executed(verdict.session, answer, index);
        if (this.#level > BASE_LEVEL) tables.sessions.limitReplies(MAX_SESSION_REPLY_BYTES);
        return answer;
      }
      case 'effects':
        return this.#applyEffects(index, command, tables.sessions);
      case 'part':
        this.#parts.add(index, command);
        return CONFIGURED;
      case 'oneShot': {
        const nonce = nonceKey(command.nonce);
        const verdict = tables.oneShots.classify(nonce, command.floorIdx, index);
        if (verdict.kind === 'answered') return verdict.reply;
        const reply = this.#execute(command.operation, index, recorded);
        return tables.oneShots.executed(nonce, reply, index);
      }
      default:
        return unreachable(command);
    }
  }

  /** Effects that were computed for another state must change nothing (G7). */
  #effectsOf(index: number, command: EffectsCommand): Uint8Array | undefined {
    if (command.index !== index) return undefined;
    return this.#parts.effectsOf(command);
  }

  #applyEffects(index: number, command: EffectsCommand, sessions: SessionTable): CommandReply {
    const effects = this.#effectsOf(index, command);
    if (effects === undefined) return CONFIGURED;
    const verdict = isOwnEffects(command)
      ? undefined
      : sessions.classify(command.sessionId, command.sequence);
    if (verdict?.kind === 'answered') return verdict.reply;
    const applier = this.#effects ?? this.store.beginEffects(effects, index, this.#level);
    applier.run(Infinity);
    this.#addReplayWork(applier.replayWork);
    this.#effects = undefined;
    if (verdict === undefined) return CONFIGURED;
    // A view would keep the whole entry in memory.
    const results = new Uint8Array(command.results);
    const answer: CommandReply = { kind: 'executed', reply: { kind: 'redisResults', results } };
    sessions.executed(verdict.session, answer, index);
    sessions.limitReplies(MAX_SESSION_REPLY_BYTES);
    return answer;
  }

  #addReplayWork(work: number): void {
    if (this.#level >= RECOVERY_LEVEL) this.#replayWork += work;
  }

  #execute(operation: Operation, index: number, recorded?: RecordedOutcome): OperationReply {
    assert(operation.kind !== 'redis', 'the log holds the effects of Redis commands instead');
    if (operation.kind !== 'access') {
      const result = this.#application.execute(operation, index, recorded);
      this.#addReplayWork(this.#application.replayWorkOf?.(operation, result) ?? 0);
      return result;
    }
    const context = { index, configuration: this.#configuration };
    const { change } = operation;
    const { state, reply } = executeAccess(this.#access, change, context);
    if (change.kind === 'revoke' && this.#level >= LEVEL_9)
      dropLibrariesOf(change.name, this.#access, this.store.redis);
    this.#access = state;
    return reply;
  }

  /**
   * Sets the table limits. Two leaders may each have proposed them, so only the first entry counts.
   */
  #configure(limits: Extract<Command, { kind: 'configure' }>): CommandReply {
    this.#requireOwn('log', limits.machineName);
    // Every version that can run a machine supports this level, so its log starts there.
    if (limits.machineName !== undefined) this.#level = Math.max(this.#level, NETWORK_LEVEL);
    this.#tables ??= {
      sessions: new SessionTable(limits.sessionLimit),
      oneShots: new OneShotTable(limits.oneShotLimit),
    };
    return CONFIGURED;
  }

  /** Another application would give the same entries another meaning (F1). */
  #requireOwn(what: 'log' | 'snapshot', machineName: string | undefined): void {
    if (machineName !== this.machineName)
      throw wrongMachine(`the ${what}`, machineName, this.machineName);
  }
}

function digestTables(digest: Digest, tables: Tables): void {
  const { sessions, oneShots } = tables;
  digest.number(sessions.limit).number(sessions.size);
  for (const session of sessions.sessions()) {
    digest.number(session.id).binary(session.nonce).number(session.lastSequence);
    digest.number(session.lastCommittedIdx);
    digest.number(session.lastReply === undefined ? 0 : 1);
    if (session.lastReply !== undefined) digest.commandReply(session.lastReply);
  }
  digest
    .number(oneShots.limit)
    .number(oneShots.size)
    .number(oneShots.evictedIdx + 1);
  for (const oneShot of oneShots.oneShots()) {
    digest.number(oneShot.index).binary(oneShot.nonce).commandReply(oneShot.reply);
  }
}
