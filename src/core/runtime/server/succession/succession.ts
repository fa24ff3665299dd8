/**
 * Retires a node when it meets the restored cluster that has replaced its own (N34), and answers the
 * nodes of the clusters that its own has replaced.
 *
 * The hosts of a dark site cannot be stopped, and their nodes start when the power returns. Both
 * clusters have the same users and authority, so clients could otherwise write to either.
 */

import { errorIdOf } from '../../../base/errors.js';
import type { NodeIdentity } from '../../../base/identity.js';
import type { Clock, Logger, Scheduler, Timer } from '../../../io/platform/ports/index.js';
import {
  PORT_SERVICES,
  type Handler,
  type Successor,
  type SuccessorClaim,
} from '../../../io/port-services/index.js';
import type { NodeAnswer, NodeCall } from '../../../io/transport/port/node-service.js';
import type { Predecessor } from '../../../logic/kv/predecessors.js';

const POLL_MS = 1_000;
/** A successor that has not been met for this long counts as stopped. */
const RIVAL_KEPT_MS = 15_000;
const SERVICE = PORT_SERVICES.succession;

export interface SuccessionOptions {
  readonly clusterId: string;
  /** The address that this node advertises. */
  readonly address: string;
  /** The other members that this node may dial, with the addresses that its log has for them. */
  readonly members: () => readonly { readonly pid: number; readonly address: string }[];
  /** False for a member in this node's directory, which it reaches without dialling its address. */
  readonly isRemote: (pid: number) => boolean;
  /** Whether a node that is not this member has answered the last dial to its address. */
  readonly isTaken: (pid: number) => boolean;
  readonly predecessors: () => readonly Predecessor[];
  /** The ids of the successors for which an operator has forbidden this node to retire. */
  readonly ignored: readonly string[];
  /** How long this node has had a leader with a quorum, ordinary elections aside. */
  readonly steadyForMs: () => number;
  /** Like `callNode`, which authenticates the other end and gives up within a bound. */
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
  /** The successors beside which this node keeps serving, by their ids. */
  readonly #rivals = new Map<string, Successor & { readonly metAtMs: number }>();
  #timer: Timer | undefined;
  #isOver = false;

  constructor(options: SuccessionOptions) {
    this.#options = options;
  }

  /** Tries each member's address once. Resolves to whether the node may go on to serve (N36). */
  async start(): Promise<boolean> {
    const { members, isRemote } = this.#options;
    const remote = members().filter(({ pid }) => isRemote(pid));
    await Promise.all(remote.map(({ address }) => this.#ask(address)));
    this.#pollLater();
    return !this.#isOver;
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  /** The successors that run while this node keeps serving, so that two clusters accept writes. */
  get rivals(): readonly Successor[] {
    const nowMs = this.#options.clock.nowMs();
    return [...this.#rivals.values()].filter(({ metAtMs }) => nowMs - metAtMs < RIVAL_KEPT_MS);
  }

  handle(
    report: Successor | undefined,
    { identity: caller }: { readonly identity: NodeIdentity },
  ): SuccessorClaim | undefined {
    const { clusterId, address, members, predecessors, wallMs } = this.#options;
    if (caller.clusterId === clusterId) {
      if (report !== undefined && members().some(({ pid }) => pid === caller.pid))
        this.#meet(report);
      return undefined;
    }
    const replaced = predecessors().find((each) => each.clusterId === caller.clusterId);
    const ageMs = replaced && Math.max(0, Math.round(wallMs() - replaced.replacedAtMs));
    return { address, ageMs };
  }

  #pollLater(): void {
    if (this.#isOver) return;
    const { scheduler, members, isTaken } = this.#options;
    this.#timer = scheduler.after(POLL_MS, () => {
      for (const { pid, address } of members()) if (isTaken(pid)) void this.#ask(address);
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
    this.#meet({ clusterId: answer!.node.clusterId, address, ageMs: claim.ageMs });
  }

  #meet(successor: Successor): void {
    if (this.#isOver) return;
    const { ignored, steadyForMs, clock, logger } = this.#options;
    const { clusterId, address, ageMs } = successor;
    // If this cluster has worked ever since before the restore, the restored host was only cut off,
    // and this cluster has the writes that the restore lacks (N35).
    const hasOutlivedRestore = steadyForMs() > ageMs;
    if (!hasOutlivedRestore && !ignored.includes(clusterId)) {
      void this.#retire(successor);
      return;
    }
    if (!this.rivals.some((rival) => rival.clusterId === clusterId))
      logger.error('two-clusters', { successor: clusterId, address });
    this.#rivals.set(clusterId, { ...successor, metAtMs: clock.nowMs() });
  }

  /**
   * The peers are told only now. A report at a later start could be months old, and would stop a
   * cluster whose successor was given up long ago.
   */
  async #retire(successor: Successor): Promise<void> {
    const { clusterId, members, call, onRetiring, onRetired } = this.#options;
    this.stop();
    onRetiring(successor);
    const report = SERVICE.request.encode(successor);
    const requestFor = (node: NodeIdentity) => (node.clusterId === clusterId ? report : undefined);
    await Promise.all(members().map(({ address }) => call(address, requestFor)));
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
