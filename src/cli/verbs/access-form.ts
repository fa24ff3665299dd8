/**
 * How `omnikv entries` prints a change of the access state: the cluster's invitations, credentials
 * and node addresses. Users cannot type one as a line.
 */

import type { Access, AccessChange } from '../../core/store/kv/operations/access.ts';
import type { PrintedForm, WriteRequest } from '../syntax/verb.ts';

export const ACCESS: PrintedForm<WriteRequest & { readonly operation: Access }> = {
  name: 'access',
  args: { words: { type: 'keys', description: 'the kind of the change, and what it concerns' } },
  flags: {},
  valuesOf: ({ operation: { change } }) => ({ words: [change.kind, ...subjectOf(change)] }),
};

function subjectOf(change: AccessChange): readonly string[] {
  switch (change.kind) {
    case 'invite': {
      const { id, offer } = change;
      return offer.role === 'node' ? [id, offer.role] : [id, offer.role, offer.name];
    }
    case 'redeem':
    case 'redeemUnder':
    case 'withdraw':
      return [change.id];
    case 'authority': {
      const { step } = change;
      if (step.kind === 'confirm') return [step.kind, String(step.pid)];
      return 'serial' in step ? [step.kind, String(step.serial)] : [step.kind];
    }
    case 'password':
    case 'chosenPassword':
      return [change.user.role, change.user.name];
    case 'revokePassword':
      return [change.name, change.which];
    case 'secondPassword':
    case 'revoke':
      return [change.name];
    case 'address':
      return [String(change.pid), change.address];
    case 'roster':
      return change.members.map(String);
    case 'reserve':
      return [];
    case 'remove':
      return [String(change.pid)];
  }
}
