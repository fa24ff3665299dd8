/**
 * The nodes that a client can dial: those on this host by their Unix sockets, the other members by
 * the addresses that the cluster reports, and the seeds (C10).
 *
 * A seed is an address without a known node, so it gets a negative id and is dialled as "any node".
 * Seeds are kept after the members are known: a seed may be a load balancer or a forwarded port,
 * and may outlive every member.
 */

import { formatEndpoint, readTcpEndpoint } from '../../base/endpoint.ts';
import type { Endpoint, Endpoints, TcpEndpoint } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { Credentials } from '../../transport/credentials.ts';
import type { MemberAddress } from '../../store/wire/client-messages.ts';

export interface MemberList {
  /** Of two lists, the one with the higher index is more recent. */
  readonly idx: number;
  readonly members: readonly MemberAddress[];
}

export interface AddressBookOptions {
  /** The nodes on this host. */
  readonly local?: Endpoints | undefined;
  readonly seeds: readonly TcpEndpoint[];
  /** The members that an earlier client or a node has stored. */
  readonly known?: MemberList | undefined;
  /** False while the cluster has no network, so that there are no addresses to ask for. */
  readonly isNetworked: () => boolean;
  /** Called for each TCP connection. Throws `OMNIKV_NO_CREDENTIALS`. */
  readonly credentials: () => Credentials;
  /** The credentials of the other nodes on this host, in case the preferred one was removed. Never throws. */
  readonly spareCredentials?: (() => readonly Credentials[]) | undefined;
  /** Called when the members or their addresses have changed. */
  readonly onChange?: ((list: MemberList) => void) | undefined;
}

/**
 * Which addresses may forward a connection to a member that cannot be reached (N30). `seeds` means
 * those seeds that are not the address of a member, such as a forwarded port.
 */
export type Forwarders = 'seeds' | 'anyNode';

export class AddressBook implements Endpoints {
  /** The person on whose behalf the clients of this book connect, for the audit log. */
  claimedLogin: string | undefined;
  readonly #options: AddressBookOptions;
  #list: MemberList;
  /** The seed at index `i` has the id `-1 - i`. Seeds are only ever appended. */
  readonly #seeds: TcpEndpoint[];
  /** The members at whose address another node has answered. */
  readonly #displaced = new Set<number>();
  /** The nodes on this host, as `keys` last listed them. */
  #localPids: readonly number[] = [];
  #forwarders: Forwarders | undefined;
  /** For each member, how many detours in a row have failed, or that it needs none. */
  readonly #detours = new Map<number, number | 'direct'>();

  constructor(options: AddressBookOptions) {
    this.#options = options;
    this.#seeds = [...options.seeds];
    this.#list = options.known ?? { idx: -1, members: [] };
  }

  get isNetworked(): boolean {
    return this.#options.isNetworked();
  }

  /** The members and the joining nodes, including those on this host. Empty until one is known. */
  get members(): readonly MemberAddress[] {
    return this.#list.members;
  }

  credentials(): Credentials {
    return this.#options.credentials();
  }

  get spareCredentials(): AddressBookOptions['spareCredentials'] {
    return this.#options.spareCredentials;
  }

  /** The nodes on this host come first, and the seeds last. */
  keys(): ReturnType<Endpoints['keys']> {
    this.#localPids = [...(this.#options.local?.keys() ?? [])];
    const settled = this.members.filter(({ pid }) => !this.#displaced.has(pid));
    const seeds = this.#seeds.flatMap((seed, at) => {
      return settled.some(({ address }) => address === formatEndpoint(seed)) ? [] : [-1 - at];
    });
    return new Set([...this.#localPids, ...this.members.map(({ pid }) => pid), ...seeds]).values();
  }

  get(id: number): () => Endpoint {
    return () => {
      const local = this.isRemote(id) ? undefined : this.#options.local?.get(id);
      const endpoint = local?.() ?? this.#tcpEndpointOf(id);
      if (endpoint !== undefined) return endpoint;
      throw new OmnikvError('OMNIKV_UNREACHABLE', `no network address is known for node ${id}`);
    };
  }

  /** Whether this is a seed, or a known node on another host. */
  isRemote(id: number): boolean {
    return id < 0 || (!this.#localPids.includes(id) && this.members.some(({ pid }) => pid === id));
  }

  /** Returns `node 2`, `node 2 at db2:16664`, or `the node at db2:16664` for a seed. */
  describe(id: number): string {
    const name = id < 0 ? 'the node' : `node ${id}`;
    const endpoint = this.isRemote(id) ? this.#tcpEndpointOf(id) : undefined;
    return endpoint === undefined ? name : `${name} at ${formatEndpoint(endpoint)}`;
  }

  /**
   * Lets clients reach each member through another node. Reads and writes do not need this, because
   * nodes relay them, and a node forwards only a few connections.
   */
  allowForwarders(forwarders: Forwarders): void {
    if (this.#forwarders !== 'anyNode') this.#forwarders = forwarders;
  }

  /** Each call returns the next forwarder, until a connection has opened. */
  detourTo(pid: number) {
    const count = this.#detours.get(pid) ?? 0;
    if (this.#forwarders === undefined || count === 'direct') return undefined;
    if (pid < 0 || !this.isRemote(pid)) return undefined;
    const forwarders = this.#options.seeds.filter((seed) => {
      return this.members.every(({ address }) => address !== formatEndpoint(seed));
    });
    if (this.#forwarders === 'anyNode') {
      const others = this.members.filter((member) => member.pid !== pid);
      forwarders.push(...others.flatMap((member) => this.#tcpEndpointOf(member.pid) ?? []));
    }
    if (forwarders.length === 0) return undefined;
    this.#detours.set(pid, count + 1);
    return {
      forwarder: forwarders[count % forwarders.length]!,
      onOpen: (way: 'direct' | 'forwarded'): void => {
        this.#detours.set(pid, way === 'direct' ? way : count);
      },
    };
  }

  /** Adopts a node's list, unless it is empty or a more recent one is known. */
  learn({ idx, members }: MemberList): void {
    if (idx < this.#list.idx || members.length === 0) return;
    const isChanged = JSON.stringify(members) !== JSON.stringify(this.members);
    this.#list = { idx, members };
    if (!isChanged) return;
    this.#displaced.clear();
    this.#options.onChange?.(this.#list);
  }

  /**
   * Records that another node answered at this member's address. That may be its replacement, so
   * the address becomes a seed.
   */
  displace(pid: number): void {
    const endpoint = pid < 0 ? undefined : this.#tcpEndpointOf(pid);
    if (endpoint === undefined) return;
    this.#displaced.add(pid);
    const isSeed = this.#seeds.some((seed) => formatEndpoint(seed) === formatEndpoint(endpoint));
    if (!isSeed) this.#seeds.push(endpoint);
  }

  #tcpEndpointOf(id: number): TcpEndpoint | undefined {
    if (id < 0) return this.#seeds[-1 - id];
    const address = this.members.find(({ pid }) => pid === id)?.address;
    const endpoint = address === undefined ? undefined : readTcpEndpoint(address);
    return typeof endpoint === 'string' ? undefined : endpoint;
  }
}
