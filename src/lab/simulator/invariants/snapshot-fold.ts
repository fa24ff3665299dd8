/**
 * Checks snapshots (invariant 15). Every snapshot at index S must have the same bytes, namely the
 * encoded state after applying the decided log up to S, and loading the file must restore that
 * state.
 */

import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import {
  readChunkHeader,
  SnapshotDecoder,
  SnapshotEncoder,
  type SnapshotHead,
} from '../../../core/store/wire/snapshot-codec.ts';
import { newStore, REPLAYING, type NewStateMachine } from '../base/workload.ts';
import { areBytesEqual } from './entry-bytes.ts';
import { InvariantViolation } from './invariant-violation.ts';
import { OutcomeLog } from './outcome-log.ts';

export class SnapshotFold {
  readonly #decided: readonly Uint8Array[];
  readonly #newStateMachine: NewStateMachine;
  readonly #outcomeLog: OutcomeLog;
  #machine: KvStateMachine;
  #loggedBytes = 0;
  /** Caches the digest of the state at each index that was checked. */
  readonly #digests = new Map<number, string>();
  readonly #files = new Map<number, Uint8Array>();

  constructor(decided: readonly Uint8Array[], newStateMachine = newStore) {
    this.#newStateMachine = newStateMachine;
    this.#machine = newStateMachine(REPLAYING);
    this.#decided = decided;
    this.#outcomeLog = new OutcomeLog(decided);
  }

  /** Checks the digest of a state that a node has loaded from the snapshot at `snapshotIdx`. */
  checkState(pid: number, snapshotIdx: number, digest: string): void {
    const expected = this.#digestAt(snapshotIdx);
    if (digest === expected) return;
    const what = `loaded snapshot ${snapshotIdx} with digest ${digest}, not ${expected}`;
    throw new InvariantViolation(15, `node ${pid} ${what}`);
  }

  checkFile(pid: number, snapshotIdx: number, file: Uint8Array): void {
    const known = this.#files.get(snapshotIdx);
    if (areBytesEqual(known, file)) return;
    const machine = this.#newStateMachine(REPLAYING);
    const head = load(machine, { pid, snapshotIdx }, file);
    this.checkState(pid, snapshotIdx, machine.digest());
    const expected = known ?? this.#fileAt(snapshotIdx, head.clusterId);
    this.#files.set(snapshotIdx, expected);
    if (areBytesEqual(expected, file)) return;
    const at = file.findIndex((byte, position) => byte !== expected[position]);
    const what = `has other bytes from ${at} on, ${file.length} of ${expected.length}`;
    throw new InvariantViolation(15, `snapshot ${snapshotIdx} of node ${pid} ${what}`);
  }

  #digestAt(snapshotIdx: number): string {
    let digest = this.#digests.get(snapshotIdx);
    if (digest === undefined) {
      this.#foldTo(snapshotIdx);
      digest = this.#machine.digest();
      this.#digests.set(snapshotIdx, digest);
    }
    return digest;
  }

  #fileAt(snapshotIdx: number, clusterId: string): Uint8Array {
    this.#foldTo(snapshotIdx);
    const encoder = new SnapshotEncoder(snapshotIdx);
    const file = new ByteWriter(new Uint8Array(4_096));
    const frozen = this.#machine.freeze();
    for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
      const whole =
        part.kind === 'head' ? { ...part, clusterId, loggedBytes: this.#loggedBytes } : part;
      file.fixedBytes(encoder.encode(whole));
    }
    frozen.thaw();
    file.fixedBytes(encoder.end());
    return file.finish();
  }

  #foldTo(toIdx: number): void {
    if (toIdx > this.#decided.length) {
      const what = `${toIdx} entries are in a snapshot, ${this.#decided.length} are decided`;
      throw new InvariantViolation(15, what);
    }
    if (toIdx < this.#machine.appliedIdx) {
      this.#machine = this.#newStateMachine(REPLAYING);
      this.#loggedBytes = 0;
    }
    while (this.#machine.appliedIdx < toIdx) {
      const idx = this.#machine.appliedIdx;
      const entry = this.#decided[idx]!;
      const command = decodeCommand(entry);
      if (!command.ok) throw new InvariantViolation(7, `entry ${idx}: ${command.error.reason}`);
      this.#outcomeLog.apply(this.#machine, command.value);
      this.#loggedBytes += entry.length;
    }
  }
}

/** Loads a snapshot file into a new state machine. Throws if the file is damaged or incomplete. */
function load(
  machine: KvStateMachine,
  { pid, snapshotIdx }: { readonly pid: number; readonly snapshotIdx: number },
  file: Uint8Array,
): SnapshotHead {
  const broken = (what: string): InvariantViolation =>
    new InvariantViolation(15, `snapshot ${snapshotIdx} of node ${pid}: ${what}`);
  const decoder = new SnapshotDecoder(snapshotIdx);
  let head: SnapshotHead | undefined;
  for (let at = 0; at < file.length;) {
    const sizeBytes = readChunkHeader(file, at)?.sizeBytes ?? 0;
    const chunk = decoder.decode(file.subarray(at, at + sizeBytes));
    if (!chunk.ok) throw broken(`${chunk.error.reason} at ${at}`);
    const part = chunk.value;
    at += sizeBytes;
    if (part.kind === 'head') head = part;
    if (part.kind !== 'end') machine.load(part);
    else if (head !== undefined && at === file.length) {
      machine.endLoading(snapshotIdx);
      return head;
    }
  }
  throw broken('it has no end');
}
