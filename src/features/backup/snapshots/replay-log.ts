/** Replays the log of a stopped node, of the store or of a user's machine, without changing a file. */

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { snapshotFile } from '../../../core/log/storage/directory/data-directory.ts';
import { EMPTY_STATE } from '../../../core/log/storage/format/stored-state.ts';
import { inspectLog, type InspectedItem } from '../../../core/log/storage/inspection.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import type { StoredState } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { RecordedOutcomes } from '../../../core/node/replica/outcomes/recorded-outcomes.ts';
import { nextTurn } from './ended.ts';
import { readSnapshot } from './read-snapshot.ts';

type LogRecord = Extract<InspectedItem, { kind: 'record' }>;

/** Yields every log record. A torn tail is normal after a crash; any other damage throws. */
export async function* recordsOf(path: string, fromIdx = 0): AsyncGenerator<LogRecord, void> {
  for (const item of inspectLog({ fileSystem, path }, fromIdx)) {
    if (item.kind === 'problem') throw damaged(item.what, item.isShort && [WITHOUT_LOCK]);
    if (item.kind === 'segment') await nextTurn();
    if (item.kind === 'record') yield item;
  }
}

export async function finalStateOf(path: string): Promise<StoredState> {
  let state = EMPTY_STATE;
  for await (const record of recordsOf(path)) ({ state } = record);
  return state;
}

/**
 * Applies all accepted entries to a new state machine, and returns the size of all entries that
 * the state reflects. `state` is the log's final state. The last commands of a user's machine are
 * left out if the log lacks their outcomes, because the leader may have rejected them (F6).
 */
export async function replayLog(
  path: string,
  state: StoredState,
  stateMachine: KvStateMachine,
): Promise<number> {
  const replay = new Replay(path, state.snapshotIdx, stateMachine);
  for await (const { record, state: then } of recordsOf(path)) {
    if (record.kind !== 'batch') continue;
    for (const operation of record.operations) {
      if (operation.kind === 'appendOnPrefix') replay.append(operation.fromIdx, operation.entries);
    }
    replay.applyBelow(then.decidedIdx);
  }
  replay.applyBelow(state.acceptedIdx);
  if (replay.decidedIdx !== state.acceptedIdx) throw damaged(`${path}: entries are missing`);
  return replay.loggedBytes;
}

/** Applies entries as soon as they are decided, so that a long log is never held in memory. */
class Replay {
  /** The entries below this index have been read, and count as decided. */
  decidedIdx: number;
  loggedBytes = 0;
  /** The accepted entries from `appliedIdx` onwards. */
  #waiting: Uint8Array[] = [];
  readonly #path: string;
  readonly #stateMachine: KvStateMachine;
  readonly #outcomes: RecordedOutcomes | undefined;

  constructor(path: string, snapshotIdx: number, stateMachine: KvStateMachine) {
    this.#path = path;
    this.#stateMachine = stateMachine;
    this.decidedIdx = snapshotIdx;
    if (stateMachine.machineName !== undefined) {
      const consensus = {
        getDecidedIdx: () => this.decidedIdx,
        readDecided: (fromIdx: number) => this.#between(fromIdx, this.decidedIdx),
      };
      this.#outcomes = new RecordedOutcomes({ consensus, stateMachine });
    }
    if (snapshotIdx === 0) return;
    for (const { part } of readSnapshot(fileSystem, snapshotFile(path, snapshotIdx))) {
      if (part.kind === 'head') this.loggedBytes = part.loggedBytes;
      if (part.kind !== 'end') stateMachine.load(part);
    }
    stateMachine.endLoading(snapshotIdx);
  }

  /** Replaces the entries from `fromIdx` onwards, skipping any that are already applied. */
  append(fromIdx: number, entries: readonly Uint8Array[]): void {
    const at = fromIdx - this.#stateMachine.appliedIdx;
    if (at > this.#waiting.length) return;
    this.#waiting = [
      ...this.#waiting.slice(0, Math.max(at, 0)),
      ...entries.slice(Math.max(-at, 0)),
    ];
  }

  applyBelow(idx: number): void {
    const stateMachine = this.#stateMachine;
    const fromIdx = stateMachine.appliedIdx;
    const endIdx = Math.min(idx, fromIdx + this.#waiting.length);
    if (endIdx <= this.decidedIdx) return;
    this.decidedIdx = endIdx;
    const entries = this.#between(fromIdx, this.#outcomes?.applicableIdx() ?? endIdx);
    for (const entry of entries) {
      const command = decodeCommand(entry);
      if (!command.ok) throw damaged(`${this.#path}: ${command.error.reason}`);
      const index = stateMachine.appliedIdx;
      stateMachine.apply(index, command.value, this.#outcomes?.take(index));
      this.loggedBytes += entry.length;
    }
    this.#waiting = this.#waiting.slice(entries.length);
  }

  #between(fromIdx: number, toIdx: number): readonly Uint8Array[] {
    const { appliedIdx } = this.#stateMachine;
    return this.#waiting.slice(fromIdx - appliedIdx, toIdx - appliedIdx);
  }
}

const WITHOUT_LOCK = advice`To use this log without the writes at its missing end, copy its node's directory to a new directory COPY, delete COPY/LOCK, and name it in ${omnikv`restore --from COPY`}`;

function damaged(message: string, more: readonly Advice[] = []): OmnikvError {
  return new OmnikvError('OMNIKV_CORRUPT_DATA', message, {
    suggestions: [
      'Name the data directory of another node of that cluster, or use a backup.',
      ...more,
    ],
  });
}
