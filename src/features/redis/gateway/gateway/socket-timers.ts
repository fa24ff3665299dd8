/** The timers with which a connection detects a client that is gone or does not read. */

import type { Duplex } from 'node:stream';

import { CLIENT_READ_TIMEOUT_MS, CLOSE_TIMEOUT_MS } from '../../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';

export interface TimedConnection {
  readonly isClosing: boolean;
  readonly isClosed: boolean;
  /** The client has read nothing for a long time. */
  onStalled(): void;
  evict(): void;
  destroy(): void;
}

/** The first probe waits this long, so that a client can send its commands and leave at once. */
const PROBE_MS = 100;

export class SocketTimers {
  readonly #socket: Duplex;
  readonly #scheduler: Scheduler;
  readonly #connection: TimedConnection;
  #deadline: Timer | undefined;
  #probe: Timer | undefined;

  constructor(socket: Duplex, scheduler: Scheduler, connection: TimedConnection) {
    this.#socket = socket;
    this.#scheduler = scheduler;
    this.#connection = connection;
  }

  /**
   * Finds out whether a client that has ended its input is gone. An empty write to a Unix socket then
   * fails, which closes the connection and drops its commands. On TCP it does nothing.
   */
  probeLater(): void {
    this.#probe = this.#scheduler.after(PROBE_MS, () => {
      if (this.#connection.isClosing) return;
      if (this.#socket.writableLength === 0) this.#socket.write('');
      this.probeLater();
    });
  }

  /** Starts the deadline for the client to read, unless it is already running. */
  awaitReader(): void {
    this.#deadline ??= this.#scheduler.after(CLIENT_READ_TIMEOUT_MS, () => {
      this.#deadline = undefined;
      this.#connection.onStalled();
    });
  }

  /** Ends the socket. The client has one deadline to read the last replies, and another to close. */
  endSocket(): void {
    const connection = this.#connection;
    this.cancelDeadline();
    this.#deadline = this.#scheduler.after(CLIENT_READ_TIMEOUT_MS, () => connection.evict());
    this.#socket.end(() => {
      if (connection.isClosed) return;
      this.cancelDeadline();
      this.#deadline = this.#scheduler.after(CLOSE_TIMEOUT_MS, () => connection.destroy());
    });
  }

  cancelDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = undefined;
  }

  cancelAll(): void {
    this.cancelDeadline();
    this.#probe?.cancel();
  }
}
