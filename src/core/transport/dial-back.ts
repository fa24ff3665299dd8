/**
 * Dials a peer at the IP address from which it has connected, while its host name leads elsewhere or
 * nowhere (N12). Name servers keep the old address of a replaced pod or host for many seconds, and a
 * node sends only on connections that it has dialled.
 *
 * The address comes from a connection with the peer's certificate, and the dial checks the certificate
 * again. Behind NAT or a proxy the address is another machine's, so a failure says nothing about the
 * peer and is not reported.
 */

import { backoff } from '../base/backoff.ts';
import { TCP_RETRY_MS } from '../base/limits.ts';
import type { Random, Scheduler } from '../base/platform/ports/index.ts';

/** The name gets this head start, so that it alone decides the route while it works. */
const MIN_DELAY_MS = 2 * TCP_RETRY_MS;
const MAX_DELAY_MS = 10_000;

export interface DialBackOptions {
  readonly scheduler: Scheduler;
  readonly random: Random;
  /** Returns the function that cancels the dial, or undefined if this address need not be dialled. */
  dial(ip: string, onFailed: () => void): (() => void) | undefined;
}

export class DialBack {
  readonly #options: DialBackOptions;
  #ip: string | undefined;
  #failureCount = 0;
  /** Cancels the delay or the dial. */
  #cancel: (() => void) | undefined;

  constructor(options: DialBackOptions) {
    this.#options = options;
  }

  /** `ip` is the source of the peer's open connection. Undefined means that it has none over TCP. */
  setSource(ip: string | undefined): void {
    this.stop();
    this.#ip = ip;
    this.#failureCount = 0;
  }

  /** Dials once after a delay, unless that is already under way. */
  start(): void {
    const ip = this.#ip;
    if (ip === undefined || this.#cancel !== undefined) return;
    const { scheduler, random } = this.#options;
    const delayMs = backoff(this.#failureCount, MIN_DELAY_MS, MAX_DELAY_MS, random);
    const timer = scheduler.after(delayMs, () => {
      this.#cancel = this.#options.dial(ip, () => {
        this.#cancel = undefined;
        this.#failureCount += 1;
      });
    });
    this.#cancel = () => timer.cancel();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** The dial has opened its connection, which `stop` must not close. */
  succeeded(): void {
    this.#cancel = undefined;
    this.#failureCount = 0;
  }
}
