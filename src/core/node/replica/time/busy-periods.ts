/**
 * Keeps a long Redis command from causing an election, or a missed deadline (G13, G27).
 *
 * A command runs in one step of the event loop, so the leader answers no heartbeat meanwhile. It
 * therefore first sends a busy notice, during which its silence counts for nothing in an election.
 * All timers go on, and a leader that says that it is unfit is replaced as usual. A notice affects
 * only liveness. It ends with the command, with its time, with the next notice, with the connection
 * to the leader, or with the leadership.
 */

import { MAX_BUSY_NOTICE_MS } from '../../../base/limits.ts';
import type { Clock } from '../../../base/platform/ports/index.ts';
import type { BusyNotice } from '../../../store/wire/relay-codec.ts';
import type { Consensus } from '../ports/consensus.ts';

/** An announcement that no command uses within this many ticks is withdrawn. */
const UNUSED_TICKS = 20;
/**
 * After a long command, the next one waits for this share of its duration. Meanwhile clients
 * reconnect, waiting requests are served, and the protocol's timers advance.
 */
const PAUSE_SHARE = 1 / 4;
const MAX_PAUSE_MS = 500;

export interface BusyPeriodsOptions {
  readonly pid: number;
  readonly consensus: Pick<Consensus, 'getCurrentLeader' | 'excuseSilence'>;
  readonly clock: Clock;
  readonly connected: ReadonlySet<number>;
  readonly send: (to: number, notice: BusyNotice) => void;
  readonly tellClients?: ((leader: number, forMs: number) => void) | undefined;
}

export class BusyPeriods {
  readonly #options: BusyPeriodsOptions;
  /** The leader's notice to this node. */
  #hold: { readonly leader: number; readonly untilMs: number } | undefined;
  /** This node's notice for a command that has not run yet. */
  #announced: { readonly forMs: number; ticks: number } | undefined;
  /** Whether a long command has run in this turn, and whether one has run since the last tick. */
  #isEnding = false;
  #hasRun = false;
  #pausedUntilMs = -Infinity;
  #busyMs = 0;

  constructor(options: BusyPeriodsOptions) {
    this.#options = options;
  }

  /** Whether the node needs every tick. */
  get isActive(): boolean {
    return this.#hold !== undefined || this.#announced !== undefined || this.#hasRun;
  }

  /** Whether other requests have their turn, so that no long command may be announced. */
  get isPausing(): boolean {
    return this.#hasRun || this.#options.clock.nowMs() < this.#pausedUntilMs;
  }

  /**
   * The time by which requests wait. It stands still during long commands, so that no request misses
   * its deadline because of one.
   */
  requestTimeMs(): number {
    return this.#options.clock.nowMs() - this.#busyMs;
  }

  /**
   * Announces a command that takes up to `forMs`, and returns whether it may run now. It may after
   * the next tick, because TLS writes the notice only once the event loop has run.
   */
  announce(forMs: number): boolean {
    if (this.#announced !== undefined && this.#announced.forMs >= forMs) {
      return this.#announced.ticks > 0;
    }
    this.#announced = { forMs, ticks: 0 };
    this.#notify(forMs);
    return false;
  }

  /** Runs the announced command. The notice lasts until `endTurn`, so it also covers the append. */
  runLong<T>(run: () => T): T {
    const { clock } = this.#options;
    const startedAtMs = clock.nowMs();
    try {
      return run();
    } finally {
      const tookMs = clock.nowMs() - startedAtMs;
      this.#announced = undefined;
      this.#isEnding = this.#hasRun = true;
      this.#busyMs += tookMs;
      this.#pausedUntilMs = startedAtMs + tookMs + Math.min(PAUSE_SHARE * tookMs, MAX_PAUSE_MS);
    }
  }

  /** Withdraws the notice of a command that has run, before its reply leaves. */
  endTurn(): void {
    if (!this.#isEnding) return;
    this.#isEnding = false;
    this.#notify(0);
  }

  onNotice(from: number, forMs: number): void {
    const { consensus, clock } = this.#options;
    if (consensus.getCurrentLeader()?.pid !== from) return;
    this.#hold = { leader: from, untilMs: clock.nowMs() + Math.min(forMs, MAX_BUSY_NOTICE_MS) };
    this.#options.tellClients?.(from, Math.min(forMs, MAX_BUSY_NOTICE_MS));
  }

  linkDown(pid: number): void {
    if (this.#hold?.leader === pid) this.#hold = undefined;
  }

  /** Call this before the protocol sees the tick. */
  onTick(): void {
    const { pid, consensus, clock } = this.#options;
    if (this.#hasRun) consensus.excuseSilence(pid);
    this.#hasRun = false;
    if (this.#announced !== undefined && (this.#announced.ticks += 1) > UNUSED_TICKS) {
      this.#announced = undefined;
      this.#notify(0);
    }
    if (this.#hold === undefined) return;
    const { leader, untilMs } = this.#hold;
    const isBusy = clock.nowMs() < untilMs && consensus.getCurrentLeader()?.pid === leader;
    if (isBusy) consensus.excuseSilence(leader);
    else this.#hold = undefined;
  }

  #notify(forMs: number): void {
    const { pid, connected, send, tellClients } = this.#options;
    for (const peer of connected) send(peer, { kind: 'busy', forMs });
    tellClients?.(pid, forMs);
  }
}
