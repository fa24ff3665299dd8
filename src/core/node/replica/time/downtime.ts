/**
 * Finds the log time at which a new leader's clock starts, so that the time without a leader counts
 * for TTLs (V12).
 *
 * A leader sends readings of its clock to all nodes. Its successor asks the members for their last
 * reading and its age. Each sum says what the old clock would show now, so the result is a point in
 * log time and not a duration: an outage cannot be counted twice, however often recovery crashes.
 *
 * An age that one process has measured is as reliable as a leader's own clock. An age that spans a
 * restart or a suspension may come from a wall clock, so it counts only as far as a prepare quorum
 * confirms it (V14). If hosts stop one after another and return in the same order, only one of that
 * quorum may have heard the last leader. The older readings of the others then confirm a little less.
 *
 * An age begins when a message is read, which for a frozen node is long after it was sent. A message
 * that may have waited is therefore treated as lost, and its sender is asked again (V17).
 *
 * The clock of a leader whose host is suspended loses that time. Such a leader resigns, so that the
 * suspension is an outage like any other, and no single host decides how long it was (V20).
 */

import { OUTAGE_MS } from '../../../base/limits.ts';
import { compareBallots, formatBallot, type Ballot } from '../../../log/omnipaxos/model/ballot.ts';
import type { Logger } from '../../../base/platform/ports/index.ts';
import type {
  AgedReading,
  ClockMessage,
  Cover,
  LeaderReading,
} from '../../../store/wire/clock-codec.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import {
  LastReading,
  MAX_DELAY_MS,
  ANCHOR_TOLERANCE_MS,
  type LastReadingOptions,
} from './last-reading.ts';
import { SuspensionWatch, type SuspensionOptions } from './suspension.ts';

const NOTICE_MS = 500;
/** A notice follows a clock entry sooner, which keeps a successor's deduction for drift small. */
const EARLY_NOTICE_MS = 100;
/** The rates of two monotonic clocks are assumed to differ by less than this share. */
const MAX_DRIFT = 0.1;
const QUERY_MS = 200;
/** A report counts only if it arrives this soon after the query. */
const ANSWER_MS = 2_000;
/** How long a leader that suspects an outage waits for the members that could confirm it. */
const REPORT_WAIT_MS = 3_000;
/**
 * An age that spans a restart or a suspension is reduced by this, because it may start from a stale
 * anchor. A live age starts at the arrival of its own reading, and is reduced only for drift.
 */
const MARGIN_MS = 2 * ANCHOR_TOLERANCE_MS;

export interface DowntimeOptions extends LastReadingOptions, SuspensionOptions {
  readonly pid: number;
  readonly stateMachine: Pick<StateMachine, 'nowMs' | 'nextDeadlineMs' | 'lastClockEntry'>;
  readonly connected: ReadonlySet<number>;
  readonly send: (to: number, message: ClockMessage) => void;
  readonly logger: Logger;
}

export interface ClockStart {
  readonly logMs: number;
  readonly followsOutage: boolean;
  /** The last log time at which an earlier leader is known to have accepted renewals (V15). */
  readonly servedMs: number;
}

interface Report {
  readonly reading: AgedReading | undefined;
  readonly arrivedAtMs: number;
}

export class Downtime {
  readonly #options: DowntimeOptions;
  readonly #last: LastReading;
  readonly #suspension: SuspensionWatch;
  /** The peers' answers to this leader. */
  readonly #reports = new Map<number, Report>();
  /** When the first and the last query since each peer's last report were sent. */
  readonly #queries = new Map<number, number>();
  /** When the last notice of a serving leader arrived. */
  #heardAtMs = -Infinity;
  #askedAtMs = -Infinity;
  #waitsUntilMs: number | undefined;
  #announcedAtMs = -Infinity;
  #announcedLogMs = 0;
  #announcedCount = 0;
  /** When this leader last announced its time after a silence as long as an outage. */
  #returnedAtMs = -Infinity;

  constructor(options: DowntimeOptions) {
    this.#options = options;
    this.#last = new LastReading(options);
    this.#suspension = new SuspensionWatch(options);
  }

  /** Whether a leader has served so recently that there cannot have been an outage. */
  get hasHeardLeader(): boolean {
    return this.#options.clock.nowMs() - this.#heardAtMs <= OUTAGE_MS && !this.#last.hasSlept;
  }

  /** Whether this leader's host has been suspended since its ballot began. */
  get hasLeaderSlept(): boolean {
    return this.#suspension.hasSlept;
  }

  onTurn(): void {
    this.#last.onTurn();
  }

  /** Called when this node begins to lead in another ballot. */
  reset(): void {
    this.#suspension.start();
    this.#reports.clear();
    this.#askedAtMs = this.#announcedAtMs = this.#returnedAtMs = -Infinity;
    this.#waitsUntilMs = undefined;
  }

  handle(from: number, message: ClockMessage): void {
    if (message.kind === 'clockNotice') this.#onNotice(from, message.reading, message.isServing);
    else if (message.kind === 'clockReport') this.#onReport(from, message.reading, message.queryId);
    else {
      const { queryId } = message;
      this.#options.send(from, { kind: 'clockReport', reading: this.#last.report(), queryId });
    }
  }

  /** Tells all nodes the leader's time, if that is due or a peer has connected. */
  announce(ballot: Ballot, logMs: number, isServing: boolean): void {
    const { pid, clock, connected, send, stateMachine } = this.#options;
    const nowMs = clock.nowMs();
    const intervalMs = stateMachine.nowMs > this.#announcedLogMs ? EARLY_NOTICE_MS : NOTICE_MS;
    const isDue =
      nowMs - this.#announcedAtMs >= intervalMs || connected.size > this.#announcedCount;
    this.#announcedCount = connected.size;
    // After a suspension within this turn, a notice would replace the readings that prove it.
    if (!isDue || this.hasLeaderSlept) return;
    const wasSilent = nowMs - this.#announcedAtMs > OUTAGE_MS || this.#last.hasSlept;
    if (wasSilent && this.#announcedAtMs > -Infinity) this.#returnedAtMs = nowMs;
    this.#announcedAtMs = nowMs;
    this.#announcedLogMs = logMs;
    // A leader that was frozen does not know yet whether it has been replaced (V18).
    const isCertain = nowMs - this.#returnedAtMs > OUTAGE_MS;
    const notice = {
      kind: 'clockNotice',
      reading: { ballot, logMs },
      isServing: isServing && isCertain,
    } as const;
    this.handle(pid, notice);
    for (const peer of connected) send(peer, notice);
  }

  /**
   * Asks the members that have not answered. A new leader calls this from its Prepare phase until its
   * clock starts. It asks even if it has a recent reading, because it may adopt a clock entry that
   * only another member's reading covers (V13).
   */
  ask(): void {
    const { clock, connected } = this.#options;
    if (clock.nowMs() - this.#askedAtMs < QUERY_MS) return;
    // Time in which this node was frozen is no time that the members had for their reports.
    if (clock.nowMs() - this.#askedAtMs > ANSWER_MS) this.#waitsUntilMs = undefined;
    this.#askedAtMs = clock.nowMs();
    for (const peer of this.#silentMembers()) {
      if (connected.has(peer)) this.#query(peer);
    }
  }

  /**
   * Returns where the clock starts, or undefined if the leader must wait for more reports. The
   * leader must have applied the log that it adopted, and must not have appended a clock entry.
   */
  findStart(): ClockStart | undefined {
    const { consensus, stateMachine, clock, logger } = this.#options;
    const own = this.#last.report();
    const all = this.#readings(own);
    const valid = validAmong(all, stateMachine.lastClockEntry);
    // A reading without its age is as reliable as a clock entry of the same leader.
    const servedMs = Math.max(stateMachine.nowMs, ...valid.map(({ logMs }) => logMs));
    const { members = [], readQuorumSize = 1 } = consensus.getConfiguration() ?? {};
    // The delay of a report is missing from its age, so this node's own recent reading is preferred.
    const isOwnEnough = this.hasHeardLeader && own !== undefined && valid.includes(own);
    const live = (isOwnEnough ? [own] : valid)
      .filter(({ isLive }) => isLive)
      .map((reading) => presentOf(reading) - driftMsOf(reading, stateMachine.nowMs));
    const confirmedMs = valid.map(presentOf).sort((a, b) => b - a)[readQuorumSize - 1] ?? 0;
    const presentMs = live.length > 0 ? Math.min(...live) : confirmedMs;
    const startMs = Math.max(servedMs, live.length > 0 ? presentMs : presentMs - MARGIN_MS);
    // An election never waits for reports. Those of the prepare quorum have arrived by now.
    if (this.hasHeardLeader) return { logMs: startMs, followsOutage: false, servedMs };
    if (presentMs - servedMs > OUTAGE_MS) {
      logger.info('downtime-counted', { addedMs: startMs - stateMachine.nowMs });
      return { logMs: startMs, followsOutage: true, servedMs };
    }
    // The old leader may have announced an outage, and died before its entry was decided.
    const followsOutage =
      stateMachine.nextDeadlineMs < servedMs && servedMs - stateMachine.nowMs > OUTAGE_MS;
    const usual = { logMs: startMs, followsOutage, servedMs };
    const silentCount = this.#silentMembers().length;
    const isSuspected = all.some((reading) => presentOf(reading) - servedMs > OUTAGE_MS);
    const hasEnough = !isSuspected && members.length - silentCount >= readQuorumSize;
    if (live.length > 0 || hasEnough) return usual;
    this.#waitsUntilMs ??= clock.nowMs() + REPORT_WAIT_MS;
    if (silentCount > 0 && clock.nowMs() < this.#waitsUntilMs) return undefined;
    const older = all.filter((reading) => !valid.includes(reading));
    const logMs = confirmedByOlder(valid, older, readQuorumSize) - MARGIN_MS;
    if (logMs > servedMs && valid.every((reading) => presentOf(reading) - servedMs > OUTAGE_MS)) {
      const olderBallots = older.map(({ ballot }) => formatBallot(ballot));
      logger.info('downtime-counted', { addedMs: logMs - stateMachine.nowMs, olderBallots });
      return { logMs, followsOutage: true, servedMs };
    }
    if (isSuspected) logger.warn('downtime-not-confirmed', { readQuorumSize });
    return usual;
  }

  #onNotice(from: number, reading: LeaderReading, isServing: boolean): void {
    const { pid, clock } = this.#options;
    if (this.#last.supersedes(reading)) return;
    if (from !== pid && this.#last.seemsLate(reading)) {
      const lastMs = this.#queries.get(from) ?? -Infinity;
      // Until a report arrives, this node cannot confirm an outage. The next notice therefore repeats
      // a lost query, while a burst of notices that have waited causes only one.
      if (clock.nowMs() - lastMs > QUERY_MS) this.#query(from);
      return;
    }
    if (this.#last.hasSlept) this.#heardAtMs = -Infinity;
    this.#last.receive(reading);
    if (isServing) this.#heardAtMs = clock.nowMs();
  }

  #onReport(from: number, reading: AgedReading | undefined, queryId: number): void {
    const nowMs = this.#options.clock.nowMs();
    this.#queries.delete(from);
    const tookMs = (this.#queryId() - queryId) >>> 0;
    if (tookMs > ANSWER_MS) return;
    this.#reports.set(from, { reading, arrivedAtMs: nowMs });
    // A leader's prompt report of its own clock has not waited, however late its notices seem.
    if (reading?.ballot.pid !== from || !reading.isLive || reading.ageMs > MAX_DELAY_MS) return;
    if (this.#last.seemsLate(reading))
      this.#last.receive({ ballot: reading.ballot, logMs: reading.logMs });
  }

  #query(peer: number): void {
    this.#queries.set(peer, this.#options.clock.nowMs());
    this.#options.send(peer, { kind: 'clockQuery', queryId: this.#queryId() });
  }

  /**
   * A query is named by its time in milliseconds, modulo 2^32. The host's uptime is preferred, because
   * it also runs while the host is suspended or this process restarts.
   */
  #queryId(): number {
    const { bootId, uptimeMs } = this.#options.hostTime();
    return (bootId === undefined ? this.#options.clock.nowMs() : uptimeMs) >>> 0;
  }

  /** The members' readings, with their present ages. */
  #readings(own: AgedReading | undefined): AgedReading[] {
    const { pid, consensus, clock } = this.#options;
    return (consensus.getConfiguration()?.members ?? []).flatMap((member) => {
      if (member === pid) return own ?? [];
      const report = this.#reports.get(member);
      if (report?.reading === undefined) return [];
      const ageMs = report.reading.ageMs + Math.floor(clock.nowMs() - report.arrivedAtMs);
      return { ...report.reading, ageMs };
    });
  }

  /** The members that may still report. */
  #silentMembers(): number[] {
    const { pid, consensus } = this.#options;
    const members = consensus.getConfiguration()?.members ?? [];
    return members.filter((member) => member !== pid && !this.#reports.has(member));
  }
}

/** What the clock from which the reading was taken would show now. */
function presentOf({ logMs, ageMs }: AgedReading): number {
  return logMs + ageMs;
}

/**
 * By how much a faster clock may have gained on the leader's between the reading and the last clock
 * entry. A TTL that this entry has started would end early by that amount.
 */
function driftMsOf({ logMs }: AgedReading, lastEntryMs: number): number {
  return Math.min(MARGIN_MS, Math.ceil(MAX_DRIFT * Math.max(0, lastEntryMs - logMs)));
}

/**
 * Returns the log time that too few valid readings prove if older ones complete their quorum, or 0 (V14).
 *
 * An older reading is ahead by the time that later leaders have lost, which no node knows. It can
 * therefore only limit the valid readings, and a fast clock among those could still gain the lost time.
 * Two deductions prevent that: `OUTAGE_MS`, which covers the usual loss, and the
 * amount by which the valid readings are ahead, which they never are if all clocks are right.
 */
function confirmedByOlder(
  valid: readonly AgedReading[],
  older: readonly AgedReading[],
  quorumSize: number,
): number {
  const limitMs = older.map(presentOf).sort((a, b) => b - a)[quorumSize - valid.length - 1];
  if (valid.length === 0 || limitMs === undefined) return 0;
  const claimedMs = Math.min(...valid.map(presentOf));
  return Math.min(claimedMs, limitMs - Math.max(OUTAGE_MS, claimedMs - limitMs));
}

/**
 * Returns the readings from the ballot that wrote the last clock entry, or from a later one (V13).
 * One node that has the entry can vouch for the readings of nodes that missed it.
 */
function validAmong(
  readings: readonly AgedReading[],
  entry: StateMachine['lastClockEntry'],
): AgedReading[] {
  const covering = readings.filter(({ cover }) => covers(cover, entry));
  return readings.filter(({ ballot }) => {
    return covering.some((other) => compareBallots(other.ballot, ballot) <= 0);
  });
}

function covers({ decidedIdx, lastEntry }: Cover, entry: StateMachine['lastClockEntry']): boolean {
  if (entry.endIdx <= decidedIdx) return true;
  return lastEntry?.logMs === entry.logMs && lastEntry.wallMs === entry.wallMs;
}
