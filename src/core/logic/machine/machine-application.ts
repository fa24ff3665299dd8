/**
 * A user's machine as the application of a replica, in the place of the key-value store.
 *
 * Besides the user's state, it records the nodes that joined after the cluster was founded. Other
 * nodes learn their addresses from that record, and it keeps an id from being used twice (F4).
 *
 * In a snapshot, the content is UTF-8 text that is cut into chunks: one line of JSON with the Unix
 * time and the joined nodes, and then the state as data-codec.ts encodes it.
 */

import { assert, assertRule } from '../../base/assert.js';
import type { DryRunApplication, LogTime } from '../kv/application.js';
import type { Digest } from '../kv/digest.js';
import type { ContentPart, FrozenContent } from '../kv/frozen-state.js';
import type { MemoryUse } from '../kv/memory-use.js';
import type { Operation } from '../kv/operations/index.js';
import type { Apply, Enroll, RecordedOutcome } from '../kv/operations/machine.js';
import type { OperationReply } from '../kv/operations/replies.js';
import { SNAPSHOT_CHUNK_BYTES } from '../../base/limits.js';
import { MachineState } from './machine-state.js';
import type { AnyMachine } from './machine.js';
import { Repeater, type RepeatedAttempt } from './repeater.js';

type JoinedNode = Omit<Enroll, 'kind'>;

interface Header {
  readonly wallMs: number;
  readonly joined: readonly JoinedNode[];
}

export class MachineApplication implements DryRunApplication {
  readonly machineName: string;
  readonly nextDeadlineMs = Infinity;
  readonly hasUnstartedTtls = false;
  readonly #machine: AnyMachine;
  /** The state from which this one was copied, if this is a dry run. */
  readonly #original: MachineState | undefined;
  #state: MachineState;
  /** Set if this is a dry run of a machine that is checked. */
  readonly repeater: Repeater | undefined;
  #comparedIdx = -1;
  #needsRollback = false;
  #nowMs = 0;
  #wallMs = 0;
  #joined = new Map<number, JoinedNode>();
  /** The chunks of a snapshot that is being loaded. */
  #chunks: Uint8Array[] = [];

  /** Throws `OMNIKV_INVALID_MACHINE` if the initial state is unusable. */
  constructor(machine: AnyMachine, original?: MachineState) {
    this.machineName = machine.name;
    this.#machine = machine;
    this.#original = original;
    this.#state = new MachineState(machine, original?.checkpoint());
    if (original !== undefined && machine.isChecked !== false)
      this.repeater = new Repeater(machine, this.#state);
  }

  get state(): MachineState {
    return this.#state;
  }

  /** The time that the next command sees, unless a log entry advances the clock before it. */
  get time(): LogTime {
    return { nowMs: this.#nowMs, wallMs: this.#wallMs };
  }

  /** The address that a node gave when it joined. */
  addressOf(pid: number): string | undefined {
    return this.#joined.get(pid)?.address;
  }

  execute(operation: Operation, index: number, recorded?: RecordedOutcome): OperationReply {
    if (operation.kind === 'enroll')
      return { kind: 'enrolled', isAccepted: this.#enroll(operation) };
    assert(operation.kind === 'apply', "a machine's log holds no operation of the store");
    const { command } = operation;
    const context = { index, nowMs: this.#nowMs, wallMs: this.#wallMs };
    if (recorded === 'succeeded') return this.#state.runSucceeded(command, context);
    if (recorded !== undefined) return { kind: 'threw', message: recorded.message };
    if (this.#original === undefined) return this.#state.run(command, context);
    assertRule(!this.#needsRollback, 'F2', 'a dry run undoes a failed command before the next');
    this.#state.shareCheckpoint(this.#original);
    const attempt: RepeatedAttempt = (this.repeater ?? this.#state).attempt(command, context);
    this.#needsRollback = attempt.needsRollback;
    if (attempt.checksums?.state !== undefined) this.#comparedIdx = index;
    return attempt.outcome;
  }

  dryRun(): MachineApplication {
    const copy = new MachineApplication(this.#machine, this.#state);
    copy.advance(this.time);
    copy.#joined = new Map(this.#joined);
    return copy;
  }

  get needsRollback(): boolean {
    return this.#needsRollback;
  }

  get comparedIdx(): number {
    return this.#comparedIdx;
  }

  forecastsRollback({ command }: Apply, index: number): boolean {
    assertRule(this.#needsRollback, 'F9', 'a forecast runs only on a state that will be discarded');
    if (this.repeater?.suspects(command) === true) return true;
    return this.#state.forecastsRollback(command, { index, ...this.time });
  }

  rollBack(): void {
    this.#state.rollBack();
    this.repeater?.afterRollback();
    this.#needsRollback = false;
  }

  advance({ nowMs, wallMs }: LogTime): void {
    this.#nowMs = nowMs;
    // The clock of a new leader may be behind that of the last one.
    this.#wallMs = Math.max(this.#wallMs, wallMs);
  }

  readAhead(): void {
    // The commands are opaque, so nothing can be prefetched.
  }

  contentBytes(): number {
    return this.#state.checkpointLength;
  }

  /** The size of the user's objects is unknown, so this counts only the stored replies. */
  memoryUse(replyBytes: number): MemoryUse {
    return { heapBytes: replyBytes, totalBytes: replyBytes, replyBytes };
  }

  /** Encodes the whole state at once, because `apply` changes it in place. */
  freeze(): FrozenContent {
    const bytes = Buffer.from(`${this.#header()}\n${this.#state.checkpoint()}`);
    const parts: ContentPart[] = [];
    for (let at = 0; at < bytes.length; at += SNAPSHOT_CHUNK_BYTES) {
      parts.push({ kind: 'machineState', bytes: bytes.subarray(at, at + SNAPSHOT_CHUNK_BYTES) });
    }
    const noRows = { rowCount: 0, firstFreeRow: -1, quotaBytes: undefined };
    return { ...noRows, parts, keptBytes: () => 0, thaw: () => undefined };
  }

  beginLoading({ coordination }: { readonly coordination?: LogTime | undefined }): void {
    this.#nowMs = coordination?.nowMs ?? 0;
    this.#chunks = [];
  }

  load(part: ContentPart): void {
    assert(part.kind === 'machineState', "a machine's snapshot holds no keys or locks");
    // The part is a view of a buffer that the loader may reuse.
    this.#chunks.push(new Uint8Array(part.bytes));
  }

  endLoading(): void {
    const bytes = Buffer.concat(this.#chunks);
    this.#chunks = [];
    const lineEnd = bytes.indexOf('\n');
    const { wallMs, joined } = JSON.parse(bytes.toString('utf8', 0, lineEnd)) as Header;
    this.#wallMs = wallMs;
    this.#joined = new Map(joined.map((node) => [node.pid, node]));
    this.#state = new MachineState(this.#machine, bytes.toString('utf8', lineEnd + 1));
  }

  digestContent(digest: Digest): void {
    digest.text(this.#header()).text(this.#state.encode());
  }

  digestCoordination(): void {
    // A machine has no quota and no locks.
  }

  #header(): string {
    const header: Header = { wallMs: this.#wallMs, joined: [...this.#joined.values()] };
    return JSON.stringify(header);
  }

  /** An id belongs for good to the first data directory that asks for it. */
  #enroll({ pid, dirId, address }: Enroll): boolean {
    if ((this.#joined.get(pid)?.dirId ?? dirId) !== dirId) return false;
    this.#joined.set(pid, { pid, dirId, address });
    return true;
  }
}
