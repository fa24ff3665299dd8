/**
 * Lets some members, the survivors, end a configuration whose other members are lost.
 *
 * A server that *narrows* its configuration talks only to the survivors, and needs all of them for
 * both quorums. Paxos requires only that every prepare quorum intersects every accept quorum. The
 * set of survivors intersects every ordinary quorum, and itself. It can therefore be added as a
 * quorum at any moment, at some servers only, and be taken away again, even while the other members
 * run (M18). For the same reason, nothing about it is stored (M19).
 *
 * Two disjoint sets of survivors do not intersect, and no server can detect that the other set has
 * narrowed too. The caller must rule that out. A rescue of the log library also accepts survivors that
 * miss a quorum, and so may lose decided entries (Z27).
 */

import { meetsEveryQuorum, type Configuration } from '../../base/membership.ts';
import type { ConfigurationId, Pid } from './model/ballot.ts';

export class Narrowing {
  /** The last survivors that this server has accepted. It keeps them after the narrowing ends. */
  #accepted: { readonly id: ConfigurationId; readonly survivors: readonly Pid[] } | undefined;
  #leftTicks = 0;

  /** The survivors, in ascending order, while this configuration is narrowed. */
  survivorsOf(id: ConfigurationId): readonly Pid[] | undefined {
    return this.#leftTicks > 0 && this.#accepted?.id === id ? this.#accepted.survivors : undefined;
  }

  /** The number of upcoming ticks that do not end a narrowing. */
  get quietTicks(): number {
    return this.#leftTicks > 0 ? this.#leftTicks - 1 : Infinity;
  }

  /** Returns why the server `pid` must not narrow to these survivors, or undefined if it may. */
  obstacle(
    pid: Pid,
    configuration: Configuration | undefined,
    survivors: readonly Pid[],
    mayLoseEntries = false,
  ): string | undefined {
    if (configuration?.members.includes(pid) !== true) return 'it is not a member';
    const { configurationId, members } = configuration;
    const known = members.filter((member) => survivors.includes(member));
    if (known.length !== survivors.length || !known.includes(pid)) {
      return `the survivors must be distinct members of ${members.join(', ')}, and include ${pid}`;
    }
    if (known.length === members.length) return 'no member would be abandoned';
    if (!mayLoseEntries && !meetsEveryQuorum(known.length, configuration)) {
      return `${known.length} of ${members.length} members may lack acknowledged writes`;
    }
    const earlier = this.#accepted?.id === configurationId ? this.#accepted.survivors : known;
    if (isSameSet(earlier, known)) return undefined;
    return `it has already accepted other survivors: ${earlier.join(', ')}`;
  }

  /** Begins or prolongs the narrowing. The caller must have checked `obstacle`. */
  begin(id: ConfigurationId, survivors: readonly Pid[], forTicks: number): void {
    this.#accepted = { id, survivors: survivors.toSorted((a, b) => a - b) };
    this.#leftTicks = forTicks;
  }

  /** Returns true if the time of a narrowing has run out with this tick. */
  tick(): boolean {
    return this.#leftTicks > 0 && --this.#leftTicks === 0;
  }
}

export function isSameSet(some: readonly Pid[], others: readonly Pid[]): boolean {
  return some.every((pid) => others.includes(pid)) && others.every((pid) => some.includes(pid));
}
