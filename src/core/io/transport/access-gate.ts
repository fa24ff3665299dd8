/** The hook through which a node decides whether an authenticated caller may stay connected. */

import { describeIdentity, type Caller } from '../../base/identity.js';
import type { Pid } from '../../logic/omnipaxos/model/ballot.js';
import type { Rejection } from '../../logic/wire/index.js';

/**
 * `tryAgain` means that this node has not applied the entry that granted the certificate yet.
 * `revoked` is for a client's certificate, and `removed` for that of a former member.
 */
export type GateDecision = 'accept' | 'tryAgain' | 'revoked' | 'removed';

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
  }[decision];
  const message = `node ${pid} rejects ${describeIdentity(caller)}: ${why}`;
  return { kind: 'rejected', reason: decision, message };
}
