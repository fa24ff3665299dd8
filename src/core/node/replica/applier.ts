/**
 * Applies decided entries to the state machine, in order and exactly once.
 *
 * The work is done in time slices, because a node that is catching up on a long log must still
 * answer heartbeats (R8). A decided entry that cannot be decoded stops the node. Skipping it would
 * make the state diverge from that of nodes which applied it (D4).
 */

import { assertRule } from '../../base/assert.ts';
import { hasEqualBytes } from '../../base/bytes.ts';
import { SLICE_MS } from '../../base/limits.ts';
import type {
  Command,
  CommandReply,
  EffectsCommand,
  SlicedCommand,
} from '../../store/kv/operations/command.ts';
import type { Clock } from '../../base/platform/ports/index.ts';
import { isClockEntry, isEffectsEntry } from '../../store/kv/operations/command-codec.ts';
import { wrongTypeIn } from '../../store/kv/operations/replies.ts';
import { decodeEntry } from './outcomes/decode-entry.ts';
import type { RecordedOutcomes } from './outcomes/recorded-outcomes.ts';
import type { Consensus } from './ports/consensus.ts';
import type { Proposal } from './requests/request.ts';
import type { Snapshots } from './snapshot/snapshots.ts';
import type { StateMachine } from './ports/state-machine.ts';

/** How many entries are decoded before the first of them is applied. */
const GROUP_SIZE = 64;
/** How much of the log is read at once. Entries that a slice does not reach are read again. */
const READ_BYTES = 16 * 1_024;
/** Within one entry, the clock is read after this many steps. */
const TIMED_STEPS = 256;
/** No read is answered before the entry is complete, so its slices need only let heartbeats through. */
const ENTRY_SLICE_MS = 10;

/** Matches applied entries to this node's pending proposals, and answers their clients. */
export interface AppliedListener {
  takeOldestIf(entry: Uint8Array): Proposal | undefined;
  take(command: Command): Proposal | undefined;
  answer(proposal: Proposal, reply: CommandReply): void;
}

export interface ApplierOptions {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly listener: AppliedListener;
  /** Called after an entry with the effects of Redis commands was applied. */
  readonly onEffects: (command: EffectsCommand, reply: CommandReply) => void;
  /** The most Redis effects of one entry that are applied in a turn. */
  readonly sliceEffects: number;
  readonly snapshots: Pick<Snapshots, 'isLoading' | 'applied'> | undefined;
  /** Undefined for the store. */
  readonly outcomes?: RecordedOutcomes | undefined;
}

export class Applier {
  readonly #options: ApplierOptions;
  /** The entry that is partly applied. */
  #unfinished: { readonly command: SlicedCommand; readonly sizeBytes: number } | undefined;

  constructor(options: ApplierOptions) {
    this.#options = options;
  }

  /**
   * Applies decided entries for about one time slice. Returns true if more are left. While a
   * snapshot is loading, it applies nothing and returns false.
   */
  applySlice(): boolean {
    const { consensus, stateMachine, clock, snapshots } = this.#options;
    if (snapshots?.isLoading === true) return false;
    const unfinished = this.#unfinished;
    this.#unfinished = undefined;
    // A snapshot may have replaced the state in the meantime.
    if (unfinished !== undefined && !stateMachine.isReadable) {
      this.#applyInSlices(unfinished.command, unfinished.sizeBytes);
      return true;
    }
    if (this.#applicableCount() <= 0) return false;
    const endsAtMs = clock.nowMs() + SLICE_MS;
    for (let count = this.#applicableCount(); count > 0; count = this.#applicableCount()) {
      const decided = consensus.readDecided(stateMachine.appliedIdx, READ_BYTES);
      const entries = decided.length > count ? decided.slice(0, count) : decided;
      // Applying an entry answers its client, and a new leader may still replace an undecided one.
      const isDecided = stateMachine.appliedIdx + entries.length <= consensus.getDecidedIdx();
      assertRule(isDecided, 'P8', 'an entry is applied before it is decided');
      for (let from = 0; from < entries.length;) {
        const to = endOfGroup(entries, from);
        this.#applyGroup(entries, from, to);
        if (!stateMachine.isReadable) return true;
        from = to;
        // Check the time after each group, because code that V8 has not compiled yet is twenty
        // times slower.
        if (clock.nowMs() >= endsAtMs) return this.#applicableCount() > 0;
      }
    }
    return false;
  }

  /**
   * A command of a user's machine also waits until the record of its outcome is decided. Nodes may
   * run different code, and could otherwise disagree on whether it failed (F6).
   */
  #applicableCount(): number {
    const { consensus, stateMachine, outcomes } = this.#options;
    return (outcomes?.applicableIdx() ?? consensus.getDecidedIdx()) - stateMachine.appliedIdx;
  }

  #applyGroup(entries: readonly Uint8Array[], from: number, to: number): void {
    const { stateMachine, listener, snapshots, outcomes } = this.#options;
    const firstIdx = stateMachine.appliedIdx;
    const own = new Array<Proposal | undefined>(to - from);
    const commands = new Array<Command>(to - from);
    for (let i = 0; i < commands.length; i++) {
      const entry = entries[from + i]!;
      // A leader finds its own proposals without decoding them again.
      own[i] = listener.takeOldestIf(entry);
      const command = own[i]?.command ?? decodeEntry(entry, firstIdx + i);
      commands[i] = command;
      // If a request is in the log twice, answer with the first copy, which is the one executed.
      own[i] ??= listener.take(command);
    }
    stateMachine.readAhead(commands);
    commands.forEach((command, i) => {
      if (command.kind === 'effects' || command.kind === 'clock') {
        this.#applyInSlices(command, entries[from + i]!.length);
        return;
      }
      const reply = stateMachine.apply(firstIdx + i, command, outcomes?.take(firstIdx + i));
      snapshots?.applied(entries[from + i]!.length);
      const proposal = own[i];
      if (proposal !== undefined)
        listener.answer(proposal, replyFor(proposal, entries[from + i]!, reply));
    });
  }

  #applyInSlices(command: SlicedCommand, sizeBytes: number): void {
    const { stateMachine, snapshots, onEffects } = this.#options;
    const index = stateMachine.appliedIdx;
    if (!this.#applyAhead(index, command)) {
      this.#unfinished = { command, sizeBytes };
      return;
    }
    const reply = stateMachine.apply(index, command);
    snapshots?.applied(sizeBytes);
    if (command.kind === 'effects') onEffects(command, reply);
  }

  /** Counted steps can take any time on a busy machine, so the clock ends a slice too (R8). */
  #applyAhead(index: number, command: SlicedCommand): boolean {
    const { stateMachine, sliceEffects, clock } = this.#options;
    let endsAtMs: number | undefined;
    for (let left = sliceEffects; left > 0; left -= TIMED_STEPS) {
      if (stateMachine.applyAhead(index, command, Math.min(left, TIMED_STEPS))) return true;
      const nowMs = clock.nowMs();
      if (nowMs >= (endsAtMs ??= nowMs + ENTRY_SLICE_MS)) break;
    }
    return false;
  }
}

/**
 * A clock entry, which advances the replicated time, ends its group, because it is small but may
 * expire hundreds of keys. So does an entry of Redis effects, which may have thousands.
 */
function endOfGroup(entries: readonly Uint8Array[], from: number): number {
  const to = Math.min(from + GROUP_SIZE, entries.length);
  for (let at = from; at < to; at++) {
    if (isClockEntry(entries[at]!) || isEffectsEntry(entries[at]!)) return at + 1;
  }
  return to;
}

/**
 * A write that is rejected for the type of a key ends its session, and the client reuses its
 * sequence number (K11). A node that applies that write late may already hold the next one.
 */
function replyFor(
  { command, entry }: Proposal,
  applied: Uint8Array,
  reply: CommandReply,
): CommandReply {
  if (command.kind !== 'request' || wrongTypeIn(reply) === undefined) return reply;
  return hasEqualBytes(entry, applied) ? reply : { kind: 'sessionExpired' };
}
