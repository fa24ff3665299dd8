/**
 * Slows down the guessing of passwords. After a few wrong passwords from one host, each of its attempts
 * waits before it is examined, so that leaving early reveals nothing. The wait has a bound, and no host
 * is locked out, because a real client can share its address with one that guesses.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { ClusterPorts } from '../requests/cluster.ts';

export const FREE_FAILURES = 5;
const FIRST_DELAY_MS = 50;
export const MAX_DELAY_MS = 1_000;
export const FORGET_MS = 60_000;
const MAX_HOSTS = 10_000;

export class GuessThrottle {
  readonly #ports: Pick<ClusterPorts, 'clock' | 'scheduler'>;
  /** In the order of their latest failure. */
  readonly #hosts = new Map<ByteString, { readonly count: number; readonly atMs: number }>();

  constructor(ports: Pick<ClusterPorts, 'clock' | 'scheduler'>) {
    this.#ports = ports;
  }

  /** Returns undefined if the host need not wait. */
  wait(host: ByteString): Promise<void> | undefined {
    const excess = this.#failuresOf(host) - FREE_FAILURES;
    if (excess < 0) return undefined;
    const delayMs = Math.min(FIRST_DELAY_MS * 2 ** excess, MAX_DELAY_MS);
    return new Promise((resolve) => this.#ports.scheduler.after(delayMs, resolve));
  }

  noteFailure(host: ByteString): void {
    const count = this.#failuresOf(host) + 1;
    this.#hosts.delete(host);
    this.#hosts.set(host, { count, atMs: this.#ports.clock.nowMs() });
    if (this.#hosts.size > MAX_HOSTS) this.#hosts.delete(this.#hosts.keys().next().value!);
  }

  #failuresOf(host: ByteString): number {
    const { count = 0, atMs = 0 } = this.#hosts.get(host) ?? {};
    return this.#ports.clock.nowMs() - atMs < FORGET_MS ? count : 0;
  }
}
