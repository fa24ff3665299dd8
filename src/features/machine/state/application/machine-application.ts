/**
 * A user's machine as the application of a replica, in the place of the key-value store.
 *
 * From feature level 10 on, its state is the result of the effects in the log, and only the leader's
 * dry run calls `apply` (F16). Below that level, a `CommandRunner` runs each command on each node.
 *
 * Besides the user's state, it records the nodes that joined after the cluster was founded. Other
 * nodes learn their addresses from that record, and it keeps an id from being used twice (F4).
 *
 * In a snapshot, the content is UTF-8 text that is cut into chunks: one line of JSON, and then the state.
 */

import { assert } from '../../../../core/base/assert.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../../../core/base/limits.ts';
import type {
  DryRunApplication,
  DryRunChecks,
  LogTime,
} from '../../../../core/store/kv/application.ts';
import type { Digest } from '../../../../core/store/kv/digest.ts';
import type { ContentPart, FrozenContent } from '../../../../core/store/kv/frozen-state.ts';
import type { MemoryUse } from '../../../../core/store/kv/memory-use.ts';
import { EFFECTS_LEVEL } from '../../../../core/store/kv/model/format-constants.ts';
import type { Operation } from '../../../../core/store/kv/operations/index.ts';
import {
  isEffect,
  type Apply,
  type Enroll,
  type MachineReply,
  type RecordedEffect,
  type RecordedOutcome,
} from '../../../../core/store/kv/operations/machine.ts';
import type { OperationReply } from '../../../../core/store/kv/operations/replies.ts';
import { CommandRunner } from './command-runner.ts';
import { EffectState } from '../effects/effect-state.ts';
import type { Lineage } from '../machine-code.ts';
import type { AnyMachine } from '../machine.ts';

type JoinedNode = Omit<Enroll, 'kind'>;

/** The part of the log that has effects. */
export interface EffectsRange {
  /** The index of the entry of feature level 10. */
  readonly fromIdx: number;
  /** The index of the last successful command whose changes the state has, or `fromIdx` if there is none. */
  readonly lastIdx: number;
}

interface Header extends Partial<Lineage> {
  readonly wallMs: number;
  readonly joined: readonly JoinedNode[];
  /** Present from feature level 10 on, instead of the lineage. */
  readonly effects?: EffectsRange | undefined;
}

/** The reply to a command that the leader has skipped, because it no longer had the command's session. */
const SKIPPED: MachineReply = {
  kind: 'threw',
  message: 'the command had no effect, because its session had expired',
};

export class MachineApplication implements DryRunApplication {
  readonly machineName: string;
  readonly highestLevel: number = EFFECTS_LEVEL;
  readonly nextDeadlineMs = Infinity;
  readonly hasUnstartedTtls = false;
  readonly #machine: AnyMachine;
  #state: EffectState;
  /** Undefined below feature level 10. */
  #range: EffectsRange | undefined;
  /** The last successful command of the loaded snapshot, and the next one once there is one. */
  #loaded: { readonly lastIdx: number; nextIdx?: number } | undefined;
  /** Exists only from its first use until feature level 10, so that a new cluster never has one. */
  #runner: CommandRunner | undefined;
  #snapshotNeededIdx = 0;
  /** Set in a dry run. */
  #unrecorded: RecordedEffect[] | undefined;
  #original: MachineApplication | undefined;
  #nowMs = 0;
  #wallMs = 0;
  #joined = new Map<number, JoinedNode>();
  /** The chunks of a snapshot that is being loaded. */
  #chunks: Uint8Array[] = [];

  /** Throws `OMNIKV_INVALID_MACHINE` if the initial state is unusable. */
  constructor(machine: AnyMachine, state = new EffectState(machine)) {
    this.machineName = machine.name;
    this.#machine = machine;
    this.#state = state;
  }

  /** Must be used only below feature level 10. Throws `OMNIKV_INVALID_MACHINE`. */
  get runner(): CommandRunner {
    assert(this.#range === undefined, 'a log with effects runs no command again');
    return (this.#runner ??= new CommandRunner(this.#machine, this.#original?.runner));
  }

  /** The state for a query, which must neither change nor keep it. Throws `OMNIKV_INVALID_MACHINE`. */
  get current(): object {
    return this.#range === undefined ? this.runner.state.current : this.#state.current;
  }

  /** Undefined below feature level 10. */
  get effectsRange(): EffectsRange | undefined {
    return this.#range;
  }

  /** The time that the next command sees, unless a log entry advances the clock before it. */
  get time(): LogTime {
    return { nowMs: this.#nowMs, wallMs: this.#wallMs };
  }

  get awaitsComparison(): boolean {
    return this.#runner?.awaitsComparison === true;
  }

  get snapshotNeededIdx(): number {
    return this.#snapshotNeededIdx;
  }

  get needsRollback(): boolean {
    return this.#runner?.needsRollback === true;
  }

  get checks(): DryRunChecks | undefined {
    return this.#runner?.checks;
  }

  get unfitness(): string | undefined {
    return this.#state.unfitness;
  }

  get effects(): readonly RecordedEffect[] | undefined {
    return this.#range && this.#unrecorded;
  }

  /** The address that a node gave when it joined. */
  addressOf(pid: number): string | undefined {
    return this.#joined.get(pid)?.address;
  }

  /** A restored cluster has other nodes, which may use the same ids. */
  forgetJoinedNodes(): void {
    this.#joined.clear();
  }

  execute(operation: Operation, index: number, recorded?: RecordedOutcome): OperationReply {
    if (operation.kind === 'enroll')
      return { kind: 'enrolled', isAccepted: this.#enroll(operation) };
    assert(operation.kind === 'apply', "a machine's log holds no operation of the store");
    if (isEffect(recorded)) return recorded.reply;
    const context = { index, nowMs: this.#nowMs, wallMs: this.#wallMs };
    if (this.#range === undefined) return this.runner.run(operation.command, context, recorded);
    // Results may have differed below level 10, and with their sizes the sessions that were evicted.
    if (this.#unrecorded === undefined) return SKIPPED;
    const effect = this.#state.run(operation.command, context);
    this.#unrecorded.push(effect);
    return effect.reply;
  }

  applyEffect({ index, reply, patch, lastIdx = index }: RecordedEffect): void {
    if (this.#runner !== undefined) this.#snapshotNeededIdx = index + 1;
    this.#runner = undefined;
    this.#state.apply(patch);
    if (reply.kind !== 'applied' || index <= (this.#range?.lastIdx ?? -1)) return;
    this.#range = { fromIdx: this.#range?.fromIdx ?? index, lastIdx };
    if (this.#loaded !== undefined) this.#loaded.nextIdx ??= index;
  }

  /** Returns an index before which no command after `lastIdx` has succeeded. It may be Infinity. */
  idleUntilIdx(lastIdx: number): number {
    if (lastIdx === this.#range?.lastIdx) return Infinity;
    return lastIdx === this.#loaded?.lastIdx ? this.#loaded.nextIdx! : lastIdx + 1;
  }

  /** The nodes may differ by now, if their code has changed. So all take the state of the leader. */
  reachEffectsLevel(index: number): void {
    if (this.#range !== undefined) return;
    assert(this.#unrecorded !== undefined, 'the entry of level 10 has the state as its effect');
    const runner = this.#runner;
    const earlier = runner && { state: runner.state.current, fields: runner.lineage.fields };
    const patch = this.#state.firstPatch(earlier);
    const effect: RecordedEffect = { index, reply: { kind: 'applied', result: '' }, patch };
    this.applyEffect(effect);
    this.#unrecorded.push(effect);
  }

  takeEffects(): readonly RecordedEffect[] {
    this.#state.settle();
    return this.#unrecorded!.splice(0);
  }

  dryRun(): MachineApplication {
    const copy = new MachineApplication(this.#machine, this.#state.copy());
    copy.advance(this.time);
    copy.#joined = new Map(this.#joined);
    copy.#range = this.#range;
    copy.#unrecorded = [];
    copy.#original = this;
    if (this.#runner !== undefined) copy.#runner = new CommandRunner(this.#machine, this.#runner);
    return copy;
  }

  forecastsRollback({ command }: Apply, index: number): boolean {
    return this.runner.forecastsRollback(command, { index, ...this.time });
  }

  rollBack(): void {
    this.runner.rollBack();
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
    return this.#runner?.state.checkpointLength ?? this.#state.encodedLength;
  }

  /** The size of the user's objects is unknown, so this counts only the stored replies. */
  memoryUse(replyBytes: number): MemoryUse {
    return { heapBytes: replyBytes, totalBytes: replyBytes, replyBytes };
  }

  /** Encodes the whole state at once, because the next entry changes it in place. */
  freeze(): FrozenContent {
    const text =
      this.#range === undefined
        ? `${this.#header(this.runner.lineage)}\n${this.runner.state.checkpoint()}`
        : `${this.#header()}\n${this.#state.encode()}`;
    const bytes = Buffer.from(text);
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
    const header = JSON.parse(bytes.toString('utf8', 0, lineEnd)) as Header;
    const { wallMs, joined, effects, ...lineage } = header;
    const encoded = bytes.toString('utf8', lineEnd + 1);
    this.#wallMs = wallMs;
    this.#joined = new Map(joined.map((node) => [node.pid, node]));
    this.#range = effects;
    this.#loaded = effects && { lastIdx: effects.lastIdx };
    this.#snapshotNeededIdx = 0;
    this.#state = new EffectState(this.#machine);
    if (effects === undefined) this.runner.load(encoded, lineage);
    else {
      this.#runner = undefined;
      this.#state.apply(encoded);
    }
  }

  digestContent(digest: Digest): void {
    const state = this.#range === undefined ? this.runner.state : this.#state;
    digest.text(this.#header()).text(state.encode());
  }

  digestCoordination(): void {
    // A machine has no quota and no locks.
  }

  #header(lineage?: Lineage): string {
    const joined = [...this.#joined.values()];
    const header: Header = { wallMs: this.#wallMs, joined, effects: this.#range, ...lineage };
    return JSON.stringify(header);
  }

  /** An id belongs for good to the first data directory that asks for it. */
  #enroll({ pid, dirId, address }: Enroll): boolean {
    if ((this.#joined.get(pid)?.dirId ?? dirId) !== dirId) return false;
    this.#joined.set(pid, { pid, dirId, address });
    return true;
  }
}
