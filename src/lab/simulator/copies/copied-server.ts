/** A server of the protocol alone, whose storage can be copied while it runs. */

import { MemoryStorage } from '../../../core/log/storage/memory-storage.ts';
import type { Pid } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { SnapshotInfo } from '../../../core/log/omnipaxos/model/messages.ts';
import type { StorageBatch } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { storedStateOf } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { OmniPaxos } from '../../../core/log/omnipaxos/omnipaxos.ts';
import { ENTRY_COMPARISON } from '../../../core/log/wire/peer-codec.ts';

export const ELECTION_TICKS = 6;

/** A state is the list of all applied entries, each of which is a number. */
export type State = readonly number[];

export interface Copy {
  readonly batch: StorageBatch<Uint8Array>;
  readonly snapshot: SnapshotInfo | undefined;
}

export interface LogView {
  readonly compactedIdx: number;
  readonly state: State;
}

export class CopiedServer {
  readonly pid: Pid;
  readonly paxos: OmniPaxos<Uint8Array>;
  readonly #storage = new MemoryStorage<Uint8Array>();
  /** The contents of all servers' snapshots. A snapshot's digest is its position here. */
  readonly #snapshots: State[];
  #snapshot: SnapshotInfo | undefined;
  #state: number[] = [];

  constructor(pid: Pid, pids: readonly Pid[], snapshots: State[], copy?: Copy) {
    this.pid = pid;
    this.#snapshots = snapshots;
    if (copy !== undefined) this.#storage.submit(copy.batch);
    const timeouts = { electionTickTimeout: ELECTION_TICKS, resendMessageTickTimeout: 4 };
    const peers = pids.filter((each) => each !== pid);
    const options = { configurationId: 1, pid, peers, ...timeouts, comparison: ENTRY_COMPARISON };
    this.paxos = new OmniPaxos(options, this.#storage);
    if (copy?.snapshot === undefined) return;
    this.#load(copy.snapshot);
    this.paxos.compact(copy.snapshot, this.paxos.getCompactedIdx());
  }

  get state(): State {
    return this.#state;
  }

  get view(): LogView {
    return { compactedIdx: this.paxos.getCompactedIdx(), state: this.#state };
  }

  append(value: number): void {
    if (this.paxos.getCurrentLeader()?.isReady !== true) return;
    this.paxos.appendNow([new TextEncoder().encode(String(value))]);
  }

  /** Installs a needed snapshot, and applies the new entries. `onApplied` sees each of them. */
  apply(onApplied: (value: number, before: State) => void): void {
    for (const event of this.paxos.takeEvents()) {
      if (event.kind !== 'snapshotOffered' || !event.isNeeded) continue;
      if (this.paxos.installSnapshot(event.from, event.offer)) this.#load(event.offer.snapshot);
    }
    for (const entry of this.paxos.readDecided(this.#state.length)) {
      const value = Number(new TextDecoder().decode(entry));
      onApplied(value, this.#state);
      this.#state.push(value);
    }
  }

  /** Takes a snapshot, and keeps `tailCount` entries of the log below it. */
  compact(tailCount: number): void {
    const snapshotIdx = this.#state.length;
    if (snapshotIdx <= Math.max(tailCount, this.#snapshot?.snapshotIdx ?? 0)) return;
    const digest = this.#snapshots.push([...this.#state]) - 1;
    this.#snapshot = { snapshotIdx, layout: 1, digest, chunkCount: 1, sizeBytes: 1 };
    this.paxos.compact(this.#snapshot, snapshotIdx - tailCount);
  }

  /** Returns a batch that fills an empty storage with the contents of this one. */
  copy(): Copy {
    const state = storedStateOf(this.#storage);
    const { compactedIdx, snapshotIdx, acceptedIdx } = state;
    const entries = this.#storage.entries(compactedIdx, acceptedIdx);
    const batch: StorageBatch<Uint8Array> = [
      { kind: 'setPromise', ballot: state.promise },
      { kind: 'setAcceptedRound', ballot: state.acceptedRound },
      { kind: 'setDecidedRound', ballot: state.decidedRound },
      { kind: 'setSnapshot', snapshotIdx: compactedIdx, compactedIdx },
      { kind: 'appendOnPrefix', fromIdx: compactedIdx, entries },
      { kind: 'setDecidedIdx', idx: state.decidedIdx },
      { kind: 'setSnapshot', snapshotIdx, compactedIdx },
    ];
    return { batch, snapshot: this.#snapshot };
  }

  #load(snapshot: SnapshotInfo): void {
    this.#snapshot = snapshot;
    this.#state = [...this.#snapshots[snapshot.digest]!];
  }
}
