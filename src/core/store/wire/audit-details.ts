/**
 * What the audit log says about the operations of a write. Each field is named here, so that a secret
 * which an operation carries now or later, such as the hash of a password, never reaches a log (N54).
 */

import { unreachable } from '../../base/assert.ts';
import type { AuditDetails, AuditEntry } from '../../base/audit.ts';
import { prefixesOf, type Offer, type UserOffer } from '../kv/model/access.ts';
import type { AccessChange } from '../kv/operations/access.ts';
import type { Operation } from '../kv/operations/index.ts';
import type { SetQuota } from '../kv/operations/set-quota.ts';

/** Returns undefined for an operation on data. The leader audits Redis commands as it executes them. */
export function auditOfOperation(operation: Operation): AuditEntry | undefined {
  switch (operation.kind) {
    case 'put':
    case 'delete':
    case 'increment':
    case 'decrement':
    case 'compareAndSet':
    case 'touch':
    case 'transaction':
    case 'acquire':
    case 'renew':
    case 'release':
    case 'apply':
    case 'redis':
      return undefined;
    case 'setQuota':
      return { action: 'setQuota', details: detailsOfQuota(operation) };
    case 'enroll':
      return { action: 'enroll', details: { node: operation.pid, address: operation.address } };
    case 'access': {
      const { change } = operation;
      const action =
        change.kind === 'authority' ? `authority.${change.step.kind}` : `access.${change.kind}`;
      return { action, details: detailsOfChange(change) };
    }
    default:
      return unreachable(operation);
  }
}

export function detailsOfOffer(offer: Offer): AuditDetails {
  if (offer.role === 'node') return { role: offer.role, replaces: offer.replaces };
  const prefixes = offer.prefix === '' ? undefined : prefixesOf(offer);
  return { role: offer.role, name: offer.name, prefixes };
}

function detailsOfUser(user: UserOffer): AuditDetails {
  return { ...detailsOfOffer(user), db: user.db, isFlushDenied: user.isFlushDenied };
}

function detailsOfQuota({ quotaBytes, eviction }: SetQuota): AuditDetails {
  return {
    quotaBytes: eviction?.keepsQuota === true ? undefined : (quotaBytes ?? null),
    eviction: eviction?.policy,
    db: eviction?.db,
  };
}

function detailsOfChange(change: AccessChange): AuditDetails | undefined {
  switch (change.kind) {
    case 'invite':
      return { id: change.id, ...detailsOfOffer(change.offer) };
    case 'redeem':
    case 'redeemUnder':
    case 'withdraw':
      return { id: change.id };
    case 'authority':
      return change.step.kind === 'switch' ? { isForced: change.step.isForced } : undefined;
    case 'password':
    case 'chosenPassword':
      return detailsOfUser(change.user);
    case 'secondPassword':
    case 'revoke':
      return { name: change.name };
    case 'revokePassword':
      return { name: change.name, which: change.which };
    case 'address':
      return { node: change.pid, address: change.address };
    case 'roster':
      return { members: change.members };
    case 'remove':
      return { node: change.pid };
    case 'reserve':
      return undefined;
    default:
      return unreachable(change);
  }
}
