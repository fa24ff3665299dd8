/** Reads the successful commands of a user's machine back from the log, with their recorded results. */

import { EFFECTS_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { isOperationEntry } from '../../../core/store/kv/operations/command-codec.ts';
import { isEffect } from '../../../core/store/kv/operations/machine.ts';
import type { DecidedLog } from '../../../core/node/replica/ports/consensus.ts';
import { decodeEntry } from '../../../core/node/replica/outcomes/decode-entry.ts';
import { RecordedOutcomes } from '../../../core/node/replica/outcomes/recorded-outcomes.ts';

const READ_BYTES = 16 * 1_024;

/** The command and the result are encoded. */
export interface LoggedCommand {
  readonly index: number;
  readonly command: string;
  readonly result: string;
}

export class AppliedCommands {
  readonly #log: DecidedLog;
  readonly #effectsFromIdx: number;
  /** Stands in for a state machine that has applied the entries which were read. */
  readonly #cursor: { appliedIdx: number; readonly level: number };
  readonly #outcomes: RecordedOutcomes;

  /** `effectsFromIdx` is the index of the entry of feature level 10. */
  constructor(log: DecidedLog, fromIdx: number, effectsFromIdx: number) {
    this.#log = log;
    this.#effectsFromIdx = effectsFromIdx;
    this.#cursor = { appliedIdx: fromIdx, level: EFFECTS_LEVEL };
    this.#outcomes = new RecordedOutcomes({ consensus: log, stateMachine: this.#cursor });
  }

  get nextIdx(): number {
    return this.#cursor.appliedIdx;
  }

  /**
   * Reads some of the entries below `appliedIdx`. Returns undefined if it would have to skip a command,
   * because the log is compacted, or has no result for it (F19).
   */
  read(appliedIdx: number): LoggedCommand[] | undefined {
    const cursor = this.#cursor;
    if (cursor.appliedIdx < this.#log.getCompactedIdx()) return undefined;
    const count = Math.min(appliedIdx, this.#outcomes.applicableIdx()) - cursor.appliedIdx;
    const found: LoggedCommand[] = [];
    for (const entry of this.#log.readDecided(cursor.appliedIdx, READ_BYTES).slice(0, count)) {
      const index = cursor.appliedIdx++;
      const outcome = this.#outcomes.take(index);
      const decoded = isOperationEntry(entry) ? decodeEntry(entry, index) : undefined;
      if (decoded === undefined || !('operation' in decoded)) continue;
      if (decoded.operation.kind !== 'apply') continue;
      if (index < this.#effectsFromIdx) return undefined;
      // A repeated request has no effect of its own.
      if (isEffect(outcome) && outcome.reply.kind === 'applied')
        found.push({ index, command: decoded.operation.command, result: outcome.reply.result });
    }
    return found;
  }
}
