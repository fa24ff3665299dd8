/** A port on the loopback interface, which can open before the server behind it exists. */

import { connect, createServer, type Server, type Socket } from 'node:net';

import { formatEndpoint, tcpEndpoint } from '../../../core/base/endpoint.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { bind, MissingAddressError } from './bind.ts';

const IPV4 = '127.0.0.1';
const IPV6 = '::1';
/** A firewall may drop a connection to a free port instead of rejecting it. */
const PROBE_TIMEOUT_MS = 500;

export class LoopbackPort {
  readonly #servers: Server[] = [];
  /** The connections that have arrived before `serve`. Their input stays unread. */
  readonly #waiting = new Set<Socket>();
  #onConnection: ((socket: Socket) => void) | undefined;
  #logger: Logger | undefined;
  #port = 0;

  /**
   * Port 0 stands for any free one. `hasIpv6` adds `::1` if the machine has it, for the clients
   * that dial localhost. Throws `OMNIKV_PORT_IN_USE`.
   */
  static async open(port: number, { hasIpv6 }: { hasIpv6: boolean }): Promise<LoopbackPort> {
    const opened = new LoopbackPort();
    await opened.#listen(IPV4, port);
    try {
      if (hasIpv6) await opened.#listen(IPV6, opened.port);
      return opened;
    } catch (error) {
      if (error instanceof MissingAddressError) return opened;
      // The kernel chose a port that is free only for IPv4. It stays bound until it has chosen another.
      if (port === 0 && errorIdOf(error) === 'OMNIKV_PORT_IN_USE')
        return await LoopbackPort.open(port, { hasIpv6 }).finally(() => opened.close());
      opened.close();
      throw error;
    }
  }

  get port(): number {
    return this.#port;
  }

  /** Passes on the waiting connections, and all later ones. */
  serve(onConnection: (socket: Socket) => void, logger: Logger): void {
    this.#onConnection = onConnection;
    this.#logger = logger;
    for (const socket of this.#waiting) if (!socket.destroyed) onConnection(socket);
    this.#waiting.clear();
  }

  /** Frees the port. The connections that were passed on stay open. */
  close(): void {
    for (const server of this.#servers.splice(0)) server.close();
    for (const socket of this.#waiting) socket.destroy();
  }

  async #listen(host: string, port: number): Promise<void> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      if (this.#onConnection === undefined) this.#hold(socket);
      else this.#onConnection(socket);
    });
    const remedy = 'Choose another port, or stop the program that uses this one.';
    const bound = await bind(server, tcpEndpoint(host, port), { remedy, isClosed: () => false });
    this.#port = bound.port;
    this.#servers.push(server);
    server.on('error', (error) => this.#logger?.warn('accept-failed', { error }));
  }

  #hold(socket: Socket): void {
    const drop = (): void => {
      if (this.#waiting.delete(socket)) socket.destroy();
    };
    // An unread socket ends only if its client has sent nothing, as a probe of the port does.
    this.#waiting.add(socket.on('error', drop).on('end', drop));
  }
}

/**
 * Throws `OMNIKV_PORT_IN_USE` if a program accepts connections at this loopback port. On macOS, a
 * bind to loopback succeeds beside a listener on all addresses, and takes that listener's clients.
 */
export async function requireNoListener(port: number): Promise<void> {
  for (const host of [IPV4, IPV6]) {
    if (!(await isListening(host, port))) continue;
    const address = formatEndpoint(tcpEndpoint(host, port));
    throw new OmnikvError('OMNIKV_PORT_IN_USE', `cannot listen at ${address}: the port is in use`);
  }
}

async function isListening(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port, timeout: PROBE_TIMEOUT_MS });
  const isAccepted = await new Promise<boolean>((resolve) => {
    // A socket connects to itself if the kernel gives it the very port that it dials.
    socket.on('connect', () => resolve(socket.localPort !== port));
    socket.on('error', () => resolve(false)).on('timeout', () => resolve(false));
  });
  socket.destroy();
  return isAccepted;
}
