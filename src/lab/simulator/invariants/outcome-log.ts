/**
 * Says what the decided log records about each command of a user's machine, and checks that all
 * nodes agree on which commands have failed (invariant 50). It shares no code with the nodes' own
 * reading of the records.
 */

import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { EFFECTS_LEVEL, OPERATOR_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { decodeCommand, isOutcomesEntry } from '../../../core/store/kv/operations/command-codec.ts';
import type { Command, CommandReply } from '../../../core/store/kv/operations/command.ts';
import type { RecordedOutcome } from '../../../core/store/kv/operations/machine.ts';
import { effectsOf } from '../../../core/store/kv/operations/recorded-effects.ts';
import { InvariantViolation } from './invariant-violation.ts';

export class OutcomeLog {
  readonly #decided: readonly Uint8Array[];
  readonly #listed = new Map<number, RecordedOutcome>();
  #whole = new Uint8Array();
  #readIdx = 0;
  #recordedIdx = 0;

  constructor(decided: readonly Uint8Array[]) {
    this.#decided = decided;
  }

  /** Applies the next entry to a reference replica. A node must have applied it already. */
  apply(machine: KvStateMachine, command: Command): CommandReply {
    const index = machine.appliedIdx;
    return machine.apply(index, command, this.#outcomeOf(index, command, machine.level));
  }

  #outcomeOf(index: number, command: Command, level: number): RecordedOutcome | undefined {
    const isCommand = 'operation' in command && command.operation.kind === 'apply';
    const hasState = command.kind === 'level' && command.level >= EFFECTS_LEVEL;
    if (!hasState && (!isCommand || level < OPERATOR_LEVEL)) return undefined;
    while (this.#readIdx < this.#decided.length) this.#read(this.#readIdx++);
    if (index >= this.#recordedIdx)
      throw new InvariantViolation(50, `entry ${index} was applied before its record was decided`);
    return this.#listed.get(index) ?? 'succeeded';
  }

  #read(index: number): void {
    const entry = this.#decided[index]!;
    const decoded = isOutcomesEntry(entry) ? decodeCommand(entry) : undefined;
    if (decoded?.ok !== true || decoded.value.kind !== 'outcomes') return;
    const { untilIdx, failures, effects } = decoded.value;
    if (effects !== undefined) {
      if (effects.offset === 0) this.#whole = new Uint8Array(effects.totalBytes);
      this.#whole.set(effects.bytes, effects.offset);
      if (effects.offset + effects.bytes.length < effects.totalBytes) return;
    }
    const listed = effects === undefined ? failures : effectsOf(this.#whole);
    const fromIdx = this.#recordedIdx;
    const isInRange = (at: number): boolean => at >= fromIdx && at < untilIdx;
    if (untilIdx <= fromIdx || untilIdx > index || !listed.every((each) => isInRange(each.index))) {
      const what = `does not continue from ${fromIdx}: ${JSON.stringify(decoded.value)}`;
      throw new InvariantViolation(50, `the record at ${index} ${what}`);
    }
    for (const each of listed) this.#listed.set(each.index, each);
    this.#recordedIdx = untilIdx;
  }
}

/** `expected` is the reply of a replica that follows the records. */
export function checkFailure(
  pid: number,
  index: number,
  reply: CommandReply,
  expected: CommandReply,
): void {
  if (hasFailed(reply) === hasFailed(expected)) return;
  const what = hasFailed(reply) ? 'failed' : 'succeeded';
  throw new InvariantViolation(50, `entry ${index} ${what} on node ${pid}, against its record`);
}

function hasFailed(reply: CommandReply): boolean {
  return reply.kind === 'executed' && reply.reply.kind.startsWith('threw');
}
