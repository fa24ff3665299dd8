/**
 * A "life" is one run of a simulated process, from start to exit. It provides the process's clock
 * and timers, and every event for the process passes through it.
 *
 * A dead process receives no events. While the process is stopped (SIGSTOP), events are queued and
 * then delivered in order when it resumes. Its clock may run slightly fast or slow, and stands still,
 * with its timers, while the host is suspended.
 */

import type { Clock, Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import type { EventQueue } from './event-queue.ts';

export interface LifeOptions {
  readonly queue: EventQueue;
  /** The milliseconds that this process's clock advances per millisecond of true time. */
  readonly clockRate: number;
  /** Wraps the handling of each event, so that the owner can run checks afterwards. */
  readonly handle: (event: () => void) => void;
}

export class Life implements Clock, Scheduler {
  readonly #options: LifeOptions;
  #state: 'running' | 'stopped' | 'dead' = 'running';
  #held: (() => void)[] = [];
  #suspendedAtUs: number | undefined;
  /** The total length of the suspensions that have ended. */
  #sleptUs = 0;

  constructor(options: LifeOptions) {
    this.#options = options;
  }

  get isDead(): boolean {
    return this.#state === 'dead';
  }

  get isStopped(): boolean {
    return this.#state === 'stopped';
  }

  nowMs(): number {
    const { queue, clockRate } = this.#options;
    return (((this.#suspendedAtUs ?? queue.nowUs) - this.#sleptUs) / 1_000) * clockRate;
  }

  defer(task: () => void): void {
    this.#options.queue.after(0, () => this.run(task));
  }

  after(delayMs: number, task: () => void): Timer {
    let isCancelled = false;
    this.#afterWakingUs((delayMs * 1_000) / this.#options.clockRate, () => {
      if (!isCancelled) task();
    });
    return {
      cancel: () => {
        isCancelled = true;
      },
    };
  }

  /** Delivers an event to the process now or, if it is stopped, when it resumes. */
  run(task: () => void): void {
    if (this.#state === 'dead') return;
    if (this.#state === 'stopped') {
      this.#held.push(task);
      return;
    }
    this.#options.handle(task);
  }

  stop(): void {
    if (this.#state === 'running') this.#state = 'stopped';
  }

  /** Stops the process and its clock. */
  suspend(): void {
    this.stop();
    this.#suspendedAtUs ??= this.#options.queue.nowUs;
  }

  resume(): void {
    if (this.#state !== 'stopped') return;
    const { nowUs } = this.#options.queue;
    this.#sleptUs += nowUs - (this.#suspendedAtUs ?? nowUs);
    this.#suspendedAtUs = undefined;
    this.#state = 'running';
    const held = this.#held;
    this.#held = [];
    for (const task of held) this.defer(task);
  }

  end(): void {
    this.#state = 'dead';
    this.#held = [];
  }

  /** Runs the task after a delay in which suspensions do not count. */
  #afterWakingUs(delayUs: number, task: () => void): void {
    const { queue } = this.#options;
    const [dueUs, sleptUs] = [queue.nowUs + delayUs, this.#sleptUs];
    queue.after(delayUs, () => {
      this.run(() => {
        if (this.#sleptUs === sleptUs) task();
        else this.#afterWakingUs(Math.max(0, dueUs + this.#sleptUs - sleptUs - queue.nowUs), task);
      });
    });
  }
}
