/**
 * Detects that the host has been suspended, as a laptop is when its lid closes. On Linux, the
 * monotonic clock stands still during that time, while the uptime and the wall clock advance.
 *
 * A leader asks in every turn, and reading the uptime takes several system calls. The wall clock,
 * which is cheap to read, therefore says when to look. Only the uptime decides.
 */

import type { Clock, HostTime } from '../../../base/platform/ports/index.ts';

/** Well above the resolution of the uptime, which is 10 ms, and below any real suspension. */
const MIN_SUSPENSION_MS = 100;

export interface SuspensionOptions {
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly hostTime: () => HostTime;
}

export class SuspensionWatch {
  readonly #options: SuspensionOptions;
  /** How far each clock of the host was ahead of the monotonic one. Undefined without an uptime. */
  #ahead: { wallMs: number; readonly uptimeMs: number } | undefined;

  constructor(options: SuspensionOptions) {
    this.#options = options;
  }

  /** Whether the host has been suspended since the last call of `start`. */
  get hasSlept(): boolean {
    const { clock, wallMs, hostTime } = this.#options;
    const ahead = this.#ahead;
    if (ahead === undefined) return false;
    const wallAheadMs = wallMs() - clock.nowMs();
    if (Math.abs(wallAheadMs - ahead.wallMs) <= MIN_SUSPENSION_MS) return false;
    // The monotonic clock is read last here and first in `start`, so that a process which is
    // descheduled between two reads does not seem to have slept.
    if (hostTime().uptimeMs - clock.nowMs() - ahead.uptimeMs > MIN_SUSPENSION_MS) return true;
    ahead.wallMs = wallAheadMs;
    return false;
  }

  start(): void {
    const nowMs = this.#options.clock.nowMs();
    const { bootId, wallMs, uptimeMs } = this.#options.hostTime();
    this.#ahead =
      bootId === undefined ? undefined : { wallMs: wallMs - nowMs, uptimeMs: uptimeMs - nowMs };
  }
}
