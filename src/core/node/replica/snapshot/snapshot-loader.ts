/**
 * Loads a snapshot into the state machine in time slices, so that the node keeps voting and
 * accepting meanwhile (R8). A user's machine is decoded in one step at the end. The state must not
 * be read until the last chunk is loaded (D26).
 */

import { splitPart, type StatePart } from '../../../store/kv/frozen-state.ts';
import { OmnikvError } from '../../../base/errors.ts';
import { SLICE_MS } from '../../../base/limits.ts';
import { corruptData } from '../../../log/storage/format/storage-errors.ts';
import type {
  SnapshotReader,
  SnapshotStore,
} from '../../../log/storage/snapshot/snapshot-store.ts';
import {
  CHUNK_HEADER_BYTES,
  readChunkHeader,
  SNAPSHOT_LAYOUT,
  SnapshotDecoder,
  type SnapshotEnd,
  type SnapshotPart,
} from '../../../store/wire/snapshot-codec.ts';
import type { ReplicaPorts } from '../ports/replica-ports.ts';
import type { FinishedSnapshot } from './snapshotter.ts';
import type { StateMachine } from '../ports/state-machine.ts';

/**
 * How many items are loaded between two clock checks. The number is small because loading happens
 * at startup, before V8 has compiled the code.
 */
const STEP_ITEMS = 128;

export interface LoadOptions {
  readonly store: Pick<SnapshotStore, 'open'>;
  readonly ports: Pick<ReplicaPorts, 'clock' | 'scheduler'>;
  readonly stateMachine: StateMachine;
  readonly clusterId: string;
  readonly snapshotIdx: number;
  readonly done: (loaded: FinishedSnapshot) => void;
  /** Called if the file cannot be read or is damaged. */
  readonly onFailure: (error: Error) => void;
}

export class SnapshotLoader {
  readonly #options: LoadOptions;
  readonly #reader: SnapshotReader;
  #position = 0;
  readonly #positions: number[] = [];
  readonly #decoder: SnapshotDecoder;
  #loggedBytes = 0;
  #sliceEndsAtMs = 0;
  #isEnded = false;

  /** Starts loading immediately. */
  constructor(options: LoadOptions) {
    this.#options = options;
    this.#decoder = new SnapshotDecoder(options.snapshotIdx);
    this.#reader = options.store.open(options.snapshotIdx);
    this.#read(CHUNK_HEADER_BYTES, (bytes) => this.#expectChunk(bytes));
  }

  /** Cancels loading; no further callbacks are delivered. */
  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#reader.close();
  }

  #read(length: number, take: (bytes: Uint8Array) => void): void {
    this.#reader.read(this.#position, length, (error, bytes) => {
      this.#slice(() => {
        if (error !== undefined) throw error;
        take(bytes);
      });
    });
  }

  #slice(run: () => void): void {
    if (this.#isEnded) return;
    this.#sliceEndsAtMs = this.#options.ports.clock.nowMs() + SLICE_MS;
    try {
      run();
    } catch (failure) {
      this.end();
      this.#options.onFailure(failure as Error);
    }
  }

  /** Reads a chunk together with the next header, which gives the size of the next read. */
  #expectChunk(headerBytes: Uint8Array): void {
    const isThere = headerBytes.length >= CHUNK_HEADER_BYTES;
    const header = isThere ? readChunkHeader(headerBytes) : undefined;
    if (header === undefined) throw this.#corrupt('a chunk is damaged or missing');
    const { sizeBytes } = header;
    this.#read(sizeBytes + CHUNK_HEADER_BYTES, (bytes) => {
      const part = this.#partOf(bytes.subarray(0, sizeBytes));
      this.#positions.push(this.#position);
      this.#position += sizeBytes;
      if (part.kind === 'end') {
        this.#finish(part);
        return;
      }
      if (part.kind === 'head') this.#loggedBytes = part.loggedBytes;
      this.#load(splitPart(part, STEP_ITEMS), bytes.subarray(sizeBytes));
    });
  }

  #load(steps: Iterator<StatePart, undefined>, nextHeader: Uint8Array): void {
    const { stateMachine, ports } = this.#options;
    do {
      const { value: part } = steps.next();
      if (part === undefined) {
        this.#expectChunk(nextHeader);
        return;
      }
      stateMachine.load(part);
    } while (ports.clock.nowMs() < this.#sliceEndsAtMs);
    ports.scheduler.defer(() => this.#slice(() => this.#load(steps, nextHeader)));
  }

  #partOf(chunk: Uint8Array): SnapshotPart {
    const decoded = this.#decoder.decode(chunk);
    if (!decoded.ok) {
      const { reason, isUnsupported } = decoded.error;
      if (isUnsupported !== true) throw this.#corrupt(reason);
      // The checksum was right, so a later release has written the chunk.
      const message = `cannot read snapshot ${this.#options.snapshotIdx}: ${reason}`;
      throw new OmnikvError('OMNIKV_UNSUPPORTED_FORMAT', message);
    }
    const part = decoded.value;
    if (part.kind === 'head' && part.clusterId !== this.#options.clusterId) {
      throw this.#corrupt(`it belongs to another cluster, ${part.clusterId}`);
    }
    return part;
  }

  #finish({ chunkCount, digest }: SnapshotEnd): void {
    const { stateMachine, snapshotIdx, done } = this.#options;
    const { sizeBytes } = this.#reader;
    this.end();
    stateMachine.endLoading(snapshotIdx);
    const info = { snapshotIdx, layout: SNAPSHOT_LAYOUT, digest, chunkCount, sizeBytes };
    done({ info, loggedBytes: this.#loggedBytes, positions: this.#positions });
  }

  #corrupt(what: string): Error {
    return corruptData(`snapshot ${this.#options.snapshotIdx}`, this.#position, what);
  }
}
