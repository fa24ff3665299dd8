/**
 * What a node knows about the other nodes and their addresses (N12).
 *
 * The source is the roster: the list of nodes and addresses in the replicated state. Its cached
 * copy counts until the node has applied as much again, and the address that a peer announced
 * itself counts until the log changes that peer's address. An address is only a hint: the
 * certificate says which node answered.
 */

import type { KnownRoster } from '../../../core/config/addresses-file.ts';
import { NO_ACCESS, type Roster } from '../../../core/store/kv/model/access.ts';

export interface OwnAddress {
  readonly pid: number;
  /** Undefined if this node opens no port. */
  readonly address: string | undefined;
}

export class AddressBook {
  readonly #own: OwnAddress;
  #roster: KnownRoster;
  readonly #announced = new Map<number, string>();
  /** The seeds at which peers have answered. A seed is only dialled, and never enters the log. */
  readonly #found = new Map<number, string>();
  readonly #save: (roster: KnownRoster) => void;

  constructor(
    own: OwnAddress,
    cached: KnownRoster | undefined,
    save: (roster: KnownRoster) => void,
  ) {
    this.#own = own;
    this.#roster = cached ?? { idx: 0, lastPid: NO_ACCESS.lastPid, nodes: NO_ACCESS.nodes };
    this.#save = save;
  }

  get roster(): KnownRoster {
    return this.#roster;
  }

  addressOf(pid: number): string | undefined {
    if (pid === this.#own.pid) return this.#own.address;
    return this.#announced.get(pid) ?? loggedAddress(this.#roster, pid);
  }

  dialAddressOf(pid: number): string | undefined {
    return this.#found.get(pid) ?? this.addressOf(pid);
  }

  found(pid: number, address: string): void {
    this.#found.set(pid, address);
  }

  announce(pid: number, address: string): void {
    this.#found.delete(pid);
    this.#announced.set(pid, address);
  }

  /** Takes the roster of the state at `appliedIdx`, unless the cached one is more recent. */
  update({ lastPid, nodes }: Roster, appliedIdx: number): void {
    const old = this.#roster;
    if (appliedIdx < old.idx || nodes === old.nodes) return;
    const next = { idx: appliedIdx, lastPid, nodes };
    for (const { pid, address } of old.nodes) {
      if (loggedAddress(next, pid) === address) continue;
      this.#announced.delete(pid);
      this.#found.delete(pid);
    }
    this.#roster = next;
    this.#save(next);
  }
}

export function loggedAddress({ nodes }: Roster, pid: number): string | undefined {
  return nodes.find((node) => node.pid === pid)?.address;
}
