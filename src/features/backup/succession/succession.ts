/**
 * Retires a node when it meets the restored cluster that has replaced its own (N34), and answers the
 * nodes of the clusters that its own has replaced.
 *
 * The hosts of a dark site cannot be stopped, and their nodes start when the power returns. Both
 * clusters have the same users and authority, so clients could otherwise write to either.
 */

import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { NodeIdentity } from '../../../core/base/identity.ts';
import type { Clock, Logger, Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import {
  PORT_SERVICES,
  type Handler,
  type Successor,
  type SuccessorClaim,
} from '../../hosts/port-services/index.ts';
import type { NodeAnswer, NodeCall, ServiceCaller } from '../../hosts/port/node-service.ts';
import type { Predecessor } from '../../../core/store/kv/predecessors.ts';
import type { Rival } from '../../../core/store/wire/node-conditions.ts';
import { Rivals } from './rivals.ts';

const POLL_MS = 1_000;
const RIVAL_KEPT_MS = 15_000;
/** An old node that retires calls once. One that keeps calling for this long has not retired. */
const RETIRING_MS = 5_000;
/** The holder of a retired authority's key can name any number of nodes. */
const MAX_OLD_NODES = 256;
const SERVICE = PORT_SERVICES.succession;

export interface SuccessionOptions {
  readonly clusterId: string;
  /** The address that this node advertises. */
  readonly address: string;
  /** The other members, with the addresses that its log has for them. */
  readonly members: () => readonly { readonly pid: number; readonly address: string }[];
  /** False for a member in this node's directory, which it reaches without dialling its address. */
  readonly isRemote: (pid: number) => boolean;
  /** Whether an injected fault has cut the link to this member (N11). */
  readonly isCut: (pid: number) => boolean;
  /** Whether a node that is not this member has answered the last dial to its address. */
  readonly isTaken: (pid: number) => boolean;
  readonly predecessors: () => readonly Predecessor[];
  /** The ids of the successors for which an operator has forbidden this node to retire. */
  readonly ignored: readonly string[];
  /** How long this node has had a leader with a quorum, ordinary elections aside. */
  readonly steadyForMs: () => number;
  /** Like `callNode` with `asksUntrusted`, which gives up within a bound. */
  readonly call: (
    address: string,
    requestFor: NodeCall['requestFor'],
  ) => Promise<NodeAnswer | undefined>;
  /** Must store the fact and stop serving before it returns. */
  readonly onRetiring: (successor: Successor) => void;
  /** Called when the peers have been told. */
  readonly onRetired: (successor: Successor) => void;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

export class Succession implements Handler<'succession'> {
  readonly #options: SuccessionOptions;
  /** The addresses with a call in flight. */
  readonly #asking = new Set<string>();
  readonly #rivals: Rivals;
  /** The nodes of replaced clusters that have called lately, the most recent last. */
  readonly #oldNodes = new Map<string, { readonly firstMs: number; readonly lastMs: number }>();
  #timer: Timer | undefined;
  #isOver = false;

  constructor(options: SuccessionOptions) {
    this.#options = options;
    this.#rivals = new Rivals(RIVAL_KEPT_MS, options);
  }

  /** Tries each member's address once. Resolves to whether the node may go on to serve (N36). */
  async start(): Promise<boolean> {
    const remote = this.#reachable().filter(({ pid }) => this.#options.isRemote(pid));
    await Promise.all(remote.map(({ address }) => this.#ask(address)));
    this.#pollLater();
    return !this.#isOver;
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  /** The successors and predecessors that run while this node serves, so that two clusters accept writes. */
  get rivals(): readonly Rival[] {
    return this.#rivals.list();
  }

  /** An old node that does not trust this one sends no request, so its handshake must suffice (N64). */
  onCaller({ identity, address }: Pick<ServiceCaller, 'identity' | 'address'>): void {
    const { clusterId } = identity;
    if (identity.role !== 'node' || this.#predecessor(clusterId) === undefined) return;
    const [key, lastMs] = [`${clusterId} ${identity.pid}`, this.#options.clock.nowMs()];
    const known = this.#oldNodes.get(key);
    const firstMs =
      known !== undefined && lastMs - known.lastMs < RIVAL_KEPT_MS ? known.firstMs : lastMs;
    this.#oldNodes.delete(key);
    this.#oldNodes.set(key, { firstMs, lastMs });
    if (this.#oldNodes.size > MAX_OLD_NODES)
      this.#oldNodes.delete(this.#oldNodes.keys().next().value!);
    if (lastMs - firstMs >= RETIRING_MS)
      this.#rivals.meet({ relation: 'predecessor', clusterId, address });
  }

  handle(
    report: Successor | undefined,
    {
      identity: caller,
      isTrusted,
    }: { readonly identity: NodeIdentity; readonly isTrusted: boolean },
  ): SuccessorClaim | undefined {
    const { clusterId, address, wallMs } = this.#options;
    const replaced = this.#predecessor(caller.clusterId);
    // Former hosts have the key of a retired authority, and can name any peer with it (N63).
    if (!isTrusted && replaced === undefined)
      throw new OmnikvError(
        'OMNIKV_CERTIFICATE',
        'this cluster no longer uses the authority of the caller',
      );
    if (caller.clusterId === clusterId) {
      if (report !== undefined) this.#hear(report, caller.pid);
      return undefined;
    }
    const ageMs = replaced && Math.max(0, Math.round(wallMs() - replaced.replacedAtMs));
    return { address, ageMs };
  }

  /**
   * The peer may have slept through the replacement of the restored host, after which that host's
   * address says nothing about this cluster (N34).
   */
  #hear(report: Successor, from: number): void {
    const isAtMember = this.#options.members().some(({ address }) => address === report.address);
    if (isAtMember && this.#reachable().some(({ pid }) => pid === from)) this.#meet(report);
  }

  #predecessor(clusterId: string): Predecessor | undefined {
    return this.#options.predecessors().find((each) => each.clusterId === clusterId);
  }

  #reachable(): ReturnType<SuccessionOptions['members']> {
    const { members, isCut } = this.#options;
    return members().filter(({ pid }) => !isCut(pid));
  }

  #pollLater(): void {
    if (this.#isOver) return;
    const { scheduler, isTaken } = this.#options;
    this.#timer = scheduler.after(POLL_MS, () => {
      for (const { pid, address } of this.#reachable()) if (isTaken(pid)) void this.#ask(address);
      this.#pollLater();
    });
  }

  async #ask(address: string): Promise<void> {
    if (this.#asking.has(address)) return;
    this.#asking.add(address);
    const { clusterId, call } = this.#options;
    // A peer gets no request, which an older release would take for a malformed handshake.
    const answer = await call(address, (node) =>
      node.clusterId === clusterId ? undefined : SERVICE.request.encode(undefined),
    );
    this.#asking.delete(address);
    const claim = answer && decodeClaim(answer.response);
    // A forwarded port or a reused IP address can lead to a node that has not taken a member's place.
    if (claim?.ageMs === undefined || claim.address !== address) return;
    const successor = { clusterId: answer!.node.clusterId, address };
    // Any host at that address could make a claim that no trusted authority has certified (N64).
    if (answer!.isTrusted) this.#meet({ ...successor, ageMs: claim.ageMs });
    else this.#rivals.meet({ relation: 'successor', ...successor });
  }

  #meet(successor: Successor): void {
    if (this.#isOver) return;
    const { ignored, steadyForMs } = this.#options;
    const { clusterId, address, ageMs } = successor;
    // If this cluster has worked ever since before the restore, the restored host was only cut off,
    // and this cluster has the writes that the restore lacks (N35).
    const hasOutlivedRestore = steadyForMs() > ageMs;
    if (!hasOutlivedRestore && !ignored.includes(clusterId)) {
      void this.#retire(successor);
      return;
    }
    this.#rivals.meet({ relation: 'successor', clusterId, address });
  }

  /**
   * The peers are told only now. A report at a later start could be months old, and would stop a
   * cluster whose successor was given up long ago.
   */
  async #retire(successor: Successor): Promise<void> {
    const { clusterId, call, onRetiring, onRetired } = this.#options;
    this.stop();
    onRetiring(successor);
    const report = SERVICE.request.encode(successor);
    const requestFor = (node: NodeIdentity, isTrusted: boolean) =>
      isTrusted && node.clusterId === clusterId ? report : undefined;
    await Promise.all(this.#reachable().map(({ address }) => call(address, requestFor)));
    onRetired(successor);
  }
}

/** Undefined if the response comes from a later release, in a format that this one does not know. */
function decodeClaim(response: Uint8Array) {
  try {
    return SERVICE.response.decode(response);
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_PROTOCOL') throw error;
    return undefined;
  }
}
