/**
 * The state of a user's machine, on which commands run atomically: a command that throws changes
 * nothing, even if it had modified the state before (F2).
 *
 * The state is a mutable object that cannot be copied cheaply. So this class keeps an encoded
 * checkpoint and a journal of the commands since, and undoes a failed command by replaying the
 * journal on the checkpoint. A new checkpoint is taken when the journal has outgrown the last one,
 * which keeps the average cost of a successful command constant. A failed command costs time in
 * proportion to the size of the state.
 *
 * From feature level 7 on, only the leader finds out whether a command throws, on a copy of the
 * state. All nodes then run just the commands that have succeeded there (F6).
 *
 * Most commands that throw do so before they change anything. Once one has thrown, that copy
 * therefore probes each command first (`write-probe.ts`). The real run still decides the outcome. It
 * needs no rollback if the probe threw the same message before any write (F8).
 */

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { escapeControls } from '../../../core/base/text.ts';
import {
  MAX_MACHINE_MESSAGE_LENGTH,
  checkMachineData,
} from '../../../core/store/kv/operations/machine.ts';
import type { OperationReply } from '../../../core/store/kv/operations/replies.ts';
import { decodeData, encodeData, type Purpose } from './data-codec.ts';
import type { AnyMachine, ApplyContext } from './machine.ts';
import { NotData } from '../../../core/base/codec/tagged-json.ts';
import type { DecodeCommand } from './parsed-commands.ts';
import { WriteProbe } from './write-probe.ts';

export type Outcome = Extract<OperationReply, { kind: 'applied' | 'threw' }>;

export interface Attempt {
  readonly outcome: Outcome;
  /** Whether the command has thrown, and may have changed the state before. */
  readonly needsRollback: boolean;
}

/** What a command weighs in the journal besides its text, in characters. */
const JOURNAL_OVERHEAD = 32;
/** A small state gets a checkpoint at the latest when the journal weighs this much. */
const MIN_JOURNAL_WEIGHT = 32 * 1_024;
const MAX_QUOTED_COMMAND_LENGTH = 200;
/** Every probe may read this many values. Further reads are taken from the credit. */
const FREE_PROBE_READS = 256;
/** A read of a probe takes about as long as the rollback of this many characters of the state. */
const CHARACTERS_PER_PROBE_READ = 8;

export class MachineState {
  readonly #machine: AnyMachine;
  readonly #decodeCommand: DecodeCommand;
  #state: object;
  #checkpoint: string;
  /** The index of the last command that this object has put into its checkpoint. */
  #checkpointIdx = -1;
  #commands: string[] = [];
  #contexts: ApplyContext[] = [];
  #journalWeight = 0;
  /**
   * Doubles up to `MIN_JOURNAL_WEIGHT`. The first checkpoints come early, so that a state that
   * cannot be encoded is reported during development and not at the first snapshot.
   */
  #minWeight = JOURNAL_OVERHEAD;
  /** `distrusted` means that `apply` has once behaved differently in a probe than on the state. */
  #probing: 'unneeded' | 'on' | 'distrusted' = 'unneeded';
  /**
   * How many more reads the probes may make. Each command that throws renews it to the cost of one
   * rollback, so probes of commands that scan the state never cost much more than they can save.
   */
  #probeCredit = 0;
  #lastResult: unknown;

  /** Starts from an encoded state, or else from the initial one. Throws `OMNIKV_INVALID_MACHINE`. */
  constructor(machine: AnyMachine, encoded?: string, decodeCommand: DecodeCommand = decodeData) {
    this.#machine = machine;
    this.#decodeCommand = decodeCommand;
    this.#checkpoint =
      encoded ??
      this.#encode(
        this.#create('initial', () => machine.initial()),
        'initial',
      );
    // The initial state is decoded too, so that nodes in one process never share an object.
    this.#state = this.restore(this.#checkpoint);
  }

  /** The live state. The caller must neither change nor keep it. */
  get current(): object {
    return this.#state;
  }

  /** What the last successful command returned. It may be a part of the live state. */
  get lastResult(): unknown {
    return this.#lastResult;
  }

  /** The length of the encoded state at the last checkpoint. */
  get checkpointLength(): number {
    return this.#checkpoint.length;
  }

  /** Encodes the current state, or a copy of it. Throws `OMNIKV_INVALID_MACHINE`. */
  encode(state = this.#state): string {
    return this.#encode(state, 'state');
  }

  /** Like `encode`, but also shortens the next rollback. */
  checkpoint(): string {
    if (this.#commands.length === 0) return this.#checkpoint;
    this.#checkpoint = this.encode();
    this.#checkpointIdx = this.#contexts.at(-1)!.index;
    this.#commands = [];
    this.#contexts = [];
    this.#journalWeight = 0;
    this.#minWeight = Math.min(2 * this.#minWeight, MIN_JOURNAL_WEIGHT);
    return this.#checkpoint;
  }

  /** Changes a state that has run no command yet. Throws `OMNIKV_INVALID_MACHINE`. */
  amend(change: (state: object) => void): void {
    change(this.#state);
    this.#checkpoint = this.encode();
    this.#state = this.restore(this.#checkpoint);
  }

  /** Runs an encoded command. Throws `OMNIKV_INVALID_MACHINE` if the node cannot continue. */
  run(command: string, context: ApplyContext): Outcome {
    const outcome = this.#outcomeOf(command, context);
    if (outcome.kind === 'threw') this.rollBack();
    else this.#checkpointIfDue();
    return outcome;
  }

  /**
   * Runs a command that the log records as a success. If it throws here, this throws
   * `OMNIKV_COMMAND_DIVERGED`, and the state must not be used again (F7).
   */
  runSucceeded(command: string, context: ApplyContext): Outcome {
    let result: string;
    try {
      result = this.#runAndJournal(command, context);
    } catch (cause) {
      const isLong = command.length > MAX_QUOTED_COMMAND_LENGTH;
      const quoted = isLong ? `${command.slice(0, MAX_QUOTED_COMMAND_LENGTH)}...` : command;
      const message = `machine ${this.#machine.name} threw on this node at log index ${context.index}, where the cluster has accepted the command ${quoted}: ${messageOf(cause)}`;
      throw new OmnikvError('OMNIKV_COMMAND_DIVERGED', escapeControls(message), { cause });
    }
    this.#checkpointIfDue();
    return { kind: 'applied', result };
  }

  /** Runs a command, and takes no checkpoint. The caller must call `rollBack` if it is needed. */
  attempt(command: string, context: ApplyContext): Attempt {
    const expected = this.#probe(command, context);
    const outcome = this.#outcomeOf(command, context);
    const message = outcome.kind === 'threw' ? outcome.message : undefined;
    if (expected !== undefined && expected !== message) this.#probing = 'distrusted';
    if (message === undefined) return { outcome, needsRollback: false };
    if (this.#probing === 'unneeded') this.#probing = 'on';
    this.#probeCredit = this.#checkpoint.length / CHARACTERS_PER_PROBE_READ;
    return { outcome, needsRollback: message !== expected };
  }

  /** Takes back the command that `attempt` has just accepted. The caller must call `rollBack`. */
  retractLast(): void {
    this.#commands.pop();
    this.#contexts.pop();
  }

  /**
   * Whether `attempt` would ask for a rollback. This runs the command without journaling it, so the
   * caller must call `rollBack` afterwards.
   */
  forecastsRollback(command: string, context: ApplyContext): boolean {
    if (this.#probe(command, context) !== undefined) return false;
    try {
      encodeResult(this.applyTo(this.#state, command, context));
      return false;
    } catch {
      return true;
    }
  }

  /** Returns the message with which the command throws before its first write, if that is known. */
  #probe(command: string, context: ApplyContext): string | undefined {
    if (this.#probing !== 'on') return undefined;
    const probe = new WriteProbe(FREE_PROBE_READS + Math.max(0, this.#probeCredit));
    const run = (view: object): void => {
      // A promise may still write later, so it must not count as a rejection before any write.
      discardIfThenable(this.#call(view, command, context));
    };
    const message = probe.rejectionOf(this.#state, run, messageOf);
    this.#probeCredit -= Math.max(0, probe.readCount - FREE_PROBE_READS);
    return message;
  }

  #outcomeOf(command: string, context: ApplyContext): Outcome {
    try {
      return { kind: 'applied', result: this.#runAndJournal(command, context) };
    } catch (error) {
      return { kind: 'threw', message: messageOf(error) };
    }
  }

  /**
   * Shortens the journal without encoding the state. `original` must have run the same commands as
   * this copy of it, or fewer.
   */
  shareCheckpoint(original: MachineState): void {
    const index = original.#checkpointIdx;
    if (index <= this.#checkpointIdx) return;
    const count = this.#contexts.findLastIndex((context) => context.index <= index) + 1;
    this.#checkpoint = original.#checkpoint;
    this.#checkpointIdx = index;
    this.#commands = this.#commands.slice(count);
    this.#contexts = this.#contexts.slice(count);
  }

  /** Returns the encoded result. */
  #runAndJournal(command: string, context: ApplyContext): string {
    this.#lastResult = this.applyTo(this.#state, command, context);
    const result = encodeResult(this.#lastResult);
    this.#commands.push(command);
    this.#contexts.push(context);
    this.#journalWeight += JOURNAL_OVERHEAD + command.length;
    return result;
  }

  #checkpointIfDue(): void {
    if (this.#journalWeight >= Math.max(this.#minWeight, this.#checkpoint.length))
      this.checkpoint();
  }

  /** Runs a command on any copy of the state, without the journal. */
  applyTo(state: object, command: string, context: ApplyContext): unknown {
    const result = this.#call(state, command, context);
    if (!discardIfThenable(result)) return result;
    // Whatever the promise does later, it does to a state object that the rollback has discarded.
    throw new Error('apply returned a promise, but it must be synchronous');
  }

  #call(state: object, command: string, { index, nowMs, wallMs }: ApplyContext): unknown {
    // `apply` may keep or change its arguments, so it never gets the journal's own context.
    return this.#machine.apply(state, this.#decodeCommand(command, index), {
      index,
      nowMs,
      wallMs,
    });
  }

  /** Undoes what a command has changed before it threw. Throws `OMNIKV_INVALID_MACHINE`. */
  rollBack(): void {
    this.#state = this.restore(this.#checkpoint);
    try {
      this.#commands.forEach((command, at) =>
        this.applyTo(this.#state, command, this.#contexts[at]!),
      );
    } catch (cause) {
      const what = `is not deterministic: a command that had succeeded threw when it ran again: ${reasonOf(cause)}`;
      throw this.#invalid(what, cause);
    }
    this.checkpoint();
  }

  #encode(state: object, purpose: Purpose): string {
    const machine = this.#machine;
    try {
      return encodeData(machine.save === undefined ? state : machine.save(state), purpose);
    } catch (cause) {
      const root = machine.save === undefined ? 'state' : 'save(state)';
      const reason = cause instanceof NotData ? cause.describe(root) : reasonOf(cause);
      throw this.#invalid(`has a state that cannot be saved: ${reason}`, cause);
    }
  }

  /** Returns a new copy of an encoded state. Throws `OMNIKV_INVALID_MACHINE`. */
  restore(encoded: string): object {
    const machine = this.#machine;
    const saved = decodeData(encoded);
    return this.#create('restore', () => (machine.restore ? machine.restore(saved) : saved));
  }

  #create(name: 'initial' | 'restore', create: () => unknown): object {
    let state: unknown;
    try {
      state = create();
    } catch (cause) {
      throw this.#invalid(`threw in ${name}(): ${reasonOf(cause)}`, cause);
    }
    if (typeof state === 'object' && state !== null) return state;
    const found = state === null ? 'null' : typeof state;
    throw this.#invalid(
      `got ${found} from ${name}(). The state must be an object, such as { count: 0 }, because apply changes it in place`,
    );
  }

  #invalid(what: string, cause?: unknown): OmnikvError {
    const message = `machine ${this.#machine.name} ${what}`;
    return new OmnikvError('OMNIKV_INVALID_MACHINE', message, { cause });
  }
}

export function encodeResult(result: unknown): string {
  const text = encodeData(result);
  const violation = checkMachineData('result', text);
  if (violation !== undefined) throw new Error(violation.message);
  return text;
}

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';
}

/** Returns whether the value is a promise, whose rejection then goes unreported. */
export function discardIfThenable(value: unknown): boolean {
  if (!isThenable(value)) return false;
  value.then(undefined, () => undefined);
  return true;
}

/** The message is stored with the session, so it must be short and valid Unicode. */
export function messageOf(thrown: unknown): string {
  let message: string;
  try {
    // The message of an error can be set to any value.
    const reason: unknown =
      thrown instanceof NotData ? thrown.describe('result') : reasonOf(thrown);
    message = String(reason);
  } catch {
    message = 'apply threw a value that has no string form';
  }
  return Buffer.from(message.slice(0, MAX_MACHINE_MESSAGE_LENGTH)).toString();
}
