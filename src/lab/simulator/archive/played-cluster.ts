/**
 * A cluster as an archiver sees it. It plays the end of a decided log again, and then writes keys of
 * its own. Unlike the simulated nodes, it can go back to older disks, which breaks their invariants.
 */

import { assert } from '../../../core/base/assert.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { Command } from '../../../core/store/kv/operations/command.ts';
import { decodeCommand, encodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { SnapshotEncoder } from '../../../core/store/wire/snapshot-codec.ts';
import type { LogPage, Task } from '../../../features/backup/archive/model/ports.ts';
import type { EventQueue } from '../base/event-queue.ts';
import type { Prng } from '../base/prng.ts';
import { FIRST_WALL_MS } from '../node/host-clocks.ts';
import { hasWriteFrom } from './data-changes.ts';

const PLAYED_COUNT = 100;
const KEY_COUNT = 30;

/** The cluster's state just before the writes of one instant. */
export interface Instant {
  readonly trueMs: number;
  readonly idx: number;
  readonly digest: string;
  /** The end of the last put of a key before the instant. */
  readonly writtenIdx: number;
  /** Whether the cluster has since gone back to an earlier state. */
  isUndone: boolean;
}

export class PlayedCluster {
  readonly clusterId = '0123456789abcdef0123456789abcdef';
  readonly instants: Instant[] = [];
  /** The digests of all states that the cluster has had. */
  readonly digests = new Set<string>();
  stateMachine = new KvStateMachine();
  clockErrorMs = 0;
  /** Whether stamps never fall, as below feature level 6. */
  holdsStamps = false;
  isReachable = true;
  keepFromIdx = 0;
  readonly #queue: EventQueue;
  readonly #prng: Prng;
  readonly #log: Uint8Array[] = [];
  #script: Command[];
  #compactedIdx = 0;
  #connectionCount = 0;
  #stampMs = 0;
  #writtenIdx = 0;

  constructor(queue: EventQueue, prng: Prng, decided: readonly Uint8Array[]) {
    this.#queue = queue;
    this.#prng = prng;
    const commands = decided.map(commandOf);
    const at = commands.findIndex(
      (command, idx) => isTimed(command) && idx >= commands.length - PLAYED_COUNT,
    );
    this.#script = at < 0 ? [] : commands.splice(at);
    for (const command of commands) this.#append(command);
    this.write();
  }

  /** The run begins after every time in the played log. */
  get trueMs(): number {
    return 2 * FIRST_WALL_MS + Math.floor(this.#queue.nowUs / 1_000);
  }

  get log(): readonly Uint8Array[] {
    return this.#log;
  }

  /** Decides an entry with the time, and the writes that follow it. */
  write(): void {
    const { appliedIdx: idx } = this.stateMachine;
    this.instants.push({
      trueMs: this.trueMs,
      idx,
      digest: this.stateMachine.digest(),
      writtenIdx: this.#writtenIdx,
      isUndone: false,
    });
    const next = this.#script.findIndex((command, at) => at > 0 && isTimed(command));
    const played = this.#script.splice(0, next < 0 ? Infinity : next);
    for (const command of played.length > 0 ? played : this.#drawWrites()) {
      let wallMs = this.trueMs + this.clockErrorMs;
      if (command.kind === 'stamp')
        wallMs = this.#stampMs = Math.max(wallMs, this.holdsStamps ? this.#stampMs : 0);
      this.#append(isTimed(command) ? { ...command, wallMs } : command);
      this.digests.add(this.stateMachine.digest());
    }
    if (played.length === 0) this.#writtenIdx = this.#log.length;
    this.#compactedIdx = Math.max(this.#compactedIdx, Math.min(idx, this.keepFromIdx));
  }

  hasWriteBetween(fromIdx: number, toIdx: number): boolean {
    return hasWriteFrom(this.#log.slice(0, toIdx).map(commandOf), fromIdx);
  }

  reconnect(): void {
    this.#connectionCount += 1;
  }

  /** The nodes reach their bound, and keep only the last writes. */
  dropKeptLog(): void {
    this.#compactedIdx = Math.max(
      this.#compactedIdx,
      this.instants.findLast(({ isUndone }) => !isUndone)!.idx,
    );
  }

  /** Goes back to disks that lack the last instants. */
  rollBack(instantCount: number): void {
    const undone = this.instants
      .filter(({ isUndone }, at) => !isUndone && at > 0)
      .slice(-instantCount);
    if (undone.length === 0) return;
    for (const instant of undone) instant.isUndone = true;
    const kept = this.#log.splice(0).slice(0, undone[0]!.idx);
    this.stateMachine = new KvStateMachine();
    for (const entry of kept) this.#append(commandOf(entry));
    this.#script = [];
    this.#stampMs = this.stateMachine.stampMs;
    this.#writtenIdx = undone[0]!.writtenIdx;
    this.#compactedIdx = this.keepFromIdx = 0;
    this.reconnect();
  }

  *readLog(fromIdx: number): Task<LogPage> {
    yield* this.#travel();
    const page = {
      entries:
        fromIdx < this.#compactedIdx
          ? []
          : this.#log.slice(fromIdx, fromIdx + this.#prng.int(1, 30)),
      compactedIdx: this.#compactedIdx,
      decidedIdx: this.#log.length,
      wallMs: this.trueMs + this.clockErrorMs,
      connectionCount: this.#connectionCount,
    };
    yield* this.#travel();
    return page;
  }

  *openSnapshot() {
    yield* this.#travel();
    const { clusterId, stateMachine } = this;
    const snapshotIdx = stateMachine.appliedIdx;
    const encoder = new SnapshotEncoder(snapshotIdx);
    const frozen = stateMachine.freeze();
    const chunks: Uint8Array[] = [];
    for (let part = frozen.next(); part !== undefined; part = frozen.next())
      chunks.push(
        encoder
          .encode(part.kind === 'head' ? { ...part, clusterId, loggedBytes: 0 } : part)
          .slice(),
      );
    frozen.thaw();
    chunks.push(encoder.end());
    yield this.#prng.exponential(100);
    return {
      snapshotIdx,
      *next() {
        yield 10;
        return chunks.shift();
      },
      close: () => undefined,
    };
  }

  #drawWrites(): Command[] {
    const prng = this.#prng;
    const puts = Array.from({ length: prng.int(1, 2) }, (): Command => ({
      kind: 'oneShot',
      nonce: Uint8Array.from({ length: 16 }, () => prng.int(0, 255)),
      floorIdx: this.#log.length,
      operation: {
        kind: 'put',
        key: `archived ${prng.int(1, KEY_COUNT)}`,
        value: { kind: 'text', value: String(prng.next()) },
        condition: undefined,
      },
    }));
    return [{ kind: 'stamp', wallMs: 0 }, ...puts];
  }

  #append(command: Command): void {
    this.stateMachine.apply(this.#log.length, command);
    this.#log.push(encodeCommand(command));
  }

  *#travel(): Task {
    yield this.#prng.exponential(3);
    if (!this.isReachable) throw new OmnikvError('OMNIKV_UNREACHABLE', 'no node answers');
  }
}

function isTimed(command: Command) {
  return command.kind === 'stamp' || command.kind === 'clock';
}

function commandOf(entry: Uint8Array): Command {
  const decoded = decodeCommand(entry);
  assert(decoded.ok, 'a decided entry is a command');
  return decoded.value;
}
