/**
 * Keeps two servers apart if their logs have forked (P14).
 *
 * Sequence Paxos assumes that no server forgets a promise. Servers that are restored from copies of
 * different ages do, and can then decide other entries at indices that were already decided. Nothing
 * can undo that, but joining the two logs would hide it: the servers would replicate together, each on
 * a different state.
 *
 * Each message that joins two logs therefore carries a summary of its sender's log, with the digests of
 * the entries before the join. A message whose digests differ is dropped, and its receiver asks for
 * the entries themselves. If those differ too, the two servers ignore each other, as if their link were
 * cut. Either may be the healthy one, so a server stops only when it differs from a quorum.
 *
 * In the log library, a program's codec may make one entry look different on two servers. They then go
 * on together as soon as either of them finds the entries equal.
 */

import { OmnikvError } from '../../../base/errors.ts';
import { haveImpossibleLengths, mustAgreeAt } from '../log/log-summary.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import { ballotsEqual, type Ballot, type LogIndex, type Pid } from '../model/ballot.ts';
import type {
  AcceptSync,
  DecidedEntries,
  LogExtent,
  LogSummary,
  Message,
  MessageBody,
} from '../model/messages.ts';
import type { EntryComparison } from '../model/options.ts';
import { announceDecidedIdx, requestDecided } from './decided-transfer.ts';
import type { ProtocolContext } from './protocol-context.ts';

/** A summary covers this many entries, because two forks may have one equal entry by chance. */
const SAMPLE_ENTRIES = 8;
/** If those entries are larger than this, the summary covers only the last one. */
const SAMPLE_BYTES = 256 * 1024;
/**
 * A finding about a peer is forgotten after this many heartbeat rounds without new evidence, because
 * the peer may have been restarted on other data. The next join then compares the logs again.
 */
const KEPT_ROUNDS = 10;

/** Where two logs differ, and the round with which the peer has sent its entry. */
interface ForkedEntry {
  readonly idx: LogIndex;
  readonly round: Ballot;
}

type Finding =
  /** The peer's digest of this entry differs, and the entry itself has been requested. */
  | { readonly kind: 'suspect'; readonly idx: LogIndex; readonly askedAtTick: number }
  /** A codec makes the peer's entries look different, so they are not compared. */
  | { readonly kind: 'equal' }
  | {
      readonly kind: 'forked';
      /** Undefined if the lengths of the logs alone prove the fork. */
      readonly entry: ForkedEntry | undefined;
      /** False while a codec may be the cause, because the peer has not confirmed the difference. */
      readonly isCertain: boolean;
    };

const SEES_FORK = { suspect: undefined, equal: false, forked: true } as const;

interface ForkGuardOptions<T> {
  readonly pid: Pid;
  readonly log: ReplicatedLog<T>;
  readonly comparison: EntryComparison<T>;
  /** Returns the context of the current configuration. */
  readonly context: () => ProtocolContext<T>;
  /** Makes both sides repeat what was dropped. */
  readonly resume: (pid: Pid) => void;
  /** Ends this server's ballot if it leads. */
  readonly resign: () => void;
  readonly halt: (error: OmnikvError) => never;
}

export class ForkGuard<T> {
  readonly #options: ForkGuardOptions<T>;
  readonly #findings = new Map<Pid, Finding & { readonly atTick: number }>();
  /** The ballot of the last AcceptSync that this server has sent to each peer. */
  readonly #syncedBallots = new Map<Pid, Ballot>();
  #ticks = 0;
  #toldAtTick = 0;

  constructor(options: ForkGuardOptions<T>) {
    this.#options = options;
  }

  /** The servers whose logs are known to differ from this one's, in ascending order. */
  get forkedPids(): Pid[] {
    const forked = [...this.#findings].filter(([, it]) => it.kind === 'forked' && it.isCertain);
    return forked.map(([pid]) => pid).sort((a, b) => a - b);
  }

  /** Whether a finding is open, whose expiry needs every tick. */
  get isWaiting(): boolean {
    return this.#findings.size > 0;
  }

  /** Returns the summary for a message that is being sent, or undefined if its kind needs none. */
  summaryFor(to: Pid, body: MessageBody<T>): LogSummary | undefined {
    switch (body.kind) {
      case 'prepare':
        return this.#summarize(to, body.decidedIdx);
      case 'promise':
        return this.#summarize(to, body.suffix.firstIdx);
      case 'acceptSync':
        this.#syncedBallots.set(to, body.ballot);
        return this.#summarize(to, body.firstIdx);
      case 'decidedEntries':
        return this.#summarize(to, body.entries.length > 0 ? body.firstIdx : 0);
      case 'snapshotOffer':
        return this.#summarize(to, 0);
      default:
        return undefined;
    }
  }

  /** Returns whether the roles may handle a message. */
  admits({ from, to, body, summary }: Message<T>): boolean {
    // The roles ignore a message for another server, which must not count as evidence either.
    if (to !== this.#options.pid || from === to) return true;
    if (this.#isOfForgottenBallot(from, body)) {
      this.#options.resign();
      return false;
    }
    if (summary !== undefined && haveImpossibleLengths(this.#extent, summary))
      return this.#noteFork(from, undefined, true);
    if (summary?.seesFork === false && !this.forkedPids.includes(from)) this.#noteEqual(from);
    const hasEntries = body.kind === 'decidedEntries' || body.kind === 'acceptSync';
    if (hasEntries && !this.#compareEntries(from, body, summary?.seesFork === true)) return false;
    if (summary === undefined && this.#findings.size === 0) return true;
    const kind = this.#findings.get(from)?.kind;
    // A request changes nothing here, and its answer shows the fork to the other server.
    if (kind === 'forked') return body.kind === 'decidedRequest';
    // A snapshot of the other side would replace the entries that only this server may have.
    if (body.kind === 'snapshotOffer' && this.forkedPids.includes(body.decidedRound.pid)) {
      if (body.isAnswer && summary !== undefined) this.#noteCompactedFork(from, summary);
      return false;
    }
    if (summary === undefined || kind === 'equal') return true;
    return this.#compareDigests(from, body, summary);
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#findings.size === 0) return;
    const { roundTicks } = this.#options.context().election;
    for (const [pid, { atTick }] of this.#findings)
      if (this.#ticks - atTick >= KEPT_ROUNDS * roundTicks) this.#findings.delete(pid);
    if (this.#ticks - this.#toldAtTick >= roundTicks) this.#tellForks();
  }

  /**
   * The log's own decided round never falls. The round of its last transfer may be lower, and then
   * shows which later leaders lack these entries.
   */
  get #extent(): LogExtent {
    const { acceptedRound, acceptedIdx, decidedRound, decidedIdx, lastFetch } = this.#options.log;
    const decided = lastFetch?.decidedIdx === decidedIdx ? lastFetch : { decidedIdx, decidedRound };
    return { acceptedRound, acceptedIdx, ...decided };
  }

  /** Describes this log, with the digests of the entries just below `beforeIdx`. */
  #summarize(to: Pid, beforeIdx: LogIndex): LogSummary {
    const { log, comparison } = this.#options;
    const { acceptedRound, acceptedIdx, decidedRound, decidedIdx } = this.#extent;
    // Only a decided entry can be requested, which alone clears a digest that differs by mistake.
    const endIdx = Math.min(beforeIdx, comparison.isExact ? acceptedIdx : decidedIdx);
    // A request for the very first entry is answered with the snapshot instead.
    const lowestIdx = Math.max(log.compactedIdx, Math.min(1, log.snapshotIdx));
    const fromIdx = Math.max(lowestIdx, endIdx - SAMPLE_ENTRIES);
    let entries = log.entries(fromIdx, endIdx, SAMPLE_BYTES);
    if (fromIdx + entries.length < endIdx) entries = log.entries(endIdx - 1, endIdx);
    const digests = entries.map((entry) => comparison.digestOf(entry));
    const firstIdx = endIdx - digests.length;
    const seesFork = SEES_FORK[this.#findings.get(to)?.kind ?? 'suspect'];
    return { acceptedRound, acceptedIdx, decidedRound, decidedIdx, firstIdx, digests, seesFork };
  }

  /**
   * Whether a peer has accepted this leader's ballot without an AcceptSync from it. This server has
   * then led the ballot before and forgotten that, so the peer's log would join unchecked.
   */
  #isOfForgottenBallot(from: Pid, body: MessageBody<T>): boolean {
    if (body.kind !== 'promise' && body.kind !== 'heartbeatReply') return false;
    const ballot = body.kind === 'promise' ? body.acceptedRound : body.accepted?.ballot;
    const { log, election } = this.#options.context();
    if (ballot === undefined || !ballotsEqual(ballot, log.promise)) return false;
    if (!ballotsEqual(ballot, election.ballot)) return false;
    const synced = this.#syncedBallots.get(from);
    return synced === undefined || !ballotsEqual(synced, ballot);
  }

  /** Compares a message's entries with those that this log has too. Returns whether it may be handled. */
  #compareEntries(from: Pid, body: DecidedEntries<T> | AcceptSync<T>, seesFork: boolean): boolean {
    const { log, comparison, context } = this.#options;
    const finding = this.#findings.get(from);
    if (finding?.kind === 'equal' && !seesFork) return true;
    const theirs = extentOf(body);
    const fromIdx = Math.max(body.firstIdx, log.compactedIdx);
    // An AcceptSync replaces the undecided entries, so only the decided ones need to agree.
    const ownEndIdx = body.kind === 'acceptSync' ? log.decidedIdx : log.acceptedIdx;
    const own = log.entries(fromIdx, Math.min(theirs.acceptedIdx, ownEndIdx));
    const at = own.findIndex((entry, i) => {
      return comparison.differ(entry, body.entries[fromIdx + i - body.firstIdx] as T);
    });
    const entry = { idx: fromIdx + at, round: theirs.decidedRound };
    if (at >= 0 && mustAgreeAt(entry.idx, log, theirs))
      return this.#noteFork(from, entry, comparison.isExact || seesFork);
    if (body.kind === 'acceptSync' || own.length === 0 || finding?.kind === 'forked') return true;
    const isAnswer = finding?.kind === 'suspect' && finding.idx === body.firstIdx;
    if (at < 0 && (isAnswer || seesFork)) {
      this.#noteEqual(from);
      announceDecidedIdx(context(), from);
      return false;
    }
    if (!isAnswer) return true;
    // The entry is undecided here, so the decided entries of a later round replace it (X3).
    this.#findings.delete(from);
    if (body.firstIdx > log.decidedIdx) requestDecided(context(), from);
    return true;
  }

  /** Returns false, and requests the entry, if a digest differs where the logs must agree. */
  #compareDigests(from: Pid, body: MessageBody<T>, summary: LogSummary): boolean {
    const { log, comparison, context } = this.#options;
    const { firstIdx, digests } = summary;
    const fromIdx = Math.max(firstIdx, log.compactedIdx);
    const own = log.entries(fromIdx, Math.min(firstIdx + digests.length, log.acceptedIdx));
    // A follower keeps all its entries below an AcceptSync, whatever their round.
    const areKept = body.kind === 'acceptSync' && ballotsEqual(body.ballot, log.promise);
    const at = own.findIndex((entry, i) => {
      const isDifferent = comparison.digestOf(entry) !== digests[fromIdx + i - firstIdx];
      return isDifferent && (areKept || mustAgreeAt(fromIdx + i, log, summary));
    });
    if (at < 0) return true;
    const { outbox, resendTimeoutTicks } = context();
    const last = this.#findings.get(from);
    const ticks = this.#ticks;
    if (last?.kind === 'suspect' && ticks - last.askedAtTick < resendTimeoutTicks()) return false;
    const idx = fromIdx + at;
    this.#findings.set(from, { kind: 'suspect', idx, askedAtTick: ticks, atTick: ticks });
    outbox.send(from, { kind: 'decidedRequest', fromIdx: idx });
    return false;
  }

  /**
   * A peer that has compacted the fork cannot show its entry. It differs from this server too if it has
   * decided that index in the round in which the round's leader has shown another entry.
   */
  #noteCompactedFork(from: Pid, { decidedIdx, decidedRound }: LogSummary): void {
    const fork = this.#findings.get(decidedRound.pid);
    if (fork?.kind !== 'forked' || !fork.isCertain || fork.entry === undefined) return;
    const { idx, round } = fork.entry;
    // If this log has the round too, a restored leader has reused it, so the round proves nothing.
    if (ballotsEqual(round, this.#options.log.decidedRound)) return;
    if (idx < decidedIdx && ballotsEqual(round, decidedRound))
      this.#noteFork(from, fork.entry, true);
  }

  #noteEqual(pid: Pid): void {
    if (this.#findings.get(pid)?.kind === 'equal') return;
    this.#findings.set(pid, { kind: 'equal', atTick: this.#ticks });
    this.#options.resume(pid);
  }

  /** Stops this server if its log differs from those of a quorum. Returns false otherwise. */
  #noteFork(pid: Pid, entry: ForkedEntry | undefined, isProven: boolean): false {
    const { members, emit } = this.#options.context();
    const wasNoted = this.#findings.get(pid)?.kind === 'forked';
    const wasCertain = this.forkedPids.includes(pid);
    const isCertain = wasCertain || isProven;
    this.#findings.set(pid, { kind: 'forked', entry, isCertain, atTick: this.#ticks });
    if (wasNoted && isCertain === wasCertain) return false;
    if (isCertain) emit({ kind: 'logsDiffer', pid });
    const against = this.forkedPids.filter((each) => members.peers.includes(each));
    const isQuorum =
      members.isPrepareQuorum(against.length) && members.isAcceptQuorum(against.length);
    // A joiner does not know the quorums yet.
    if (isQuorum && members.configurationId > 0)
      this.#options.halt(forkedLog(this.#options.pid, against));
    this.#tellForks();
    return false;
  }

  /**
   * Shows this log's side of each fork to all peers. A peer of the other side then shows its own, so
   * that a server also learns of the followers that differ from it.
   */
  #tellForks(): void {
    this.#toldAtTick = this.#ticks;
    const context = this.#options.context();
    const { log, members, outbox } = context;
    const forks = new Map<Pid, LogIndex | undefined>();
    for (const [pid, it] of this.#findings) if (it.kind === 'forked') forks.set(pid, it.entry?.idx);
    if (forks.size === 0) return;
    const { decidedIdx, decidedRound, compactedIdx } = log;
    for (const to of new Set([...members.peers, ...forks.keys()])) {
      for (const idx of forks.has(to) ? [forks.get(to)] : new Set(forks.values())) {
        if (idx !== undefined && idx >= compactedIdx && idx < decidedIdx) {
          const slice = { firstIdx: idx, entries: log.entries(idx, idx + 1) };
          outbox.send(to, { kind: 'decidedEntries', ...slice, decidedIdx, decidedRound });
        } else announceDecidedIdx(context, to);
      }
    }
  }
}

/** What a message with entries says about its sender's log, up to the last of those entries. */
function extentOf<T>(body: DecidedEntries<T> | AcceptSync<T>) {
  const round = body.kind === 'acceptSync' ? body.ballot : body.decidedRound;
  const acceptedIdx = body.firstIdx + body.entries.length;
  return { acceptedRound: round, acceptedIdx, decidedRound: round, decidedIdx: body.decidedIdx };
}

function forkedLog(pid: Pid, others: readonly Pid[]): OmnikvError {
  const message = `the log of server ${pid} contradicts those of a quorum (${others.join(', ')}), as after a restore from copies of different ages`;
  const suggestions = [
    'Copy the storage of this server before you start it again, because it may hold decided entries that the others lack.',
    'Then start a server with isJoining and a pid above all earlier ones, and replace this one with reconfigure.',
  ];
  return new OmnikvError('OMNIKV_LOGS_DIFFER', message, { suggestions });
}
