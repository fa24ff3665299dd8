/**
 * Decides whether the authority behind a caller's certificate still counts in the current phase of
 * a rotation, and tells the log which certificate each client really uses.
 *
 * TLS has already verified the certificate against the issuer that it names, and each authority has
 * its own name. Names therefore suffice, and thousands of connections can be checked in one turn.
 */

import { isAuthorityName, type Caller } from '../../../core/base/identity.ts';
import type { GateDecision } from '../../../core/transport/access-gate.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';
import { renewalOf, type Phase } from '../../../core/store/kv/model/authority.ts';
import type { StepOf } from '../../../core/store/kv/operations/authority.ts';

export type Sighting = StepOf<'renewed' | 'lapsed'>;

export interface IssuerGateOptions {
  readonly phase: () => Phase | undefined;
  readonly stateMachine: { readonly access: AccessState; readonly appliedIdx: number };
  /** Called when a new connection contradicts what the log says about its credential. */
  readonly onSighting: (sighting: Sighting) => void;
}

/** Whether a certificate of this issuer has no right at all in the phase. */
export function isRetired({ role, issuer }: Omit<Caller, 'isLocal'>, phase: Phase): boolean {
  if (issuer === undefined || !isAuthorityName(issuer) || issuer === phase.next?.name) return false;
  return issuer !== phase.current.name || (phase.name === 'switched' && role !== 'node');
}

export class IssuerGate {
  readonly #options: IssuerGateOptions;
  /** The applied index at which each connection was first checked. */
  readonly #admittedAt = new WeakMap<Caller, number>();

  constructor(options: IssuerGateOptions) {
    this.#options = options;
  }

  /** Each connection must pass the same `caller` every time. */
  check(caller: Caller): GateDecision {
    const { stateMachine, onSighting } = this.#options;
    const admittedAt = this.#admittedAt.get(caller);
    if (admittedAt === undefined) this.#admittedAt.set(caller, stateMachine.appliedIdx);
    const latest = this.#options.phase();
    if (latest !== undefined && isRetired(caller, latest)) return 'oldAuthority';
    const { phase, rotation } = stateMachine.access.authority ?? {};
    const { serial, role, issuer } = caller;
    const renewal = role === 'node' ? undefined : renewalOf(rotation, serial);
    if (renewal === undefined || phase?.next === undefined) return 'accept';
    const about = { nextId: phase.next.id, serial };
    if (issuer === phase.next.name) {
      // Before the switch, a new connection does not show that the copy which lapsed is renewed.
      const counts = phase.name === 'switched' || renewal.status === 'issued';
      if (counts && renewal.status !== 'renewed') onSighting({ kind: 'renewed', ...about });
    } else if (issuer === phase.current.name && renewal.status === 'renewed') {
      // The client reads its file again when it reconnects, and so shows whether that is renewed.
      if (admittedAt !== undefined && admittedAt <= renewal.idx) return 'renewed';
      onSighting({ kind: 'lapsed', ...about, renewedIdx: renewal.idx });
    }
    return 'accept';
  }
}
