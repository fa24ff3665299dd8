/**
 * Reads ahead in the decided log of a user's machine, to find the record of each command's outcome.
 *
 * Invariant: from feature level 7 on, a node applies a command only when a decided record covers it,
 * and then does what the record says (F6). All nodes thus agree on which commands have failed, even
 * if they run different code. From level 10 on, the record also says what each command has done (F16),
 * and the entry of that level needs a record too, which holds the whole state.
 *
 * A record follows the commands that it covers. A snapshot therefore needs no records: those for
 * later commands are in the log after it. `test/fixtures/machine-1` has a log without records.
 */

import { assertRule } from '../../../base/assert.ts';
import { Fifo } from '../../../base/fifo.ts';
import { EFFECTS_LEVEL, OPERATOR_LEVEL } from '../../../store/kv/model/format-constants.ts';
import {
  isLevelEntry,
  isOperationEntry,
  isOutcomesEntry,
} from '../../../store/kv/operations/command-codec.ts';
import type {
  OutcomeRecord,
  RecordedChecks,
  RecordedEffect,
  RecordedFailure,
  RecordedOutcome,
} from '../../../store/kv/operations/machine.ts';
import { PieceJoiner } from '../../../store/kv/operations/recorded-effects.ts';
import { decodeEntry } from './decode-entry.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { StateMachine } from '../ports/state-machine.ts';

const READ_BYTES = 16 * 1_024;

export interface RecordedOutcomesOptions {
  readonly consensus: Pick<Consensus, 'getDecidedIdx' | 'readDecided'>;
  readonly stateMachine: Pick<StateMachine, 'appliedIdx' | 'level'>;
}

export class RecordedOutcomes {
  readonly #options: RecordedOutcomesOptions;
  /** The entries below this index have been read. */
  #readIdx = 0;
  /** Commands need a record from this index on. It is Infinity below level 7. */
  #recordsFromIdx = Infinity;
  /** The index after the last command that was read and needs a record. */
  #commandsEndIdx = 0;
  /** No entry below this index lacks its record. */
  #applicableIdx = 0;
  /** The failures and effects of the entries that are not applied yet, by index. */
  readonly #listed = new Map<number, RecordedFailure | RecordedEffect>();
  #pieces = new PieceJoiner();
  /** The checksums of those commands, in the order of the log. */
  #checks = new Fifo<RecordedChecks>();
  /** The last checksums that were read and that include a state. */
  #withLastState: RecordedChecks | undefined;

  constructor(options: RecordedOutcomesOptions) {
    this.#options = options;
  }

  /**
   * Returns an index below which entries may be applied. It equals the applied index only if the
   * decided log allows nothing more. No snapshot may be loading.
   */
  applicableIdx(): number {
    const { consensus, stateMachine } = this.#options;
    const { appliedIdx } = stateMachine;
    if (appliedIdx > this.#applicableIdx) this.#continueAfterSnapshot();
    while (this.#applicableIdx === appliedIdx && this.#readIdx < consensus.getDecidedIdx()) {
      for (const entry of consensus.readDecided(this.#readIdx, READ_BYTES)) this.#read(entry);
    }
    return this.#applicableIdx;
  }

  /** Whether the decided log has reached a level that needs records, which may not be applied yet. */
  get needsRecords(): boolean {
    return this.#recordsFromIdx < Infinity;
  }

  /** Returns the outcome for the entry that is applied next, or undefined below level 7. */
  take(index: number): RecordedOutcome | undefined {
    assertRule(index < this.#applicableIdx, 'F6', 'a command is applied only with its record');
    if (index < this.#recordsFromIdx) return undefined;
    const listed = this.#listed.size === 0 ? undefined : this.#listed.get(index);
    if (listed === undefined) return this.#successAt(index);
    this.#listed.delete(index);
    return listed;
  }

  #successAt(index: number): RecordedOutcome {
    const queue = this.#checks;
    while (queue.length > 0 && endIdxOf(queue.at(0)!) <= index) queue.shift();
    const checks = queue.length > 0 ? queue.at(0) : undefined;
    if (checks === undefined || index < checks.fromIdx) return 'succeeded';
    const { revision, fromIdx, results, state } = checks;
    // A replay would be slow if it compared every state, so a later one that was read ahead replaces it.
    const last = this.#withLastState;
    const isCompared = state?.index === index && (last === checks || last?.revision !== revision);
    return { revision, result: results[index - fromIdx]!, state: isCompared ? state : undefined };
  }

  #continueAfterSnapshot(): void {
    const { appliedIdx, level } = this.#options.stateMachine;
    this.#readIdx = this.#commandsEndIdx = this.#applicableIdx = appliedIdx;
    this.#recordsFromIdx = level >= OPERATOR_LEVEL ? appliedIdx : Infinity;
    this.#listed.clear();
    this.#pieces = new PieceJoiner();
    this.#checks = new Fifo();
  }

  #read(entry: Uint8Array): void {
    const index = this.#readIdx++;
    if (isOperationEntry(entry)) {
      if (index >= this.#recordsFromIdx) this.#commandsEndIdx = index + 1;
    } else if (isOutcomesEntry(entry) || isLevelEntry(entry)) {
      const command = decodeEntry(entry, index);
      if (command.kind === 'outcomes') this.#add(command);
      else if (command.kind === 'level' && command.level >= EFFECTS_LEVEL) {
        this.#recordsFromIdx = Math.min(this.#recordsFromIdx, index);
        this.#commandsEndIdx = index + 1;
      } else if (command.kind === 'level' && command.level >= OPERATOR_LEVEL)
        this.#recordsFromIdx = Math.min(this.#recordsFromIdx, index + 1);
    }
    if (this.#commandsEndIdx <= this.#applicableIdx) this.#applicableIdx = index + 1;
  }

  /** The first record after a snapshot may also cover commands that are in the snapshot. */
  #add({ untilIdx, failures, checks, effects }: OutcomeRecord): void {
    const listed = effects === undefined ? failures : this.#pieces.add(effects);
    if (listed === undefined) return;
    if (checks !== undefined) this.#checks.push(checks);
    if (checks?.state !== undefined) this.#withLastState = checks;
    for (const each of listed) {
      if (each.index >= this.#applicableIdx) this.#listed.set(each.index, each);
    }
    this.#applicableIdx = Math.max(this.#applicableIdx, untilIdx);
  }
}

function endIdxOf({ fromIdx, results }: RecordedChecks): number {
  return fromIdx + results.length;
}
