/**
 * Executes batches of Redis commands on an overlay, and collects their effects and results. One
 * executor serves one round, or the reads of one turn, and the state must not change meanwhile.
 *
 * A unit (a command, a script or an EXEC) that exceeds a limit is discarded whole. Any other failure
 * of a command or of the interpreter is a reply too, so no command can stop a node (G13).
 */

import { AssertionError, assertRule } from '../../../../core/base/assert.ts';
import { copyOf, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ByteWriter } from '../../../../core/base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../../core/base/codec/decode-failure.ts';
import { reasonOf } from '../../../../core/base/errors.ts';
import {
  MAX_REDIS_UNIT_BYTES,
  MAX_SHARED_READ_BYTES,
  REDIS_ROUND_BYTES,
  REDIS_ROUND_COPIED_BYTES,
  REDIS_ROUND_WORK,
} from '../../../../core/base/limits.ts';
import { BatchReader, ownUnit, type Unit } from '../batch/batch.ts';
import {
  beginResults,
  endResults,
  wouldWrite,
  writeResult,
  writeScriptCalls,
  writeScriptReads,
  type Stop,
  type UnitResult,
} from '../batch/results.ts';
import { findCommand } from '../commands/table.ts';
import type { Arguments } from '../model/command.ts';
import { DiscardError, MissingScript } from '../model/errors.ts';
import { errorReply, NULL_ARRAY, OK, type ProtocolVersion, type Reply } from '../model/reply.ts';
import { heldBytesOf } from '../model/reply-pieces.ts';
import { PIECE_BYTES, ReplyWriter } from '../model/reply-writer.ts';
import { checkSignature, unknownCommand } from '../model/signature.ts';
import { keptStateOf, type KeptState } from '../scripting/kept-state.ts';
import { OutOfTurn, type Turn } from '../scripting/turns.ts';
import { Budget, NeedsCeiling, OutOfWork, type BudgetLimits } from './budget.ts';
import type { ChangeLog } from './change-log.ts';
import type { DraftMark } from './draft.ts';
import { ALL_RIGHTS, type Rights } from '../model/rights.ts';
import { ScriptReads } from './script-reads.ts';
import { checkSpace, type FreeSpace } from './space-check.ts';
import { Postponed, UnitContext, type Scope } from './unit-context.ts';

export interface BatchExecutorOptions extends Scope {
  readonly changeLog: ChangeLog;
  readonly freeSpace: FreeSpace | undefined;
  /** Reports an exception that is a bug in a command. */
  readonly onBug: (error: unknown) => void;
}

export interface BatchOptions {
  /** See `BatchResult.sinceIdx`. */
  readonly sinceIdx: number;
  /** For a read, the length of the log without the applied parts of a large write. Default: `sinceIdx`. */
  readonly visibleIdx?: number;
  /** Returns undefined for a user who does not exist, or no longer does. */
  readonly rightsOf: (user: number) => Rights | undefined;
  readonly limits: BudgetLimits;
  /** `limits` is only a short trial, and a unit that needs more work runs again with its full budget. */
  readonly isTrial: boolean;
  /** Reports the work of each unit, even of one that is discarded or delayed. */
  readonly onWork?: (user: number, work: number, isDiscarded: boolean) => void;
}

export interface Executed {
  readonly kind: 'executed';
  /** A view that is valid until the executor runs another batch. */
  readonly effects: Uint8Array;
  readonly results: Uint8Array;
  readonly audited: readonly AuditedUnit[];
  /** The reply of the last unit, whose bytes follow `results`. */
  readonly rest: { readonly reply: Reply; readonly protocol: ProtocolVersion } | undefined;
}

/** A unit that has run administrative commands. */
export interface AuditedUnit {
  /** See `UnitContext.audited`. */
  readonly actions: ReadonlyMap<string, number>;
  /** See `UnitContext.flushCommand`. */
  readonly flushCommand: string | undefined;
  readonly rights: Rights;
}

/** A reply that is encoded while it is sent. */
interface Rest extends Pick<UnitResult, 'scriptCalls'> {
  readonly kind: 'rest';
  readonly reply: Reply;
}

/**
 * Why a unit must run later: it needs its full budget (`long`), the removal of a key (`overdue`),
 * or memory that a snapshot will release (`needsMemory`).
 */
export type Delay = 'long' | 'overdue' | 'needsMemory';

/** The unit must run later, because it needs its turn at the variables of a library (G63). */
interface AwaitsTurn {
  readonly kind: 'variables';
  readonly turn: Turn;
}

/** A batch is delayed as a whole if its first unit is. */
export type BatchOutcome = Executed | AwaitsTurn | { readonly kind: Delay };

type UnitOutcome = UnitResult | Rest | AwaitsTurn | { readonly kind: Stop | Delay };

/** A shared buffer for results. This is safe, as batches run synchronously and are not nested. */
const scratch = new Uint8Array(32 * 1_024);

const WORK_PER_UNIT = 20;
const REPLAY_WORK = 40;
/** A lone read with a larger reply is encoded while it is sent, so that no copy of it is held. */
const MAX_ENCODED_READ_BYTES = 256 * 1_024;
/** The most common reply is not encoded again. */
const ENCODED_OK = '+OK\r\n';
const DROPPED: UnitResult = { kind: 'reply', reply: '' };
const OWN_UNIT: Unit = ownUnit([]);

export class BatchExecutor {
  readonly #options: BatchExecutorOptions;
  readonly #kept: KeptState;
  #usedWork = 0;
  #resultBytes = 0;
  /** The administrative units of the running batch. */
  #audited: AuditedUnit[] = [];
  readonly #maxCopiedBytes: number;
  /** Whether the effects of each unit are decoded on their own, to find a faulty one. */
  #checksEachUnit = false;

  constructor(options: BatchExecutorOptions) {
    this.#options = options;
    this.#kept = keptStateOf(options.node);
    this.#kept.commit();
    this.#maxCopiedBytes = options.draft.overlay.copiedBytes + REDIS_ROUND_COPIED_BYTES;
  }

  /** Whether the event loop should get control back before further units run (R8). */
  get isFull(): boolean {
    if (this.#options.draft.overlay.hasExchange) return true;
    if (this.#options.freeSpace?.evictor?.isSpent === true) return true;
    // A small command can copy a large value, and move it onto the heap once it is applied.
    if (this.#options.draft.overlay.copiedBytes >= this.#maxCopiedBytes) return true;
    const sizeBytes = this.#options.draft.sizeBytes + this.#resultBytes;
    return this.#usedWork >= REDIS_ROUND_WORK || sizeBytes >= REDIS_ROUND_BYTES;
  }

  /**
   * Runs units until the executor is full, but at least one. A malformed batch throws
   * `DecodeFailure`, and leaves no effect.
   */
  run(batch: Uint8Array, options: BatchOptions): BatchOutcome {
    const { draft, mode } = this.#options;
    const { sinceIdx, visibleIdx = sinceIdx } = options;
    const mark = draft.mark();
    this.#kept.beginBatch({ mode, idx: mode === 'round' ? sinceIdx + 1 : visibleIdx });
    try {
      const outcome = this.#runUnits(new BatchReader(batch), options, mark);
      if (outcome !== undefined) return outcome;
      draft.rewind(mark);
      this.#kept.rewindBatch();
      this.#checksEachUnit = true;
      return this.run(batch, options);
    } catch (error) {
      draft.rewind(mark);
      this.#kept.rewindBatch();
      throw error;
    }
  }

  /**
   * Runs work of the leader itself, which must bound its own length. Returns undefined and undoes the
   * work if it fails, or if the effects since `entryMark` outgrow one entry.
   */
  runOwn<Result>(work: (context: UnitContext) => Result, entryMark: DraftMark): Result | undefined {
    const { draft, onBug } = this.#options;
    const mark = draft.mark();
    try {
      assertRule(!draft.overlay.hasExchange, 'G49', 'the leader evicts after an exchange');
      const budget = new Budget({ maxWork: Infinity, memoryBytes: Infinity });
      const result = work(new UnitContext(this.#options, OWN_UNIT, ALL_RIGHTS, budget));
      if (draft.sizeBytes - entryMark.sizeBytes <= MAX_REDIS_UNIT_BYTES) return result;
    } catch (error) {
      if (!(error instanceof DiscardError)) onBug(error);
    }
    draft.rewind(mark);
    return undefined;
  }

  /** Returns undefined if a bug has produced effects that the nodes could not decode. */
  #encodeEffects(mark: DraftMark): Uint8Array | undefined {
    const { draft, onBug } = this.#options;
    if (this.#checksEachUnit) return draft.encodedSince(mark);
    try {
      return draft.encodedSince(mark, true);
    } catch (error) {
      onBug(asBug(error));
      return undefined;
    }
  }

  #runUnits(reader: BatchReader, options: BatchOptions, mark: DraftMark): BatchOutcome | undefined {
    const writer = new ByteWriter(scratch);
    let deadlines: Map<number, number> | undefined;
    const executed = (end: Stop | 'rest', rest?: Executed['rest']): Executed | undefined => {
      endResults(writer, end, deadlines);
      const effects = this.#encodeEffects(mark);
      return (
        effects && {
          kind: 'executed',
          effects,
          results: writer.finishApartFrom(scratch),
          audited: this.#audited,
          rest,
        }
      );
    };
    this.#audited = [];
    beginResults(writer, options.sinceIdx);
    for (let count = 0; ; count++) {
      // The full budget is for one unit, because the other nodes wait for only one.
      const mayRun = count === 0 || (options.isTrial && !this.isFull);
      const unit = mayRun ? reader.next() : undefined;
      if (unit === undefined) return executed('none');
      const reads = unit.wantsScriptReads === true ? new ScriptReads() : undefined;
      const outcome = this.#runUnit(unit, options, reads, mark);
      const readKeys = reads?.keys;
      switch (outcome.kind) {
        case 'long':
        case 'overdue':
        case 'needsMemory':
          return count === 0 ? { kind: outcome.kind } : executed('none');
        case 'variables':
          return count === 0 ? outcome : executed('none');
        case 'none':
        case 'needsScripts':
        case 'largeRead':
          return executed(outcome.kind);
        case 'rest':
          if (readKeys !== undefined) writeScriptReads(writer, readKeys);
          writeScriptCalls(writer, outcome.scriptCalls);
          return executed('rest', { reply: outcome.reply, protocol: unit.protocol });
        default: {
          const before = writer.sizeBytes;
          if (readKeys !== undefined) writeScriptReads(writer, readKeys);
          writeResult(writer, outcome);
          if (outcome.kind === 'reply' && outcome.deadlineUnixMs !== undefined)
            (deadlines ??= new Map()).set(count, outcome.deadlineUnixMs);
          this.#resultBytes += writer.sizeBytes - before;
        }
      }
    }
  }

  #runUnit(
    unit: Unit,
    { rightsOf, limits, isTrial, onWork }: BatchOptions,
    reads: ScriptReads | undefined,
    entryMark: DraftMark,
  ): UnitOutcome {
    this.#usedWork += WORK_PER_UNIT;
    if (unit.commands.length === 0 && !unit.isTransaction) return DROPPED;
    const rights = rightsOf(unit.user);
    if (rights === undefined) return { kind: 'discarded', error: 'NOPERM this user was revoked' };
    const { draft, recorder } = this.#options;
    recorder?.begin(unit);
    const mark = draft.mark();
    const keptMark = this.#kept.mark();
    const budget = new Budget(limits);
    let isDiscarded = false;
    try {
      assertRule(!draft.overlay.hasExchange, 'G49', 'a command follows an exchange in its round');
      const context = new UnitContext(this.#options, unit, rights, budget);
      context.scriptReads = reads;
      context.followsEffects = mark.sizeBytes > entryMark.sizeBytes;
      const result = this.#execute(unit, context);
      const hasEffects = draft.sizeBytes > mark.sizeBytes;
      assertRule(!hasEffects || this.#options.mode === 'round', 'G11', 'a read has effects');
      checkSpace(this.#options, mark, result, context);
      if (this.#checksEachUnit) draft.encodedSince(mark);
      recorder?.finish(result, rights);
      const { audited: actions, flushCommand } = context;
      if (actions !== undefined) this.#audited.push({ actions, flushCommand, rights });
      const { scriptCalls } = context;
      return scriptCalls === undefined ? result : { ...result, scriptCalls };
    } catch (error) {
      this.#usedWork += REPLAY_WORK * draft.rewind(mark);
      this.#kept.rewind(keptMark);
      const outcome = this.#outcomeOf(error, isTrial);
      isDiscarded = outcome.kind === 'discarded';
      // A unit that was tried as a read is counted when it returns as a write (G56).
      if (outcome.kind === 'discarded' && !wouldWrite(outcome)) recorder?.finish(outcome, rights);
      else recorder?.abandon();
      return outcome;
    } finally {
      this.#usedWork += budget.usedWork;
      onWork?.(unit.user, WORK_PER_UNIT + budget.usedWork, isDiscarded);
    }
  }

  #outcomeOf(error: unknown, isTrial: boolean): UnitOutcome {
    if (error instanceof Postponed) return { kind: error.reason };
    if (error instanceof OutOfTurn) return { kind: 'variables', turn: error.turn };
    if (error instanceof MissingScript) return { kind: 'needsScripts' };
    if (error instanceof OutOfWork && isTrial) return { kind: 'long' };
    if (error instanceof NeedsCeiling) return { kind: 'long' };
    if (error instanceof DiscardError) return { kind: 'discarded', error: error.reply.text };
    this.#options.onBug(error);
    const reason = reasonOf(error)
      .replace(/[^ -~]/g, '?')
      .slice(0, 200);
    return { kind: 'discarded', error: `ERR omnikv failed, and changed nothing: ${reason}` };
  }

  #execute(unit: Unit, context: UnitContext): UnitResult | Rest {
    if (!unit.isTransaction) {
      const reply = call(unit.commands[0]!, context);
      if (this.#options.mode !== 'round' && isLarge(reply)) return { kind: 'rest', reply };
      const { wait, deadlineUnixMs } = context;
      const encoded = this.#encode(reply, unit, context);
      if (deadlineUnixMs !== undefined) return { kind: 'reply', reply: encoded, deadlineUnixMs };
      if (wait === undefined) return { kind: 'reply', reply: encoded };
      for (const bytes of [...wait.keys, ...(wait.retry ?? [])])
        context.countReply(bytes.length + 4);
      return { kind: 'blocked', reply: encoded, wait };
    }
    if (this.#hasWatchedChange(unit, context)) {
      return { kind: 'reply', reply: this.#encode(NULL_ARRAY, unit, context) };
    }
    const replies = unit.commands.map((args) => this.#encode(call(args, context), unit, context));
    return { kind: 'transaction', replies };
  }

  #hasWatchedChange({ watches }: Unit, context: UnitContext): boolean {
    if (watches.length === 0) return false;
    // Looking a key up removes it if it is overdue, which counts as a change.
    const watched = watches.map((watch) => ({
      ...watch,
      existsNow: context.database(watch.db).has(watch.key),
    }));
    const { changeLog, draft } = this.#options;
    return changeLog.hasChanged(watched, draft.effects, context);
  }

  #encode(reply: Reply, unit: Unit, context: UnitContext): ByteString {
    if (reply === OK) {
      context.countReply(ENCODED_OK.length + 4);
      return ENCODED_OK;
    }
    let encoded = '';
    const writer = new ReplyWriter((bytes) => {
      // A piece is a tree of many short strings, which the garbage collector would have to keep.
      encoded += bytes.length < PIECE_BYTES ? bytes : copyOf(bytes);
      // The length of each reply takes up to four more bytes.
      const replyBytes = context.countReply(bytes.length + 4);
      // A large reply in the log would evict the sessions of other clients.
      if (replyBytes <= MAX_SHARED_READ_BYTES || this.#options.mode !== 'round') return;
      if (context.isRead) throw new Postponed('largeRead');
    });
    writer.protocol = unit.protocol;
    writer.write(reply);
    writer.flush();
    return encoded;
  }
}

/** The leader has encoded the effects itself, so a failure to decode them is not the client's. */
function asBug(error: unknown): unknown {
  if (!(error instanceof DecodeFailure)) return error;
  return new AssertionError(`the effects of a batch cannot be decoded: ${error.message}`, 'G11');
}

function call(args: Arguments, context: UnitContext): Reply {
  const command = findCommand(args[0]!);
  if (command === undefined) return errorReply(`ERR ${unknownCommand(args)}`);
  const problem = checkSignature(command, args);
  return problem === undefined ? context.call(command, args) : errorReply(`ERR ${problem}`);
}

function isLarge(reply: Reply): boolean {
  if (typeof reply === 'string') return reply.length > MAX_ENCODED_READ_BYTES;
  if (typeof reply !== 'object' || reply === null) return false;
  return ('kind' in reply && reply.kind === 'lazy') || heldBytesOf(reply) > MAX_ENCODED_READ_BYTES;
}
