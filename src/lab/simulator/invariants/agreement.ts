/**
 * Checks agreement: all nodes share one decided log (invariants 1 and 2), each decided entry is on
 * the disks of an accept quorum (5), and logs with equal accepted rounds agree (6). The numbers are
 * those of invariant-violation.ts. The survivors of a narrowed configuration count as an accept
 * quorum too, but only for the entries that their leader adopted, and for their stop sign (58).
 *
 * Only what has changed since the last check is compared. A node is checked after each of its
 * events, and before its messages or applied entries are trusted.
 */

import {
  compareBallots,
  formatBallot,
  ZERO_BALLOT,
  type Ballot,
} from '../../../core/log/omnipaxos/model/ballot.ts';
import type { Membership } from '../../../core/base/membership.ts';
import type { MessageBody } from '../../../core/log/omnipaxos/model/messages.ts';
import { commandStopSigns } from '../../../core/store/wire/index.ts';
import type { Mark } from '../base/marks.ts';
import { areBytesEqual, describeEntry } from './entry-bytes.ts';
import { ConfigurationHistory } from './configuration-history.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { NodeShadow } from './node-shadow.ts';
import type { ObservedNode } from './observed-node.ts';

interface Seen {
  life: number;
  decidedIdx: number;
  /** The encoded size of the entries below `decidedIdx`. */
  decidedBytes: number;
  /** The node's accepted round, and the length of its log when that round was first observed. */
  round: Ballot;
  adoptedIdx: number;
}

export interface AgreementOptions {
  /** The initial membership. */
  readonly membership: Membership;
  readonly nodes: () => Iterable<ObservedNode>;
  readonly mark?: ((mark: Mark) => void) | undefined;
}

export class Agreement {
  /** The global decided log: the longest prefix that any node has known to be decided. */
  readonly decided: Uint8Array[] = [];
  readonly configurations: ConfigurationHistory;
  /** The round of the node that first knew each entry to be decided. */
  readonly #rounds: Ballot[] = [];
  readonly #options: AgreementOptions;
  readonly #seen = new Map<number, Seen>();
  readonly #survivors = new Map<number, readonly (readonly number[])[]>();

  constructor(options: AgreementOptions) {
    this.#options = options;
    this.configurations = new ConfigurationHistory(this.decided, options.membership);
  }

  survivorsOf(configurationId: number): readonly (readonly number[])[] {
    return this.#survivors.get(configurationId) ?? [];
  }

  onNarrowed(configurationId: number, survivors: readonly number[]): void {
    const others = this.survivorsOf(configurationId).filter(
      (set) => set.join() !== survivors.join(),
    );
    this.#survivors.set(configurationId, [...others, survivors]);
  }

  /** Checks a node, and returns whether its log has changed since the last check. */
  observe(node: ObservedNode): boolean {
    const { shadow } = node;
    const seen = this.#seenBy(node);
    const change = shadow.takeChange();
    if (change !== undefined && change.cutAtIdx < seen.decidedIdx) {
      throw new InvariantViolation(
        2,
        `node ${node.pid} cut at ${change.cutAtIdx}, decided was ${seen.decidedIdx}`,
      );
    }
    if (change !== undefined && compareBallots(shadow.visible.acceptedRound, seen.round) !== 0) {
      seen.round = shadow.visible.acceptedRound;
      seen.adoptedIdx = shadow.visible.entries.length;
    }
    const decidedIdx = node.consensus.getDecidedIdx();
    if (decidedIdx !== seen.decidedIdx) this.#checkDecided(node, seen, decidedIdx);
    // A batch of decided entries may have replaced accepted entries below its own end.
    if (change !== undefined) this.#checkRounds(shadow, change.fromIdx, decidedIdx);
    return change !== undefined;
  }

  /** Returns the encoded size of the node's entries after its last observed decided index. */
  undecidedBytes(node: ObservedNode): number {
    return node.shadow.visible.totalBytes - this.#seenBy(node).decidedBytes;
  }

  /** Checks a message's decided index, and the entries that it carries for decided positions. */
  checkMessage(node: ObservedNode, body: MessageBody<Uint8Array>): void {
    switch (body.kind) {
      case 'acceptSync':
      case 'acceptDecide':
        this.#checkClaim(node, body.decidedIdx);
        this.#checkSlice(node, body, body.ballot);
        break;
      case 'decidedEntries':
        this.#checkClaim(node, body.firstIdx + body.entries.length);
        this.#checkSlice(node, body, undefined);
        break;
      case 'decide':
      case 'heartbeatRequest':
      case 'prepare':
      case 'promise':
      case 'snapshotOffer':
        this.#checkClaim(node, body.decidedIdx);
        break;
      default:
        break;
    }
  }

  #seenBy({ pid, life }: { readonly pid: number; readonly life: number }): Seen {
    let seen = this.#seen.get(pid);
    if (seen?.life !== life) {
      seen = { life, decidedIdx: 0, decidedBytes: 0, round: ZERO_BALLOT, adoptedIdx: 0 };
      this.#seen.set(pid, seen);
    }
    return seen;
  }

  #checkDecided(node: ObservedNode, seen: Seen, toIdx: number): void {
    const { pid } = node;
    const { entries } = node.shadow.visible;
    if (toIdx < seen.decidedIdx) {
      const what = `decidedIdx fell from ${seen.decidedIdx} to ${toIdx}`;
      throw new InvariantViolation(2, `node ${pid}: ${what}`);
    }
    if (toIdx > entries.length) {
      throw new InvariantViolation(2, `node ${pid} decided ${toIdx} of ${entries.length}`);
    }
    const knownIdx = this.decided.length;
    for (let idx = seen.decidedIdx; idx < toIdx; idx++) {
      const entry = entries[idx]!;
      seen.decidedBytes += entry.length;
      if (idx >= knownIdx) {
        this.decided.push(entry);
        this.#rounds.push(node.shadow.visible.roundAt(idx));
      } else this.#mustBeDecided(node, idx, entry);
    }
    seen.decidedIdx = toIdx;
    if (toIdx > knownIdx) this.#checkChosen(pid, knownIdx);
  }

  #mustBeDecided(node: ObservedNode, idx: number, entry: Uint8Array): void {
    const decided = this.decided[idx];
    if (areBytesEqual(decided, entry)) return;
    throw new InvariantViolation(
      1,
      `position ${idx}: ${describeEntry(decided)} was decided, ` +
        `node ${node.pid} says ${describeEntry(entry)}`,
    );
  }

  /**
   * Checks that newly decided entries are on the disks of an accept quorum of their configuration.
   */
  #checkChosen(pid: number, fromIdx: number): void {
    const round = this.#rounds[fromIdx]!;
    const { configuration, endIdx } = this.configurations.at(fromIdx);
    const { configurationId, members, writeQuorumSize } = configuration;
    const toIdx = Math.min(endIdx, this.decided.length);
    const holders: number[] = [];
    for (const { pid: holder, shadow } of this.#options.nodes()) {
      if (!members.includes(holder)) continue;
      const { acceptedRound, entries } = shadow.durable;
      let isHeld = compareBallots(acceptedRound, round) >= 0;
      for (let idx = fromIdx; isHeld && idx < toIdx; idx++) {
        isHeld = areBytesEqual(entries[idx], this.decided[idx]);
      }
      if (isHeld) holders.push(holder);
    }
    if (holders.length < writeQuorumSize) {
      const survivors = this.survivorsOf(configurationId).find((set) => {
        return set.every((survivor) => holders.includes(survivor));
      });
      if (survivors === undefined) {
        throw new InvariantViolation(
          5,
          `node ${pid} decided [${fromIdx}, ${toIdx}) in ${formatBallot(round)}, ` +
            `but only ${holders.length} disks of members hold it`,
        );
      }
      this.#checkNarrowed(pid, survivors, fromIdx, toIdx);
    }
    if (toIdx < this.decided.length) this.#checkChosen(pid, toIdx);
  }

  #checkNarrowed(pid: number, survivors: readonly number[], fromIdx: number, toIdx: number): void {
    this.#options.mark?.('entry decided by the survivors alone');
    for (let idx = Math.max(fromIdx, this.#seen.get(pid)!.adoptedIdx); idx < toIdx; idx++) {
      const entry = this.decided[idx]!;
      if (commandStopSigns.of(entry)?.next.members.join() === survivors.join()) continue;
      const what = `appended ${describeEntry(entry)} at ${idx}`;
      throw new InvariantViolation(58, `node ${pid}, narrowed to ${survivors.join(', ')}, ${what}`);
    }
  }

  #checkRounds(own: NodeShadow, changedFromIdx: number, decidedIdx: number): void {
    const { acceptedRound, entries } = own.visible;
    for (const { pid, life, shadow } of this.#options.nodes()) {
      if (pid === own.pid) continue;
      const theirs = shadow.visible;
      if (compareBallots(acceptedRound, theirs.acceptedRound) !== 0) continue;
      // A node that has not started yet has not been observed, so also use its stored index.
      const otherDecidedIdx = Math.max(theirs.decidedIdx, this.#seenBy({ pid, life }).decidedIdx);
      const toIdx = Math.min(entries.length, theirs.entries.length);
      for (let idx = Math.max(changedFromIdx, decidedIdx, otherDecidedIdx); idx < toIdx; idx++) {
        if (areBytesEqual(entries[idx], theirs.entries[idx])) continue;
        throw new InvariantViolation(
          6,
          `position ${idx}: nodes ${own.pid} and ${pid} differ in accepted round ` +
            formatBallot(acceptedRound),
        );
      }
    }
  }

  #checkClaim(node: ObservedNode, decidedIdx: number): void {
    if (decidedIdx <= this.decided.length) return;
    this.observe(node);
    if (decidedIdx <= this.decided.length) return;
    throw new InvariantViolation(
      5,
      `node ${node.pid} says that ${decidedIdx} are decided, but no node knows more than ` +
        `${this.decided.length}`,
    );
  }

  /**
   * Checks that a message carries the decided entries at decided positions. A leader whose `round`
   * precedes the one that decided an entry is exempt. `round` is undefined if the message claims
   * that its entries are decided.
   */
  #checkSlice(
    node: ObservedNode,
    slice: { readonly firstIdx: number; readonly entries: readonly Uint8Array[] },
    round: Ballot | undefined,
  ): void {
    const toIdx = Math.min(slice.firstIdx + slice.entries.length, this.decided.length);
    for (let idx = slice.firstIdx; idx < toIdx; idx++) {
      const isEarlier = round !== undefined && compareBallots(round, this.#rounds[idx]!) < 0;
      if (!isEarlier) this.#mustBeDecided(node, idx, slice.entries[idx - slice.firstIdx]!);
    }
  }
}
