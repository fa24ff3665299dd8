/**
 * Forwards a client's connection to another node, for a client that reaches only this one (N30).
 *
 * The client authenticates here, and names the other node in the TLS handshake (ALPN). It then opens
 * a second TLS connection inside the first. This node only copies bytes, so the other node checks
 * the client's certificate and rights itself.
 */

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

import type { TcpEndpoint } from '../../../core/base/endpoint.ts';
import { isError } from '../../../core/base/errors.ts';
import type { Identity } from '../../../core/base/identity.ts';
import { NETWORK_HANDSHAKE_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { Scheduler } from '../../../core/base/platform/ports/index.ts';
import { TcpConnect } from '../tls/tcp-connect.ts';

export interface ForwarderOptions {
  /** The address of a node of this cluster. Undefined if it has none, or if the caller is rejected. */
  readonly routeTo: (pid: number, caller: Identity) => TcpEndpoint | undefined;
  readonly limit: number;
  readonly scheduler: Scheduler;
}

export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #clients = new Set<TLSSocket>();

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** The file descriptors in use, which are two for each connection. */
  get fileCount(): number {
    return 2 * this.#clients.size;
  }

  /** Closes the connection if it cannot be forwarded. */
  forward(client: TLSSocket, pid: number, caller: Identity): void {
    const { routeTo, limit, scheduler } = this.#options;
    client.on('error', () => undefined);
    const endpoint = this.#clients.size < limit ? routeTo(pid, caller) : undefined;
    if (endpoint === undefined) {
      client.destroy();
      return;
    }
    this.#clients.add(client);
    const timer = scheduler.after(NETWORK_HANDSHAKE_TIMEOUT_MS, () => client.destroy());
    const connecting = new TcpConnect({ endpoint, scheduler }, (node) => {
      timer.cancel();
      if (isError(node)) client.destroy();
      else splice(client, node, scheduler);
    });
    client.once('close', () => {
      this.#clients.delete(client);
      timer.cancel();
      connecting.cancel();
    });
  }

  close(): void {
    for (const client of this.#clients) client.destroy();
  }
}

/** Copies both ways with back-pressure. The last bytes of an end that closes are still delivered. */
function splice(client: Socket, node: Socket, scheduler: Scheduler): void {
  for (const [from, to] of [
    [client, node],
    [node, client],
  ] as const) {
    from.pipe(to);
    from.once('close', () => {
      to.destroySoon();
      // The other end may have stopped reading.
      scheduler.after(NETWORK_HANDSHAKE_TIMEOUT_MS, () => to.destroy()).unref?.();
    });
  }
}
