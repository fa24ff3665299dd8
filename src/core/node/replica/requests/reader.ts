/**
 * Serves reads: linearizable ones after a confirmation round (Q1), local ones at once (Q6). In a
 * confirmation round, a quorum confirms that this node still leads.
 *
 * All linearizable reads of one event loop turn share one round and one read index, and are
 * answered together when that index is applied. A read changes nothing, so it can be retried under
 * a new leader until its deadline. A read whose client confirms this node's ballot needs no round (Q8).
 *
 * Scans are spread over turns so that they do not block the event loop (R8). They need the keys in
 * order, so if many keys are new, each turn sorts a slice while the scans wait. Each turn then
 * answers scans up to a limit of items. A scan that has waited sees the state at a later index.
 */

import { assertRule, unreachable } from '../../../base/assert.ts';
import {
  KEY_SORT_SLICE,
  MAX_WAITING_REQUEST_BYTES,
  MAX_WAITING_REQUESTS,
  SCAN_SLICE,
  SLICE_MS,
} from '../../../base/limits.ts';
import type { ReadOutcome } from '../../../log/omnipaxos/omnipaxos.ts';
import type { Clock } from '../../../base/platform/ports/index.ts';
import { isForLeader, type AnswerTo, type RequestOf } from '../../../store/wire/requests.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { Disposition } from './leadership.ts';
import { DEADLINE_PASSED, keyBytesOf, refuse, type Read, type Refusal } from './request.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import { listLocks, readMany, readOne } from './key-reads.ts';
import { findOverdue, type OverdueKeys } from './overdue-keys.ts';
import type { OverdueReads } from './overdue-reads.ts';
import { leadershipOf, servedBallotOf } from './read-ballots.ts';
import type { LogClock } from '../time/log-clock.ts';
import type { ArchiveRequest } from './log-reads.ts';

export interface ReaderOptions {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly logClock: Pick<LogClock, 'timeLeftMs' | 'showTime'>;
  readonly overdueReads: Pick<OverdueReads, 'holdBack'>;
  /** Returns true while a snapshot is loading, and the state must not be read. */
  readonly isLoading: () => boolean;
  /** Answers the request once a snapshot includes at least the current state. */
  readonly makeSnapshot: (read: Read) => void;
  /** Answers a confirmed read of a Redis gateway, from the current state or a later one. */
  readonly readRedis: (read: Read) => void;
  /** Answers a request about the archive, now or later. */
  readonly readLog: (read: Read, request: ArchiveRequest) => void;
  /** See `FeatureLevels.finishUpgrade`. */
  readonly finishUpgrade: (level: number) => Refusal | undefined;
}

interface AskedGroup {
  readonly id: number;
  /** The decided length when the round began. */
  readonly decidedIdx: number;
  readonly reads: readonly Read[];
}

interface ConfirmedGroup {
  readonly readIdx: number;
  readonly reads: readonly Read[];
}

const TOO_MANY_WAITING: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'too many reads are waiting',
  leader: 0,
};

const LOADING: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'this node is still loading its data',
  leader: 0,
};

export class Reader {
  readonly #options: ReaderOptions;
  /** The number of reads in all of the queues below, and the size of their keys (R1). */
  #heldCount = 0;
  #heldBytes = 0;
  #arrived: Read[] = [];
  /** The groups that await confirmation, oldest first. They are confirmed in that order. */
  #asked: AskedGroup[] = [];
  /** The confirmed groups that wait for their index to be applied, oldest first. */
  #confirmed: ConfirmedGroup[] = [];
  /** Scans that wait only for the keys to be sorted, or for a turn with capacity. */
  #scans: Read[] = [];
  /**
   * Confirmed reads that wait for a log entry to remove one of their keys, which has expired (V9).
   */
  #overdue: Read[] = [];
  /** The number of items that were scanned in this turn. */
  #scannedCount = 0;
  #lastGroup = 0;
  /** The state machine's `addedKeyCount` in the previous turn. */
  #addedKeyCount: number;

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.#addedKeyCount = options.stateMachine.store.addedKeyCount;
  }

  get waitingCount(): number {
    return this.#arrived.length;
  }

  /** Whether any read is unanswered, so that its deadline must be checked. */
  get isWaiting(): boolean {
    return this.#heldCount > 0;
  }

  /** Whether scans are waiting for a later turn. */
  get hasScans(): boolean {
    return this.#scans.length > 0;
  }

  submit(read: Read): void {
    this.#heldCount += 1;
    this.#heldBytes += keyBytesOf(read.body);
    const isFull =
      this.#heldCount > MAX_WAITING_REQUESTS || this.#heldBytes > MAX_WAITING_REQUEST_BYTES;
    if (isFull) this.#refuse(read, TOO_MANY_WAITING);
    else if (isForLeader(read.body)) this.#arrived.push(read);
    else if (this.#options.isLoading()) this.#refuse(read, LOADING);
    else if (this.#options.stateMachine.isReadable) this.#answer(read);
    else this.#confirmed.push({ readIdx: 0, reads: [read] });
  }

  /**
   * Starts one confirmation round for this turn's reads, or else lets them wait for a leader or
   * rejects them.
   */
  admit(disposition: Disposition, nowMs: number): void {
    if (this.#arrived.length === 0) return;
    const arrived = this.#arrived;
    this.#arrived = [];
    const asking: Read[] = [];
    for (const read of arrived) {
      if (read.deadlineAtMs <= nowMs) this.#refuse(read, DEADLINE_PASSED);
      else if (disposition.kind === 'serve') {
        if (this.#isConfirmedByClient(read)) this.#skipRound(read);
        else asking.push(read);
      } else if (nowMs - read.arrivedAtMs >= disposition.timeoutMs) {
        this.#refuse(read, disposition.refusal);
      } else this.#arrived.push(read);
    }
    if (asking.length === 0) return;
    this.#lastGroup += 1;
    const decidedIdx = this.#options.consensus.getDecidedIdx();
    this.#asked.push({ id: this.#lastGroup, decidedIdx, reads: asking });
    this.#options.consensus.requestRead(this.#lastGroup);
  }

  handleOutcome(outcome: ReadOutcome): void {
    const at = this.#asked.findIndex((group) => group.id === outcome.id);
    const [asked] = at < 0 ? [] : this.#asked.splice(at, 1);
    const reads = asked?.reads ?? [];
    if (outcome.kind === 'ready') {
      const isCurrent = outcome.readIdx >= (asked?.decidedIdx ?? 0);
      assertRule(isCurrent, 'Q1', 'a read may miss an entry that was decided before it began');
      this.#confirmed.push({ readIdx: outcome.readIdx, reads });
      return;
    }
    const { code } = outcome;
    // Queue the reads again. They are retried, or rejected by the table in leadership.ts.
    if (code === 'OMNIKV_NOT_LEADER') this.#arrived.push(...reads);
    else {
      // If a neighbour hears another leader, the client can have its request relayed (X7).
      const leader = this.#options.consensus.routesToLeader()?.leader ?? 0;
      for (const read of reads) this.#refuse(read, { code, message: messageOf(code), leader });
    }
  }

  /**
   * Answers the confirmed reads whose index is applied, unless the state cannot be read. A scan, or a
   * read of a key that has expired but is not removed yet, may wait longer.
   */
  answerConfirmed(): void {
    if (this.#confirmed.length + this.#overdue.length === 0 || !this.#isReadable()) return;
    const { appliedIdx } = this.#options.stateMachine;
    for (const read of this.#overdue.splice(0)) this.#answer(read);
    const waiting: ConfirmedGroup[] = [];
    for (const group of this.#confirmed) {
      if (group.readIdx > appliedIdx) waiting.push(group);
      else for (const read of group.reads) this.#answer(read);
    }
    this.#confirmed = waiting;
  }

  /** Sorts a slice of the new keys, and `extraCount` more. Returns true if some are left. */
  sortSlice(extraCount = 0): boolean {
    const { stateMachine, clock } = this.#options;
    let endsAtMs: number | undefined;
    // Most calls find nothing to sort, and need not read the clock.
    const isSliceOver = (): boolean => clock.nowMs() >= (endsAtMs ??= clock.nowMs() + SLICE_MS);
    return stateMachine.store.sortKeys(KEY_SORT_SLICE + extraCount, isSliceOver);
  }

  /** Sorts a slice if scans wait for it, then answers a slice of them. Called once a turn. */
  answerScans(): void {
    this.#scannedCount = 0;
    const { stateMachine } = this.#options;
    const addedCount = Math.max(0, stateMachine.store.addedKeyCount - this.#addedKeyCount);
    this.#addedKeyCount = stateMachine.store.addedKeyCount;
    if (!this.hasScans || !this.#isReadable()) return;
    // Sorting must outrun writing, so a turn also sorts as many keys as it added (R11).
    const needsOrder = this.#scans.some(({ body }) => body.kind === 'scan');
    if (needsOrder && this.sortSlice(addedCount)) return;
    let count = 0;
    for (; count < this.#scans.length && this.#scannedCount < SCAN_SLICE; count++) {
      this.#replyUnlessOverdue(this.#scans[count]!);
    }
    this.#scans = this.#scans.slice(count);
  }

  /**
   * Rejects the reads whose deadline has passed, except those in `#arrived`, which `admit` checks.
   */
  expire(nowMs: number): void {
    this.#asked = this.#asked.map(({ id, decidedIdx, reads }) => ({
      id,
      decidedIdx,
      reads: this.#refuseExpired(reads, nowMs),
    }));
    this.#confirmed = this.#confirmed
      .map(({ readIdx, reads }) => ({
        readIdx,
        reads: this.#refuseExpired(reads, nowMs),
      }))
      .filter(({ reads }) => reads.length > 0);
    this.#scans = [...this.#refuseExpired(this.#scans, nowMs)];
    this.#overdue = [...this.#refuseExpired(this.#overdue, nowMs)];
  }

  refuseAll(refusal: Refusal): void {
    const groups = [...this.#asked, ...this.#confirmed].flatMap((group) => group.reads);
    const all = [...this.#arrived, ...groups, ...this.#overdue, ...this.#scans];
    for (const read of all) this.#refuse(read, refusal);
    this.#arrived = [];
    this.#asked = [];
    this.#confirmed = [];
    this.#overdue = [];
    this.#scans = [];
  }

  #isConfirmedByClient({ body }: Read): boolean {
    if (body.kind !== 'redisRead' || body.ballot === undefined) return false;
    return body.ballot === servedBallotOf(this.#options.consensus);
  }

  /** The sink marks the answer, so that it cannot pass for a confirmed one, whichever code sends it. */
  #skipRound(read: Read): void {
    const sink: Read['sink'] = {
      reply: (id, body) =>
        read.sink.reply(id, body.kind === 'redisPart' ? { isUnconfirmed: true, ...body } : body),
    };
    const readIdx = this.#options.consensus.getDecidedIdx();
    this.#confirmed.push({ readIdx, reads: [{ ...read, sink }] });
  }

  /** No read may see a snapshot that is partly loaded, or an entry that is partly applied (G21). */
  #isReadable(): boolean {
    return !this.#options.isLoading() && this.#options.stateMachine.isReadable;
  }

  #release({ body }: Read): void {
    this.#heldCount -= 1;
    this.#heldBytes -= keyBytesOf(body);
  }

  #refuse(read: Read, refusal: Refusal): void {
    this.#release(read);
    refuse(read, refusal);
  }

  #refuseExpired(reads: readonly Read[], nowMs: number): readonly Read[] {
    if (!reads.some((read) => read.deadlineAtMs <= nowMs)) return reads;
    return reads.filter((read) => {
      const isAlive = read.deadlineAtMs > nowMs;
      if (!isAlive) this.#refuse(read, DEADLINE_PASSED);
      return isAlive;
    });
  }

  #answer(read: Read): void {
    const { kind } = read.body;
    if ((kind === 'scan' || kind === 'rows') && this.#mustWait(kind)) this.#scans.push(read);
    else this.#replyUnlessOverdue(read);
  }

  /** A local read may be stale, so only a linearizable one looks for overdue keys (Q6, V9). */
  #replyUnlessOverdue(read: Read): void {
    const { overdueReads } = this.#options;
    const heldBack = isForLeader(read.body) ? overdueReads.holdBack(read, this.#search) : undefined;
    if (heldBack === undefined) this.#reply(read);
    else if (heldBack.kind === 'refused') this.#refuse(read, heldBack.refusal);
    else this.#overdue.push(read);
  }

  readonly #search = ({ body }: Read, found: OverdueKeys, nowMs: number): void => {
    this.#scannedCount += findOverdue(this.#options.stateMachine, body, found, nowMs);
  };

  /** Whether a new scan must wait. If scans are queued, this turn has already sorted its slice. */
  #mustWait(kind: 'scan' | 'rows'): boolean {
    if (this.hasScans || this.#scannedCount >= SCAN_SLICE) return true;
    return kind === 'scan' && this.sortSlice();
  }

  #finishUpgrade(read: Read, level: number): void {
    const refusal = this.#options.finishUpgrade(level);
    if (refusal === undefined) read.sink.reply(read.requestId, { kind: 'pong' });
    else refuse(read, refusal);
  }

  #scan({ range }: RequestOf<'scan'>): AnswerTo<'scan'> {
    const { store, appliedIdx } = this.#options.stateMachine;
    const { items, hasMore } = store.scan(range);
    // A scan that finds nothing still costs a search.
    this.#scannedCount += 1 + items.length;
    return { kind: 'items', items, hasMore, appliedIdx };
  }

  #readTime(): AnswerTo<'logTime'> {
    const { stateMachine, logClock } = this.#options;
    return { kind: 'logTime', appliedIdx: stateMachine.appliedIdx, ...logClock.showTime() };
  }

  #readAuthority(): AnswerTo<'authorityState'> {
    const { access: state } = this.#options.stateMachine;
    return { kind: 'authorityState', state, authority: state.authority };
  }

  #reply(read: Read): void {
    this.#release(read);
    const { requestId, sink, body } = read;
    const { stateMachine, consensus } = this.#options;
    assertRule(stateMachine.isReadable, 'G21', 'a read sees an entry that is partly applied');
    switch (body.kind) {
      case 'get':
        sink.reply(requestId, readOne(stateMachine, body.key));
        return;
      case 'getMany':
        sink.reply(requestId, readMany(this.#options, body));
        return;
      case 'locks':
        sink.reply(requestId, listLocks(this.#options, body.prefix));
        return;
      case 'scan':
        sink.reply(requestId, this.#scan(body));
        return;
      case 'logTime':
        sink.reply(requestId, this.#readTime());
        return;
      case 'confirmLeader':
        sink.reply(requestId, { kind: 'confirmedLeader', leadership: leadershipOf(consensus) });
        return;
      case 'accessState':
        sink.reply(requestId, { kind: 'accessState', state: stateMachine.access });
        return;
      case 'authorityState':
        sink.reply(requestId, this.#readAuthority());
        return;
      case 'users':
        // The encoding of this reply has no field for the hash of a password.
        sink.reply(requestId, { kind: 'users', users: stateMachine.access.users ?? [] });
        return;
      case 'rows':
        // The free rows that a page passes cost about as much as a thousand keys.
        this.#scannedCount += body.limit === 0 ? 1 : Math.max(body.limit, 1_000);
        sink.reply(requestId, { kind: 'rows', ...stateMachine.store.listRows(body) });
        return;
      case 'redisRead':
      case 'redisMore':
      case 'redisUpload':
        this.#options.readRedis(read);
        return;
      case 'decidedLog':
      case 'logPage':
      case 'forgetArchive':
      case 'keptFlushes':
      case 'forgetFlushes':
        this.#options.readLog(read, body);
        return;
      case 'finishUpgrade':
        this.#finishUpgrade(read, body.level);
        return;
      case 'snapshot':
        this.#options.makeSnapshot(read);
        return;
      default:
        unreachable(body);
    }
  }
}

function messageOf(code: Refusal['code']): string {
  if (code === 'OMNIKV_NO_QUORUM') return 'the leader has lost its quorum';
  return 'too many reads are waiting to be confirmed';
}
