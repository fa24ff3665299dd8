/**
 * Lets TCP clients in without a password, but only while the cluster is known to have no Redis users,
 * who could otherwise escape their limits by not logging in (N32). Any host can create a user, and a
 * restore can bring some, so the gateway keeps asking.
 *
 * A port can open before the cluster has a leader. Its first clients then wait for the first answer.
 */

import type { Socket } from 'node:net';

import { errorIdOf, reasonOf } from '../../../../core/base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS, REDIS_USER_CHECK_MS } from '../../../../core/base/limits.ts';
import type { Logger, Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';
import type { Client } from '../../../../core/client/index.ts';
import type { Gateway } from '../gateway/gateway.ts';
import { acceptTcp } from './listeners.ts';

const NO_LEADER = 'LOADING the gateway has not reached a leader of the cluster yet';

export class OpenAccess {
  /** Undefined until the cluster has answered. The last answer holds during an outage. */
  isOpen: boolean | undefined;

  readonly #gateway: Gateway;
  readonly #client: Client;
  readonly #logger: Logger;
  /** The connections that were not asked for a password. */
  readonly #sockets = new Set<Socket>();
  /** The connections that wait for the first answer, with their deadlines. */
  readonly #waiting = new Map<Socket, Timer>();
  readonly #scheduler: Scheduler;
  readonly #checkMs: number;
  #nextCheck: Timer | undefined;
  #isClosed = false;

  constructor(
    gateway: Gateway,
    client: Client,
    logger: Logger,
    scheduler: Scheduler,
    checkMs = REDIS_USER_CHECK_MS,
  ) {
    this.#checkMs = checkMs;
    this.#gateway = gateway;
    this.#client = client;
    this.#logger = logger;
    this.#scheduler = scheduler;
    void this.#keepChecking();
  }

  accept(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    const hasSpace = this.#waiting.size + this.#gateway.clients.size < this.#gateway.maxConnections;
    if (this.isOpen === undefined && hasSpace && !this.#isClosed) this.#hold(socket);
    else this.#settle(socket);
  }

  close(): void {
    this.#isClosed = true;
    this.#nextCheck?.cancel();
    for (const socket of this.#waiting.keys()) this.#settle(socket);
  }

  #hold(socket: Socket): void {
    const settle = (): void => {
      if (this.#waiting.has(socket)) this.#settle(socket);
    };
    this.#waiting.set(socket, this.#scheduler.after(DEFAULT_START_TIMEOUT_MS, settle));
    // An unread socket ends only if its client has sent nothing, as a probe of the port does.
    socket.once('end', settle).once('close', settle);
  }

  #settle(socket: Socket): void {
    this.#waiting.get(socket)?.cancel();
    this.#waiting.delete(socket);
    if (socket.destroyed || socket.readableEnded) socket.destroy();
    else if (this.isOpen === undefined) this.#gateway.reject(socket, NO_LEADER);
    else {
      if (this.isOpen) this.#sockets.add(socket.on('close', () => this.#sockets.delete(socket)));
      acceptTcp(this.#gateway, socket, !this.isOpen);
    }
  }

  async #keepChecking(): Promise<void> {
    await this.#ask();
    if (this.#isClosed) return;
    if (this.isOpen !== undefined) for (const socket of this.#waiting.keys()) this.#settle(socket);
    const delayMs = this.isOpen === undefined ? REDIS_USER_CHECK_MS : this.#checkMs;
    this.#nextCheck = this.#scheduler.after(delayMs, () => void this.#keepChecking());
  }

  async #ask(): Promise<void> {
    try {
      // Without this option, the first request would fail at once while the node is starting.
      const isPersistent = this.isOpen === undefined;
      const { users } = await this.#client.send({ kind: 'users' }, { isPersistent });
      if (users.length === 0) this.isOpen = true;
      else this.#requirePassword('the cluster has Redis users');
    } catch (error) {
      if (errorIdOf(error) === 'OMNIKV_NOT_ALLOWED') this.#requirePassword(reasonOf(error));
    }
  }

  #requirePassword(reason: string): void {
    if (this.isOpen !== false) this.#logger.error('no-password-refused', { reason });
    this.isOpen = false;
    for (const socket of this.#sockets) socket.destroy();
  }
}
