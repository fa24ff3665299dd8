/**
 * Binds a TCP server, and waits for an address that does not exist yet. After a boot, DHCP, a VPN or
 * a name server can be later than the node.
 */

import { once } from 'node:events';
import { isIP, type AddressInfo, type Server } from 'node:net';

import type { Advice } from '../../../core/base/advice/index.ts';
import { formatEndpoint, tcpEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { isError, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { realScheduler } from '../../../core/base/platform/node/real-time.ts';
import type { Logger, Timer } from '../../../core/base/platform/ports/index.ts';
import { systemError } from '../../../core/base/system-error.ts';
import type { Resolution } from '../tls/host-resolver.ts';
import { systemResolver } from '../tls/system-resolver.ts';

const RETRY_MS = 250;

/** The name cannot be resolved, or this machine does not have the address. Both can change. */
export class MissingAddressError extends OmnikvError {
  constructor(endpoint: TcpEndpoint, reason: string) {
    super('OMNIKV_INVALID_CONFIG', `cannot listen at ${formatEndpoint(endpoint)}: ${reason}`);
  }
}

interface BindOptions {
  /** The advice for a port that is taken. */
  readonly remedy: Advice;
  /** Whether the owner has closed the server, which it may do while the name is looked up. */
  readonly isClosed: () => boolean;
}

/**
 * Listens at the first address of the host that this machine has, and resolves to that address. `::`
 * means every interface of both IP versions, or of IPv4 if the kernel has no IPv6.
 */
export async function bind(
  server: Server,
  endpoint: TcpEndpoint,
  { remedy, isClosed }: BindOptions,
): Promise<TcpEndpoint> {
  const addresses = await addressesOf(endpoint.host);
  if (isClosed()) throw new MissingAddressError(endpoint, 'the server was closed');
  if (isError(addresses)) throw new MissingAddressError(endpoint, addresses.message);
  for (const host of addresses) {
    try {
      await once(server.listen({ host, port: endpoint.port }), 'listening');
      const { address, port } = server.address() as AddressInfo;
      return tcpEndpoint(address, port);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT') continue;
      const what = `cannot listen at ${formatEndpoint(endpoint)}`;
      if (code !== 'EADDRINUSE' && code !== 'EACCES') throw systemError(error, what);
      const why = code === 'EACCES' ? 'the port is reserved for root' : 'the port is in use';
      throw new OmnikvError('OMNIKV_PORT_IN_USE', `${what}: ${why}`, { suggestions: [remedy] });
    }
  }
  systemResolver().refresh(endpoint.host);
  const reason = `${addresses.join(' or ')} is not an address of this machine`;
  throw new MissingAddressError(endpoint, reason);
}

async function addressesOf(host: string): Promise<Resolution> {
  if (host === '::') return [host, '0.0.0.0'];
  if (isIP(host) !== 0) return [host];
  return await new Promise((resolve) => systemResolver().resolve(host, resolve));
}

/** Repeats an attempt to listen in the background, for as long as its address is missing. */
export class AddressWait {
  readonly #logger: Logger;
  #problem: string | undefined;
  #timer: Timer | undefined;
  #isCancelled = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Undefined unless the wait has begun and the server does not listen yet. */
  get whyWaiting(): string | undefined {
    return this.#problem && `the node waits for its address: ${this.#problem}`;
  }

  /**
   * Resolves after the first attempt, and rejects if that fails for another cause than a missing
   * address. Later attempts are repeated after any error.
   */
  async begin(listen: () => Promise<unknown>): Promise<void> {
    try {
      await listen();
    } catch (error) {
      if (!(error instanceof MissingAddressError)) throw error;
      this.#retry(listen, error);
    }
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#timer?.cancel();
  }

  #retry(listen: () => Promise<unknown>, error: unknown): void {
    if (this.#isCancelled) return;
    const reason = reasonOf(error);
    if (reason !== this.#problem) this.#logger.warn('waiting-for-address', { reason });
    this.#problem = reason;
    this.#timer = realScheduler.after(RETRY_MS, () => {
      listen().then(
        () => void (this.#problem = undefined),
        (next: unknown) => this.#retry(listen, next),
      );
    });
  }
}
