/**
 * Finds peers that have moved while this node could not hear of it (N12).
 *
 * While a peer does not answer, the node dials its seeds, and learns from the certificate which
 * node is at each. It then connects to that node as a peer, and the two announce their addresses.
 */

import { bytesOfHex } from '../../../core/base/bytes.ts';
import { formatEndpoint, parseTcpEndpoint } from '../../../core/base/endpoint.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { Timer } from '../../../core/base/platform/ports/index.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import { ClientConnection } from '../../../core/transport/client-connection.ts';
import type { NodeAccess } from './node-access.ts';

const SEARCH_EVERY_MS = 1_000;

export class PeerSearch {
  readonly #node: NodeContext;
  readonly #access: NodeAccess;
  readonly #credentials: () => Credentials | undefined;
  /** The connections that are being opened, by address. */
  readonly #probes = new Map<string, ClientConnection>();
  #timer: Timer | undefined;

  constructor(node: NodeContext, access: NodeAccess, credentials: () => Credentials | undefined) {
    this.#node = node;
    this.#access = access;
    this.#credentials = credentials;
  }

  start(): void {
    this.#timer = nodeScheduler.after(SEARCH_EVERY_MS, () => {
      for (const address of this.#candidates()) this.#probe(address);
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    for (const probe of this.#probes.values()) probe.close();
  }

  #candidates(): readonly string[] {
    const { seeds, links } = this.#node;
    const missing = links.missingPeers();
    if (missing.length === 0) return [];
    const known = this.#access.knownAddresses();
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
    const { clusterId, links } = this.#node;
    const probe = new ClientConnection({
      endpoint: parseTcpEndpoint(address),
      clusterId: bytesOfHex(clusterId),
      credentials: this.#credentials(),
      pid: 0,
      scheduler: nodeScheduler,
      handlers: {
        opened: ({ pid = 0 }) => {
          probe.close();
          this.#probes.delete(address);
          if (links.missingPeers().includes(pid)) this.#access.found(pid, address);
        },
        closed: () => void this.#probes.delete(address),
        replied: () => undefined,
        drained: () => undefined,
      },
    });
    this.#probes.set(address, probe);
  }
}
