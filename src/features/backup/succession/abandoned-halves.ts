/**
 * Finds out whether the members that this node has abandoned have abandoned it too (N65).
 *
 * Both halves then accept writes under one cluster id, and neither dials the other any more. Within
 * one history, no two nodes can each be a member and have removed the other, so that is the proof.
 */

import { errorIdOf } from '../../../core/base/errors.ts';
import type { NodeIdentity } from '../../../core/base/identity.ts';
import { ABANDONED_CHECK_MS, ABANDONED_WATCH_MS } from '../../../core/base/limits.ts';
import type { Configuration } from '../../../core/base/membership.ts';
import type { Clock, Logger, Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import {
  PORT_SERVICES,
  type Handler,
  type RequestTo,
  type ResponseOf,
} from '../../hosts/port-services/index.ts';
import type { NodeAnswer, NodeCall } from '../../hosts/port/node-service.ts';
import type { Rival } from '../../../core/store/wire/node-conditions.ts';
import type { AbandonedMember } from './retirement.ts';
import { Rivals } from './rivals.ts';

const SERVICE = PORT_SERVICES.abandonment;

export interface AbandonedHalvesOptions {
  readonly clusterId: string;
  readonly pid: number;
  /** The address that this node advertises. */
  readonly address: string;
  readonly configuration: () => Pick<Configuration, 'members' | 'lastPid'> | undefined;
  /** The addresses of the other members. */
  readonly memberAddresses: () => readonly string[];
  readonly abandoned: () => readonly AbandonedMember[];
  /** Like `callNode` with `asksUntrusted`, and with a certificate that the abandoned member trusts. */
  readonly call: (
    member: AbandonedMember,
    requestFor: NodeCall['requestFor'],
  ) => Promise<NodeAnswer | undefined>;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

export class AbandonedHalves implements Handler<'abandonment'> {
  readonly #options: AbandonedHalvesOptions;
  readonly #rivals: Rivals;
  /** The addresses that another cluster has taken, which would report each call as a locked-out client. */
  readonly #taken = new Set<string>();
  #timer: Timer | undefined;

  constructor(options: AbandonedHalvesOptions) {
    this.#options = options;
    this.#rivals = new Rivals(3 * ABANDONED_CHECK_MS, options);
  }

  get rivals(): readonly Rival[] {
    return this.#rivals.list();
  }

  /** The members for which this node still looks. A half that is found stays reported for as long as it runs. */
  get watched(): readonly AbandonedMember[] {
    const { abandoned, wallMs } = this.#options;
    return abandoned().filter(
      ({ atMs }) => wallMs() - atMs < ABANDONED_WATCH_MS || this.rivals.length > 0,
    );
  }

  start(): void {
    const { scheduler, memberAddresses } = this.#options;
    this.#timer = scheduler.after(ABANDONED_CHECK_MS, () => {
      for (const member of this.watched) {
        const isReused =
          this.#taken.has(member.address) || memberAddresses().includes(member.address);
        if (this.#hasRemoved(member.pid) && !isReused) void this.#ask(member);
      }
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  handle(
    { address }: RequestTo<'abandonment'>,
    { identity }: { readonly identity: NodeIdentity },
  ): ResponseOf<'abandonment'> {
    const { clusterId } = this.#options;
    const isMutual = identity.clusterId === clusterId && this.#hasRemoved(identity.pid);
    if (isMutual) this.#rivals.meet({ relation: 'half', clusterId, address });
    return { isMutual };
  }

  async #ask(member: AbandonedMember): Promise<void> {
    const { clusterId, address, call } = this.#options;
    const answer = await call(member, (node, isTrusted) => {
      if (node.clusterId !== clusterId) this.#taken.add(member.address);
      const isAsked = isTrusted && node.clusterId === clusterId && this.#hasRemoved(node.pid);
      return isAsked ? SERVICE.request.encode({ address }) : undefined;
    });
    try {
      if (answer !== undefined && SERVICE.response.decode(answer.response).isMutual)
        this.#rivals.meet({ relation: 'half', clusterId, address: member.address });
    } catch (error) {
      // A later release may respond in a format that this one does not know.
      if (errorIdOf(error) !== 'OMNIKV_PROTOCOL') throw error;
    }
  }

  /** Whether this node is a member, and the other one can never be one again (M5). */
  #hasRemoved(other: number): boolean {
    const { members = [], lastPid = 0 } = this.#options.configuration() ?? {};
    return members.includes(this.#options.pid) && other <= lastPid && !members.includes(other);
  }
}
