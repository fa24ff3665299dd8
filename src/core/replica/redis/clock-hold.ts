/**
 * Keeps a long Redis command from causing an election (G13).
 *
 * A command runs in one step of the event loop, so the leader answers no heartbeat meanwhile. It
 * therefore first sends a busy notice, for which every node stops its protocol clock. Ticks affect
 * only liveness, so a hold can delay a failover but never endangers safety. A hold ends with its
 * time, with the next notice, with the connection to the leader, or with the leadership.
 */

import { MAX_REDIS_WORK_LIMIT } from '../../limits.js';
import type { Clock } from '../../platform/ports/index.js';
import type { BusyNotice } from '../../wire/relay-codec.js';
import type { Consensus } from '../ports/consensus.js';

/** A hold allows for a machine that is five times slower than a unit of work assumes. */
const MS_PER_WORK_UNIT = 1e-4;
const MAX_HOLD_MS = MAX_REDIS_WORK_LIMIT * MS_PER_WORK_UNIT;
/**
 * Applying effects can take several times as long as computing them: it also updates the indexes of
 * keys and deadlines, and the nodes may share a machine.
 */
const APPLY_FACTOR = 4;
/** An announcement that no command uses within this many ticks is withdrawn. */
const UNUSED_TICKS = 20;

export interface ClockHoldOptions {
  readonly pid: number;
  readonly consensus: Pick<Consensus, 'getCurrentLeader'>;
  readonly clock: Clock;
  readonly connected: ReadonlySet<number>;
  readonly workLimit: number;
  readonly send: (to: number, notice: BusyNotice) => void;
}

export class ClockHold {
  readonly #options: ClockHoldOptions;
  #hold: { readonly leader: number; readonly untilMs: number } | undefined;
  /** The ticks since this node announced a long command that has not run yet. */
  #announcedTicks: number | undefined;
  /** Until when the nodes may be applying the effects of this node's long commands. */
  #applyingUntilMs = -Infinity;

  constructor(options: ClockHoldOptions) {
    this.#options = options;
  }

  /** Whether the node needs every tick. */
  get isActive(): boolean {
    return this.#hold !== undefined || this.#announcedTicks !== undefined;
  }

  /** For how long a command with the full budget may keep this node silent. */
  get longCommandMs(): number {
    return Math.ceil(this.#options.workLimit * MS_PER_WORK_UNIT);
  }

  /**
   * Announces a long command, and returns whether it may run now. It may after the next tick,
   * because TLS writes the notice only once the event loop has run.
   */
  mayRunLong(): boolean {
    if (this.#announcedTicks !== undefined) return this.#announcedTicks > 0;
    this.#announcedTicks = 0;
    this.#notify(this.longCommandMs);
    return false;
  }

  /**
   * Runs the announced command. If it has effects, the hold goes on while the nodes apply them.
   */
  runLong<T>(run: () => T, hasEffects: (result: T) => boolean): T {
    const { clock } = this.#options;
    const startedAtMs = clock.nowMs();
    let result: T | undefined;
    try {
      return (result = run());
    } finally {
      this.#announcedTicks = undefined;
      const applyMs = APPLY_FACTOR * (clock.nowMs() - startedAtMs);
      if (result !== undefined && hasEffects(result)) {
        this.#applyingUntilMs = Math.max(this.#applyingUntilMs, clock.nowMs()) + applyMs;
      }
      this.#notify(0);
    }
  }

  onNotice(from: number, forMs: number): void {
    const { consensus, clock } = this.#options;
    if (consensus.getCurrentLeader()?.pid !== from) return;
    this.#hold = { leader: from, untilMs: clock.nowMs() + Math.min(forMs, MAX_HOLD_MS) };
  }

  linkDown(pid: number): void {
    if (this.#hold?.leader === pid) this.#hold = undefined;
  }

  /** Returns whether the protocol may see this tick. */
  onTick(): boolean {
    if (this.#announcedTicks !== undefined && (this.#announcedTicks += 1) > UNUSED_TICKS) {
      this.#announcedTicks = undefined;
      this.#notify(0);
    }
    if (this.#hold === undefined) return true;
    const { consensus, clock } = this.#options;
    const { leader, untilMs } = this.#hold;
    if (clock.nowMs() < untilMs && consensus.getCurrentLeader()?.pid === leader) return false;
    this.#hold = undefined;
    return true;
  }

  /**
   * Announces `ms` of work. A notice replaces the one before, so each one also covers what remains
   * of the time for applying earlier commands.
   */
  #notify(ms: number): void {
    const { pid, clock, connected, send } = this.#options;
    const forMs = Math.ceil(ms + Math.max(0, this.#applyingUntilMs - clock.nowMs()));
    this.onNotice(pid, forMs);
    for (const peer of connected) send(peer, { kind: 'busy', forMs });
  }
}
