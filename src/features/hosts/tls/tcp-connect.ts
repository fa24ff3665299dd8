/**
 * Opens a TCP connection as soon as the network allows it.
 *
 * The kernel repeats a lost SYN after 1, 3 and 7 seconds, so one attempt would notice late that a
 * partition has ended (N17). A new attempt therefore starts every quarter of a second, to the host's
 * addresses in rotation, and the first that connects is used. The first attempt stays open
 * throughout, so that a long round trip succeeds too.
 */

import { createConnection, isIP, type Socket } from 'node:net';

import type { TcpEndpoint } from '../../../core/base/endpoint.ts';
import { TCP_KEEP_ALIVE_MS, TCP_RETRY_MS } from '../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import type { HostResolver, Resolution } from './host-resolver.ts';
import { systemResolver } from './system-resolver.ts';

const MAX_OPEN_ATTEMPTS = 3;

/**
 * The options of both ends of a connection. Nagle's algorithm would hold back the second of two
 * small writes, and keep-alive probes close an idle connection whose other end has vanished.
 */
export const TCP_OPTIONS = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: TCP_KEEP_ALIVE_MS,
} as const;

export interface TcpConnectOptions {
  readonly endpoint: TcpEndpoint;
  readonly scheduler: Scheduler;
  /** Default: the system's resolver. */
  readonly resolver?: HostResolver | undefined;
  /** Called with the IP address of each attempt, and again for the one that has connected. */
  readonly onAddress?: ((address: string, isConnected: boolean) => void) | undefined;
}

/** Calls `done` once, never synchronously, unless it is cancelled. It has no timeout of its own. */
export class TcpConnect {
  readonly #options: TcpConnectOptions;
  readonly #resolver: HostResolver;
  readonly #done: (result: Socket | Error) => void;
  /** The addresses that have not failed yet. The first is the next to try. */
  #addresses: string[] = [];
  #attempts: Socket[] = [];
  #timer: Timer | undefined;
  readonly #cancelLookup: (() => void) | undefined;

  constructor(options: TcpConnectOptions, done: (result: Socket | Error) => void) {
    this.#options = options;
    this.#resolver = options.resolver ?? systemResolver();
    this.#done = done;
    const { host } = options.endpoint;
    if (isIP(host) !== 0) this.#resolved([host]);
    else this.#cancelLookup = this.#resolver.resolve(host, (result) => this.#resolved(result));
  }

  /** Gives up. The host may have moved, so its name is looked up again. */
  cancel(): void {
    if (this.#attempts.length > 0) this.#resolver.refresh(this.#options.endpoint.host);
    this.#stop();
  }

  #resolved(result: Resolution): void {
    if (result instanceof Error) {
      this.#done(result);
      return;
    }
    this.#addresses = [...result];
    this.#attempt();
  }

  #attempt(): void {
    const { endpoint, scheduler } = this.#options;
    const host = this.#addresses.shift()!;
    this.#addresses.push(host);
    if (this.#attempts.length >= MAX_OPEN_ATTEMPTS) this.#attempts.splice(1, 1)[0]!.destroy();
    const socket = createConnection({ ...TCP_OPTIONS, host, port: endpoint.port });
    this.#attempts.push(socket);
    this.#options.onAddress?.(host, false);
    socket.on('error', (error) => this.#failed(socket, host, error));
    socket.once('connect', () => {
      if (!this.#remove(socket)) return;
      this.#stop();
      this.#options.onAddress?.(host, true);
      this.#done(socket);
    });
    this.#timer?.cancel();
    this.#timer = scheduler.after(TCP_RETRY_MS, () => {
      // A busy process runs its timers before it sees that the socket has connected.
      scheduler.defer(() => {
        if (this.#attempts.at(-1) === socket) this.#attempt();
      });
    });
  }

  #failed(socket: Socket, host: string, error: Error): void {
    if (!this.#remove(socket)) return;
    this.#resolver.refresh(this.#options.endpoint.host);
    this.#addresses = this.#addresses.filter((address) => address !== host);
    if (this.#addresses.length > 0) {
      this.#attempt();
      return;
    }
    this.#stop();
    this.#done(error);
  }

  /** Returns false if the socket is no longer one of the attempts. */
  #remove(socket: Socket): boolean {
    const isOpen = this.#attempts.includes(socket);
    this.#attempts = this.#attempts.filter((attempt) => attempt !== socket);
    return isOpen;
  }

  #stop(): void {
    this.#cancelLookup?.();
    this.#timer?.cancel();
    for (const socket of this.#attempts.splice(0)) socket.destroy();
  }
}
