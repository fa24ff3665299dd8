/**
 * Finds peers that have moved while this node could not hear of it (N12).
 *
 * While a peer does not answer, the node dials its seeds, and learns from the certificate which
 * node is at each. It then connects to that node as a peer, and the two announce their addresses.
 */

import { bytesOfHex } from '../../../core/base/bytes.ts';
import { formatEndpoint, parseTcpEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import type { Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import { ClientConnection } from '../../../core/transport/client-connection.ts';
import type { PeerLinks } from '../../../core/transport/peer-links.ts';

const SEARCH_EVERY_MS = 1_000;

export interface PeerSearchOptions {
  readonly clusterId: string;
  /** The addresses that the operator gave. */
  readonly seeds: readonly TcpEndpoint[];
  readonly links: Pick<PeerLinks, 'missingPeers' | 'failedDial'>;
  /** This node's own address, and those at which it dials its peers anyway. */
  readonly knownAddresses: () => readonly string[];
  readonly credentials: () => Credentials | undefined;
  readonly onFound: (pid: number, address: string) => void;
  readonly scheduler: Scheduler;
}

export class PeerSearch {
  readonly #options: PeerSearchOptions;
  /** The connections that are being opened, by address. */
  readonly #probes = new Map<string, ClientConnection>();
  #timer: Timer | undefined;

  constructor(options: PeerSearchOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer = this.#options.scheduler.after(SEARCH_EVERY_MS, () => {
      for (const address of this.#candidates()) this.#probe(address);
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    for (const probe of this.#probes.values()) probe.close();
  }

  #candidates(): readonly string[] {
    const { seeds, links, knownAddresses } = this.#options;
    const missing = links.missingPeers();
    if (missing.length === 0) return [];
    const known = knownAddresses();
    const unknown = seeds.map(formatEndpoint).filter((address) => !known.includes(address));
    // Hosts may also have exchanged their addresses.
    const taken = missing.flatMap((pid) => {
      const dial = links.failedDial(pid);
      return dial?.isWrongNode === true ? [dial.address] : [];
    });
    return [...unknown, ...taken];
  }

  #probe(address: string): void {
    if (this.#probes.has(address)) return;
    const { clusterId, credentials, links, onFound, scheduler } = this.#options;
    const probe = new ClientConnection({
      endpoint: parseTcpEndpoint(address),
      clusterId: bytesOfHex(clusterId),
      credentials: credentials(),
      pid: 0,
      scheduler,
      handlers: {
        opened: ({ pid = 0 }) => {
          probe.close();
          this.#probes.delete(address);
          if (links.missingPeers().includes(pid)) onFound(pid, address);
        },
        closed: () => void this.#probes.delete(address),
        replied: () => undefined,
        drained: () => undefined,
      },
    });
    this.#probes.set(address, probe);
  }
}
