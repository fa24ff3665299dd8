/**
 * Limits the reads in flight, but only while clients leave before their answers (G98).
 *
 * A read that has been sent cannot be taken back, and its reply delays all later ones. If the replies
 * take longer than the clients wait, every client retries, and the link stays full of replies for
 * clients that have left. A read that waits in its lane costs the link nothing, and can be dropped.
 */

import { MAX_ROUND_TRIP_MS, MIN_LINK_BYTES_PER_SECOND } from '../../../../core/base/limits.ts';
import type { Clock } from '../../../../core/base/platform/ports/index.ts';

/** The replies in flight may fill the link for this long beyond its round trip. */
const QUEUE_MS = 200;
/** This much may always be in flight, so a leader that is merely slow does not limit small reads. */
const MIN_BYTES = 128 * 1_024;
/** One reply arrives while the next one is requested, however large they are. */
const MIN_BATCHES = 2;
/** A window that left as one batch would leave the link idle for a round trip. */
const BATCHES_PER_WINDOW = 4;
/** A larger answer would come in parts, each of which costs a round trip. */
const MAX_BATCH_BYTES = 128 * 1_024;
/** The rates are averages over about this time, because single samples vary a thousandfold. */
const AVERAGE_MS = 1_000;
/** The limit outlasts the replies in flight by this. Only an answer renews it, so it also ends in an outage. */
const LAPSE_MS = 2_000;
/** The leader may have moved, so the window empties this often to measure the round trip again. */
const MEASURE_MS = 10_000;
/** While not all reads may leave, the oldest ones get a batch this often, so that none starves. */
const OLDEST_TURN = 8;

/** A client that has ended its input counts as `gone` only if it had waited long for a reply (G6). */
export type Presence = 'waiting' | 'ending' | 'gone';

interface Read {
  readonly units: readonly unknown[];
  /** Default: `waiting`. */
  readonly presence?: Presence;
}

/** Ends a batch. The leader may have answered only its first units, or none. */
export type EndBatch = (answer?: {
  readonly sizeBytes: number;
  readonly unitCount: number;
}) => void;

/** Each user has its own estimate, so that small reads are not charged for another user's large ones. */
interface Lane {
  /** The expected size of one unit's reply. */
  unitBytes: number;
  unitsInFlight: number;
  turn: number;
}

export class ReadWindow {
  readonly #clock: Clock;
  readonly #lanes = new Map<number, Lane>();
  /** The bytes that were answered in about the `AVERAGE_MS` before `#answeredAtMs`. */
  #recentBytes = 0;
  #answeredAtMs = -Infinity;
  /** The batches in flight, the oldest first. */
  readonly #batches = new Set<{ readonly reads: readonly Read[]; readonly sentAtMs: number }>();
  #roundTripMs = MAX_ROUND_TRIP_MS;
  #measuredAtMs = -Infinity;
  /** Whether a waiting read has lost its client, or may have, since the last answer. */
  #hasDeparture = false;
  #limitsUntilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isLimiting(): boolean {
    return this.#clock.nowMs() < this.#limitsUntilMs;
  }

  /**
   * Returns the reads that may leave next, or undefined if the queue may leave in its order. Reads whose
   * clients are gone come first and alone, and the caller drops them.
   */
  select<R extends Read>(laneId: number, queue: readonly R[]): readonly R[] | undefined {
    const nowMs = this.#clock.nowMs();
    if (nowMs >= this.#limitsUntilMs) {
      if (!this.#hasOldestLeft(nowMs)) return undefined;
      this.#limit(nowMs);
    }
    const lane = this.#laneOf(laneId);
    const maxBytes = this.#nextBatchBytes();
    if (maxBytes <= 0) return [];
    const gone = queue.filter(isGone);
    // Reads of clients that have ended their input pile up, and would flood the link if the limit ended.
    this.#hasDeparture ||= gone.length > 0 || queue.some(({ presence }) => presence === 'ending');
    if (gone.length > 0) return gone;
    const maxUnits = maxBytes / lane.unitBytes;
    if (firstWithin(queue, maxUnits).length === queue.length) return undefined;
    return firstWithin(byUrgency(queue, ++lane.turn), maxUnits);
  }

  /** Counts a batch as in flight. Call the result once, before the reads get their answers. */
  begin(laneId: number, reads: readonly Read[]): EndBatch {
    const lane = this.#laneOf(laneId);
    const sentAtMs = this.#clock.nowMs();
    const unitCount = reads.reduce((sum, { units }) => sum + units.length, 0);
    const isProbe = this.#batches.size === 0 && this.#needsProbe(sentAtMs);
    const batch = { reads, sentAtMs };
    this.#batches.add(batch);
    if (isProbe) this.#measuredAtMs = sentAtMs;
    lane.unitsInFlight += unitCount;
    return (answer) => {
      this.#batches.delete(batch);
      lane.unitsInFlight -= unitCount;
      if (answer === undefined || this.#batches.size === 0)
        this.#limitsUntilMs = Math.min(this.#limitsUntilMs, this.#clock.nowMs() + LAPSE_MS);
      if (answer === undefined || answer.unitCount === 0) return;
      const nowMs = this.#clock.nowMs();
      const tookMs = nowMs - sentAtMs;
      this.#roundTripMs = Math.min(tookMs, isProbe ? MAX_ROUND_TRIP_MS : this.#roundTripMs);
      const weight = answer.unitCount / (answer.unitCount + 1);
      lane.unitBytes += weight * (answer.sizeBytes / answer.unitCount - lane.unitBytes);
      this.#recentBytes *= Math.exp((this.#answeredAtMs - nowMs) / AVERAGE_MS);
      // The parts of a large answer have arrived over its whole time, and not just now.
      const recentShare = answer.sizeBytes > MAX_BATCH_BYTES ? Math.min(1, AVERAGE_MS / tookMs) : 1;
      this.#recentBytes += recentShare * answer.sizeBytes;
      this.#answeredAtMs = nowMs;
      const isCongested = tookMs > this.#roundTripMs + QUEUE_MS || nowMs < this.#limitsUntilMs;
      if (isCongested && (this.#hasDeparture || reads.some(isGone))) this.#limit(nowMs);
      this.#hasDeparture = false;
    };
  }

  /**
   * Whether a client of the oldest batch has left, behind many replies. Until that batch was answered,
   * the retries would add seconds of further replies to the link.
   */
  #hasOldestLeft(nowMs: number): boolean {
    const [oldest] = this.#batches;
    if (oldest === undefined || nowMs - oldest.sentAtMs <= this.#roundTripMs + QUEUE_MS)
      return false;
    if (nowMs - this.#answeredAtMs > LAPSE_MS || this.#bytesInFlight() <= MIN_BYTES) return false;
    return oldest.reads.some(isGone);
  }

  #limit(nowMs: number): void {
    this.#limitsUntilMs = nowMs + LAPSE_MS + this.#backlogMs();
  }

  /** The time that the replies in flight may still need. Large ones arrive in parts, and end together. */
  #backlogMs(): number {
    const bytesPerSecond = (1_000 * this.#recentBytes) / AVERAGE_MS;
    return (1_000 * this.#bytesInFlight()) / Math.max(MIN_LINK_BYTES_PER_SECOND, bytesPerSecond);
  }

  #bytesInFlight(): number {
    let sizeBytes = 0;
    for (const lane of this.#lanes.values()) sizeBytes += lane.unitsInFlight * lane.unitBytes;
    return sizeBytes;
  }

  /** The size of the replies that the next batch may ask for. Any positive size allows one read. */
  #nextBatchBytes(): number {
    if (this.#needsProbe(this.#clock.nowMs())) return this.#batches.size === 0 ? 1 : 0;
    const linkBytes = (this.#recentBytes * (this.#roundTripMs + QUEUE_MS)) / AVERAGE_MS;
    const windowBytes = Math.max(MIN_BYTES, linkBytes);
    const freeBytes = windowBytes - this.#bytesInFlight();
    const batchBytes = Math.min(windowBytes / BATCHES_PER_WINDOW, MAX_BATCH_BYTES);
    return freeBytes > 0 || this.#batches.size < MIN_BATCHES ? batchBytes : 0;
  }

  /** A probe is a single read that is sent while nothing else is in flight. */
  #needsProbe(nowMs: number): boolean {
    return nowMs < this.#limitsUntilMs && nowMs - this.#measuredAtMs > MEASURE_MS;
  }

  #laneOf(id: number): Lane {
    let lane = this.#lanes.get(id);
    if (lane === undefined) {
      lane = { unitBytes: MIN_BYTES / BATCHES_PER_WINDOW, unitsInFlight: 0, turn: 0 };
      this.#lanes.set(id, lane);
    }
    return lane;
  }
}

export function isGone({ presence }: Read): boolean {
  return presence === 'gone';
}

/**
 * Most batches take the newest reads, because the clients of the oldest are about to leave. Most clients
 * that have ended their input have left too, so they get only every second turn of the oldest.
 */
function byUrgency<R extends Read>(queue: readonly R[], turn: number): readonly R[] {
  if (turn % (2 * OLDEST_TURN) === 0) return queue;
  const waiting = queue.filter(({ presence }) => presence !== 'ending');
  if (waiting.length === 0) return queue;
  return turn % OLDEST_TURN === 0 ? waiting : waiting.reverse();
}

/** Returns the first reads that have at most `maxUnits` together, but at least one. */
function firstWithin<R extends Read>(reads: readonly R[], maxUnits: number): readonly R[] {
  let unitCount = 0;
  const end = reads.findIndex(({ units }) => (unitCount += units.length) > maxUnits);
  return end < 0 ? reads : reads.slice(0, Math.max(1, end));
}
