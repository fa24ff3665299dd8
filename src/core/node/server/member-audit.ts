/**
 * The audit lines for changes of the members.
 *
 * The leader answers a `reconfigure` request as soon as it has proposed the change, so the outcome
 * gets a second line. Every member also logs each change that it enters. That line covers the changes
 * which the leader makes for an invitation, and survives a crash of the leader.
 */

import { LOCAL, type Actor, type AuditDetails } from '../../base/audit.ts';
import { AUDIT_MEMBER_CHANGE_MS } from '../../base/limits.ts';
import type { Configuration } from '../../base/membership.ts';
import { DONE, type AuditLog, type AuditOutcome } from '../../base/platform/audit-log.ts';
import type { Scheduler, Timer } from '../../base/platform/ports/index.ts';

type Members = Pick<Configuration, 'configurationId' | 'members'>;

export interface MemberAuditOptions {
  readonly pid: number;
  readonly log: AuditLog;
  readonly scheduler: Scheduler;
  /** The configuration at the start. Undefined for a node that is joining. */
  readonly configuration: Members | undefined;
  readonly addressOf: (pid: number) => string | undefined;
}

interface Proposal {
  readonly actor: Actor;
  readonly next: Members;
  readonly details: AuditDetails;
  readonly timer: Timer;
}

const UNKNOWN: AuditOutcome = { outcome: 'unknown' };
const OVERTAKEN: AuditOutcome = { outcome: 'rejected', reason: 'OMNIKV_RECONFIGURING' };

export class MemberAudit {
  readonly #options: MemberAuditOptions;
  #current: Members | undefined;
  #proposal: Proposal | undefined;

  constructor(options: MemberAuditOptions) {
    this.#options = options;
    this.#current = options.configuration;
  }

  /** Says who would leave and enter. A later restore reuses ids, so the addresses are named too. */
  detailsOf(members: readonly number[]): AuditDetails {
    const before = this.#current?.members;
    if (before === undefined) return { members };
    const removed = before.filter((pid) => !members.includes(pid));
    const removedAddresses = removed.map((pid) => this.#options.addressOf(pid) ?? null);
    const added = members.filter((pid) => !before.includes(pid));
    return { members, added, removed, removedAddresses };
  }

  /** Call this when the leader has proposed the members that follow the configuration `ends`. */
  proposed(actor: Actor, { ends, members }: { ends: number; members: readonly number[] }): void {
    this.#settle(UNKNOWN);
    // A proposal that a new leader has dropped leaves no trace, so only time ends the wait.
    const timer = this.#options.scheduler.after(AUDIT_MEMBER_CHANGE_MS, () =>
      this.#settle(UNKNOWN),
    );
    const next = { configurationId: ends + 1, members };
    this.#proposal = { actor, next, details: this.detailsOf(members), timer };
  }

  entered(configuration: Members): void {
    const { pid, log } = this.#options;
    const { configurationId, members } = configuration;
    if (configurationId <= (this.#current?.configurationId ?? 0)) return;
    const next = this.#proposal?.next;
    const isSame =
      next?.members.length === members.length && next.members.every((id) => members.includes(id));
    // After a snapshot, a node may have skipped the configuration that was proposed.
    if (next?.configurationId === configurationId) this.#settle(isSame ? DONE : OVERTAKEN);
    else this.#settle(UNKNOWN);
    // A learner passes through old changes, whose lines would have the wrong time.
    if (this.#current?.members.includes(pid) === true) {
      const details = { ...this.detailsOf(members), configurationId };
      log.record(
        { credential: `node ${pid}`, address: LOCAL },
        { action: 'membersChanged', details },
        DONE,
      );
    }
    this.#current = configuration;
  }

  close(): void {
    this.#settle(UNKNOWN);
  }

  #settle(outcome: AuditOutcome): void {
    if (this.#proposal === undefined) return;
    const { actor, details, timer } = this.#proposal;
    this.#proposal = undefined;
    timer.cancel();
    this.#options.log.record(actor, { action: 'reconfigure', details }, outcome);
  }
}
