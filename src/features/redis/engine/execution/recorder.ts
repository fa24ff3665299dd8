/**
 * Measures the units that a node executes, for SLOWLOG, INFO and the log of discarded commands.
 *
 * A unit may be attempted several times, so its figures are added only when it has a result. The
 * clock is read once for each command of a client, and not for those that a script calls.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit } from '../batch/batch.ts';
import type { UnitResult } from '../batch/results.ts';
import { findCommand } from '../commands/table.ts';
import type { Arguments, Command } from '../model/command.ts';
import type { Rights } from '../model/rights.ts';
import { fullNameOf } from '../model/signature.ts';
import { excerptOfScript } from '../scripting/commands.ts';
import type { CommandCount } from '../statistics/command-counts.ts';
import { statisticsOf, type NodeStatistics } from '../statistics/node-statistics.ts';
import { MAX_LOGGED_ARGUMENTS, shortenCommand } from '../statistics/slow-log.ts';

export interface Discard {
  readonly command: string;
  /** The SHA-1 of the script, if the command names one. */
  readonly script: ByteString | undefined;
  readonly user: ByteString;
  readonly durationMs: number;
  readonly error: ByteString;
}

export interface RecorderOptions {
  /** See `Context.node`. */
  readonly node: object;
  readonly clock: { nowMs(): number };
  readonly wallMs: () => number;
  readonly nameOf: (user: number) => ByteString;
  readonly onDiscard: (discard: Discard) => void;
}

/** The calls of one command in the unit that is running. */
interface Pending {
  readonly name: string;
  readonly total: CommandCount;
  calls: number;
  durationMs: number;
  failedCalls: number;
}

/** A command of the unit itself. */
interface Call {
  readonly command: Command;
  readonly args: Arguments;
  readonly pending: Pending;
}

/** A reply that is sent in parts is never an error. */
type Outcome = UnitResult | { readonly kind: 'rest' };

/** With a threshold of 0, every command of a huge transaction is slow. */
const MAX_SLOW_COMMANDS_OF_UNIT = 1_024;
const SHORT_UNIT_MS = 0.1;
const SHA1 = /^[\da-f]{40}$/i;

export class Recorder {
  /** The caller keeps these equal to the stored settings. */
  slowerThanMs = Infinity;
  maxSlowCount = 0;

  readonly #options: RecorderOptions;
  readonly #statistics: NodeStatistics;
  readonly #pending = new Map<string, Pending>();
  readonly #touched: Pending[] = [];
  #slow: (Call & { readonly durationMs: number })[] = [];
  #unit: Unit | undefined;
  #call: Call | undefined;
  #unitStartMs = 0;
  #callStartMs = 0;
  /** When the previous unit of the batch ended, if that is as good as the start of the next. */
  #lastEndMs: number | undefined;
  #hitCount = 0;
  #missCount = 0;
  #expiredFieldCount = 0;
  #countsLookups = false;
  /** A command may look a key up several times in a row, for its value and for its TTL. */
  #lastKey: ByteString | undefined;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#statistics = statisticsOf(options.node);
  }

  beginBatch(): void {
    this.#lastEndMs = undefined;
  }

  /** Each call must be followed by one of `finish` and `abandon`. */
  begin(unit: Unit): void {
    this.#unit = unit.isUnlisted === true ? undefined : unit;
  }

  noteCall(command: Command, args: Arguments, isInScript: boolean): void {
    const unit = this.#unit;
    if (unit === undefined || (command.isInternal === true && command.standsFor === undefined))
      return;
    const pending = this.#pendingOf(nameOf(command, args, unit));
    pending.calls++;
    this.#countsLookups = command.access === 'read' && command.runsLua !== true && hasKeys(command);
    this.#lastKey = undefined;
    if (isInScript) return;
    const nowMs = this.#lastEndMs ?? this.#options.clock.nowMs();
    this.#lastEndMs = undefined;
    if (this.#call === undefined) this.#unitStartMs = nowMs;
    else this.#endCall(this.#call, nowMs);
    this.#call = { command, args, pending };
    this.#callStartMs = nowMs;
  }

  noteLookup(key: ByteString, isFound: boolean): void {
    if (!this.#countsLookups || key === this.#lastKey) return;
    this.#lastKey = key;
    if (isFound) this.#hitCount++;
    else this.#missCount++;
  }

  /** The unit has ended overdue fields of a hash before a clock entry did. */
  noteExpiredFields(count: number): void {
    this.#expiredFieldCount += count;
  }

  finish(outcome: Outcome, rights: Rights): void {
    const unit = this.#unit;
    const call = this.#call;
    if (unit === undefined || call === undefined) {
      this.abandon();
      return;
    }
    const nowMs = this.#options.clock.nowMs();
    const durationMs = nowMs - this.#unitStartMs;
    this.#endCall(call, nowMs);
    if (outcome.kind === 'transaction') this.#noteFailures(unit, outcome.replies);
    else if (outcome.kind === 'discarded') this.#noteDiscard(unit, call, outcome.error, durationMs);
    else if (outcome.kind === 'reply' && isError(outcome.reply)) call.pending.failedCalls++;
    this.#addCounts(unit);
    if (outcome.kind !== 'discarded') this.#statistics.expiredFieldCount += this.#expiredFieldCount;
    if (durationMs >= this.slowerThanMs) this.#logSlow(unit, rights, durationMs);
    this.abandon();
    // After a long unit, copying its large result could take long too.
    if (durationMs < SHORT_UNIT_MS) this.#lastEndMs = nowMs;
  }

  /** Forgets the unit, which will run again. */
  abandon(): void {
    for (let pending; (pending = this.#touched.pop()) !== undefined;) {
      pending.calls = pending.durationMs = pending.failedCalls = 0;
    }
    if (this.#slow.length > 0) this.#slow = [];
    this.#unit = this.#call = this.#lastKey = this.#lastEndMs = undefined;
    this.#hitCount = this.#missCount = this.#expiredFieldCount = 0;
    this.#countsLookups = false;
  }

  #pendingOf(name: string): Pending {
    let pending = this.#pending.get(name);
    if (pending === undefined) {
      pending = {
        name,
        total: this.#statistics.commands.of(name),
        calls: 0,
        durationMs: 0,
        failedCalls: 0,
      };
      this.#pending.set(name, pending);
    }
    if (pending.calls === 0) this.#touched.push(pending);
    return pending;
  }

  #endCall(call: Call, nowMs: number): void {
    const durationMs = nowMs - this.#callStartMs;
    call.pending.durationMs += durationMs;
    if (durationMs < this.slowerThanMs) return;
    this.#slow.push({ ...call, durationMs });
    if (this.#slow.length > MAX_SLOW_COMMANDS_OF_UNIT) this.#slow.shift();
  }

  #noteFailures(unit: Unit, replies: readonly ByteString[]): void {
    for (let at = 0; at < replies.length; at++) {
      if (!isError(replies[at]!)) continue;
      const args = unit.commands[at]!;
      const command = findCommand(args[0]!);
      const pending = command && this.#pending.get(nameOf(command, args, unit));
      if (pending !== undefined && pending.calls > 0) pending.failedCalls++;
    }
  }

  #noteDiscard(unit: Unit, call: Call, error: ByteString, durationMs: number): void {
    const { command, args, pending } = call;
    pending.failedCalls++;
    const isNamed = command.script?.takes === 'sha1' && SHA1.test(args[1]!);
    this.#options.onDiscard({
      command: unit.isTransaction ? `exec, at ${pending.name}` : pending.name,
      script: isNamed ? args[1] : undefined,
      user: this.#options.nameOf(unit.user),
      durationMs,
      error,
    });
  }

  /** The later attempts of a blocked command add only their time. */
  #addCounts({ isRetry }: Unit): void {
    const statistics = this.#statistics;
    for (const { total, calls, durationMs, failedCalls } of this.#touched) {
      if (!isRetry) total.calls += calls;
      total.durationMs += durationMs;
      total.failedCalls += failedCalls;
    }
    if (isRetry) return;
    statistics.hitCount += this.#hitCount;
    statistics.missCount += this.#missCount;
  }

  /** A transaction that is slow only as a whole is logged as EXEC, followed by its commands. */
  #logSlow(unit: Unit, rights: Rights, unitMs: number): void {
    const { wallMs, nameOf: nameOfUser } = this.#options;
    const { user } = unit;
    const caller = { user, rights, userName: nameOfUser(user), unixMs: Math.max(0, wallMs()) };
    const add = (args: Arguments, durationMs: number): void =>
      this.#statistics.slowLog.add({ ...caller, args, durationMs }, this.maxSlowCount);
    for (const call of this.#slow) add(this.#asSent(call, unit), call.durationMs);
    if (this.#slow.length > 0) return;
    const first = unit.commands
      .slice(0, MAX_LOGGED_ARGUMENTS)
      .flatMap((args) => args.slice(0, MAX_LOGGED_ARGUMENTS));
    const count = unit.commands.reduce((sum, { length }) => sum + length, 1);
    add(shortenCommand(['EXEC', ...first], count), unitMs);
  }

  /** Returns the shortened command in the form in which its client sent it. */
  #asSent({ command, args }: Call, unit: Unit): Arguments {
    const { script, standsFor } = command;
    const words = shortenCommand(args);
    if (standsFor !== undefined) return words.with(0, standsFor);
    if (script?.takes !== 'sha1' || unit.hadBodies !== true) return words;
    const excerpt = excerptOfScript(this.#options.node, args[1]!);
    return excerpt === undefined ? words : words.with(0, script.twin).with(1, excerpt);
  }
}

/** A gateway turns EVAL into EVALSHA and back, depending on what the leader has cached. */
function nameOf(command: Command, args: Arguments, { hadBodies }: Unit): string {
  const { script, standsFor } = command;
  if (script === undefined) return standsFor ?? fullNameOf(command, args);
  return (script.takes === 'body') === (hadBodies === true) ? command.name : script.twin;
}

function hasKeys({ keys, movableKeys }: Command): boolean {
  return keys[0] > 0 || movableKeys !== undefined;
}

function isError(reply: ByteString): boolean {
  return reply.startsWith('-');
}
