/** The hook through which a node decides whether an authenticated caller may stay connected. */

import { describeIdentity, type Caller } from '../base/identity.ts';
import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Rejection } from '../store/wire/index.ts';

/**
 * `tryAgain` means that this node has not applied the entry that granted the certificate yet.
 * `revoked` is for a client's certificate, and `removed` for that of a former member. `oldAuthority`
 * means that a rotation has ended the certificate's authority, and `renewed` that an open connection
 * is to come back with its new certificate.
 */
export type GateDecision =
  | 'accept'
  | 'tryAgain'
  | 'revoked'
  | 'removed'
  | 'oldAuthority'
  | 'renewed';

/** Called for every handshake, and for every open connection by `SocketServer.recheck`. */
export type AccessGate = (caller: Caller) => GateDecision;

/** Returns the rejection that node `pid` sends for a decision, or undefined for `accept`. */
export function rejectionOf(
  decision: GateDecision,
  caller: Caller,
  pid: Pid,
): Rejection | undefined {
  if (decision === 'accept') return undefined;
  const why = {
    tryAgain: 'it does not know this certificate yet',
    revoked: 'its access was revoked',
    removed: 'it was removed from the cluster',
    oldAuthority:
      'its certificate is from an authority that was rotated out; invite it again, or renew it after omnikv authority switch --back',
    renewed: 'its certificate was renewed',
  }[decision];
  const message = `node ${pid} rejects ${describeIdentity(caller)}: ${why}`;
  const reason = decision === 'oldAuthority' || decision === 'renewed' ? 'certificate' : decision;
  return { kind: 'rejected', reason, message };
}
