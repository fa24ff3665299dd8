/**
 * Lets TCP clients in without a password, but only while the cluster is known to have no Redis users,
 * who could otherwise escape their limits by not logging in (N32). Any host can create a user, and a
 * restore can bring some, so the gateway keeps asking.
 */

import type { Socket } from 'node:net';

import { errorIdOf, reasonOf } from '../../../base/errors.js';
import { REDIS_USER_CHECK_MS } from '../../../base/limits.js';
import { sleep } from '../../../io/platform/node/real-time.js';
import type { Logger } from '../../../io/platform/ports/index.js';
import type { Client } from '../../../runtime/client/index.js';
import type { Gateway } from '../gateway/gateway.js';
import { acceptTcp } from './listeners.js';

export class OpenAccess {
  /** Undefined until the cluster has answered. The last answer holds during an outage. */
  isOpen: boolean | undefined;

  readonly #gateway: Gateway;
  readonly #client: Client;
  readonly #logger: Logger;
  /** The connections that were not asked for a password. */
  readonly #sockets = new Set<Socket>();
  readonly #closing = new AbortController();
  #checking: Promise<void> | undefined;

  constructor(gateway: Gateway, client: Client, logger: Logger) {
    this.#gateway = gateway;
    this.#client = client;
    this.#logger = logger;
    void this.#keepChecking();
  }

  async accept(socket: Socket): Promise<void> {
    socket.on('error', () => socket.destroy());
    if (this.isOpen === undefined) await this.#check();
    if (this.isOpen === undefined || this.#closing.signal.aborted) socket.destroy();
    if (socket.destroyed) return;
    if (this.isOpen === true)
      this.#sockets.add(socket.on('close', () => this.#sockets.delete(socket)));
    acceptTcp(this.#gateway, socket, this.isOpen !== true);
  }

  close(): void {
    this.#closing.abort();
  }

  async #keepChecking(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await this.#check();
      await sleep(REDIS_USER_CHECK_MS, signal).catch(() => undefined);
    }
  }

  #check(): Promise<void> {
    return (this.#checking ??= this.#ask().finally(() => (this.#checking = undefined)));
  }

  async #ask(): Promise<void> {
    try {
      const { users } = await this.#client.send({ kind: 'users' });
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
