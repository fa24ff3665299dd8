/** The callers that a node keeps rejecting, as after a restore, a revocation or an upgrade. */

import { describeIdentity, type Caller, type Identity } from '../../../core/base/identity.ts';
import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type { GateDecision } from '../../../core/transport/access-gate.ts';
import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import { predecessorsOf } from '../../../core/store/kv/predecessors.ts';
import type { Lockout } from '../../../core/store/wire/node-conditions.ts';

/** A single command with a wrong certificate gives up sooner, and causes no warning. */
const PERSISTENT_MS = 4_000;
const KEPT_MS = 15_000;
/** The callers are not authenticated, so their number and their text are limited. */
const MAX_CALLERS = 16;
const MAX_TEXT_LENGTH = 300;

interface Entry {
  readonly lockout: Lockout;
  readonly firstMs: number;
  readonly lastMs: number;
  /** The name in the rejected certificate. */
  readonly name: string | undefined;
  /** The serials of the certificates with that name that the node has accepted since `firstMs`. */
  readonly accepted: Set<number>;
  mayHaveEnded: boolean;
}

const nameOf = (identity: Identity | undefined): string | undefined =>
  identity?.role === 'node' ? undefined : identity?.name;

export class Lockouts {
  readonly #clock: Clock;
  readonly #callers = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(
    caller: string,
    fullReason: string,
    cause: Lockout['cause'] = 'invalid',
    claimed?: Identity,
  ): void {
    this.#expire();
    const reason = fullReason.slice(0, MAX_TEXT_LENGTH);
    const key = `${caller} ${reason}`;
    const nowMs = this.#clock.nowMs();
    const known = this.#callers.get(key);
    if (known === undefined && this.#callers.size >= MAX_CALLERS) return;
    const client =
      claimed === undefined || claimed.role === 'node'
        ? undefined
        : { role: claimed.role, name: claimed.name };
    this.#callers.set(key, {
      lockout: { caller, reason, cause, client },
      firstMs: known?.firstMs ?? nowMs,
      lastMs: nowMs,
      name: nameOf(claimed),
      accepted: known?.accepted ?? new Set(),
      mayHaveEnded: false,
    });
  }

  /** Records a caller with a valid certificate, if the gate has locked it out. */
  noteDecision(caller: Identity, decision: GateDecision): void {
    if (decision === 'revoked')
      this.record(describeIdentity(caller), 'its access was revoked', 'invalid', caller);
    if (decision === 'oldAuthority' && caller.role !== 'node')
      this.record(
        describeIdentity(caller),
        'its certificate was not renewed',
        'notRenewed',
        caller,
      );
  }

  /** Records a client, a gateway or an archiver whose release is too old for this node. */
  noteOutdated(caller: Caller, address: string, version: number): void {
    const name = caller.isLocal
      ? 'a program on this host'
      : `${describeIdentity(caller)} at ${address}`;
    this.record(name, `its omnikv is too old, with protocol version ${version}`, 'outdated');
  }

  /**
   * A client that has followed a restore, or has joined again, returns with a new certificate. Others may
   * share its name, so each certificate hides their lockout only once, and only until their next attempt.
   */
  noteAccepted(identity: Identity): void {
    for (const entry of this.#callers.values()) {
      if (entry.name === undefined || entry.name !== nameOf(identity)) continue;
      entry.mayHaveEnded ||= !entry.accepted.has(identity.serial);
      entry.accepted.add(identity.serial);
    }
  }

  /** Returns the callers that have kept trying. */
  list(): Lockout[] {
    this.#expire();
    return [...this.#callers.values()]
      .filter(
        ({ firstMs, lastMs, mayHaveEnded }) => !mayHaveEnded && lastMs - firstMs >= PERSISTENT_MS,
      )
      .map(({ lockout }) => lockout);
  }

  #expire(): void {
    for (const [key, { lastMs }] of this.#callers)
      if (this.#clock.nowMs() - lastMs >= KEPT_MS) this.#callers.delete(key);
  }
}

/**
 * Finds out whether a caller with another cluster's certificate can follow a restore into this one.
 * Its claim is not verified, so it may select only the advice.
 */
export function causeOfLockout(
  claimed: Identity | undefined,
  state: Pick<KvStateMachine, 'access' | 'store' | 'isLoading'>,
): Lockout['cause'] {
  if (claimed === undefined || claimed.role === 'node' || state.isLoading) return 'invalid';
  const isKept =
    state.access.grants.some(
      ({ serial, name }) => serial === claimed.serial && name === claimed.name,
    ) && predecessorsOf(state.store.redis).some(({ clusterId }) => clusterId === claimed.clusterId);
  return isKept ? 'restored' : 'invalid';
}
