/** The conditions that a node's process knows of, beside those of its replica. This module is pure. */

import type { Identity } from '../../../core/base/identity.ts';
import { REPEATED_DAMAGE_MS } from '../../hosts/founding/index.ts';
import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import { predecessorsOf } from '../../../core/store/kv/predecessors.ts';
import type {
  Lockout,
  NodeCondition,
  Rival,
  Sibling,
} from '../../../core/store/wire/node-conditions.ts';

export function conditionsOf(known: {
  readonly clusterId: string;
  readonly whyNotListening: string | undefined;
  readonly whyNotInstalled: string | undefined;
  readonly rivals: readonly (Rival | Sibling)[];
  /** When this node replaced a damaged one in its directory. */
  readonly replacedAtMs: number | undefined;
  readonly damagedPeers: readonly number[];
  readonly lockouts: readonly Lockout[];
  readonly nowMs: number;
}): NodeCondition[] {
  const { clusterId: ownId, whyNotListening: reason, replacedAtMs = -Infinity } = known;
  const ageMs = Math.abs(known.nowMs - replacedAtMs);
  const conditions: NodeCondition[] = [];
  if (reason !== undefined) conditions.push({ kind: 'notListening', reason });
  if (known.whyNotInstalled !== undefined)
    conditions.push({ kind: 'installationGone', reason: known.whyNotInstalled });
  for (const rival of known.rivals) {
    if (rival.relation === 'sibling') conditions.push({ kind: 'sibling', ownId, ...rival });
    else conditions.push({ kind: 'rival', ownId, ...rival });
  }
  if (ageMs < REPEATED_DAMAGE_MS) conditions.push({ kind: 'replacedItself', ageMs });
  for (const pid of known.damagedPeers) conditions.push({ kind: 'damagedPeer', pid });
  for (const lockout of known.lockouts) conditions.push({ kind: 'lockedOut', ...lockout });
  return conditions;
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
