/** Invites nodes and clients, and revokes access. The requests need the admin role. */

import { omnikv } from '../../../core/base/advice/index.ts';
import { changeAccess } from '../../../core/admin/members/node-ids.ts';
import { hexOf } from '../../../core/base/bytes.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import {
  checkOffer,
  INVITATION_ID_BYTES,
  type Invitation,
  type Offer,
  type User,
} from '../../../core/store/kv/model/access.ts';
import { denialError } from '../../../core/store/kv/model/denials.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';

export interface CreatedInvitation {
  readonly id: string;
  /** The argument of `omnikv join`, which is secret. */
  readonly invitation: string;
  readonly expiresAtMs: number;
}

export type InvitationState = 'open' | 'expired' | 'used';

export async function createInvitation(
  client: Client,
  { offer, validForMs }: { readonly offer: Offer; readonly validForMs: number },
  options: SendOptions = {},
): Promise<CreatedInvitation> {
  const violation = checkOffer(offer);
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
  const id = hexOf(nodeRandom.bytes(INVITATION_ID_BYTES));
  const request = { kind: 'invite', id, offer, validForMs: Math.ceil(validForMs) } as const;
  const { invitation, expiresAtMs } = await client.send(request, options);
  return { id, invitation, expiresAtMs };
}

export async function revokePassword(
  client: Client,
  name: string,
  which: 'old' | 'new',
): Promise<void> {
  if ((await recordsOf(client, name)).length === 1) throw denialError('hasOnePassword');
  await changeAccess(client, { kind: 'revokePassword', name, which });
}

/** A denied change would still raise the feature level, so a mistyped name fails here. */
export async function recordsOf(client: Client, name: string): Promise<readonly User[]> {
  const records = (await listUsers(client)).filter((user) => user.name === name);
  if (records.length === 0) throw denialError('unknownUser');
  return records;
}

export async function listUsers(client: Client): Promise<readonly User[]> {
  return (await client.send({ kind: 'users' })).users;
}

export function stateOfInvitation(invitation: Invitation, nowMs: number): InvitationState {
  if (invitation.redemption !== undefined) return 'used';
  return invitation.expiresAtMs <= nowMs ? 'expired' : 'open';
}

/**
 * Revokes the credential, user and invitations of a name, or else withdraws the invitation with this
 * id. Returns which of the two it was. Throws if neither exists, or if the invitation was already
 * used by a client or by a node that is now a member.
 */
export async function revokeAccess(
  client: Client,
  nameOrId: string,
): Promise<'name' | 'invitation'> {
  const { state } = await client.send({ kind: 'accessState' });
  const users = await listUsers(client);
  const holders = [...state.grants, ...users, ...state.invitations.map(({ offer }) => offer)];
  if (holders.some((holder) => holder.role !== 'node' && holder.name === nameOrId)) {
    await changeAccess(client, { kind: 'revoke', name: nameOrId });
    return 'name';
  }
  const invitation = state.invitations.find(({ id }) => id === nameOrId);
  if (invitation === undefined) throw denialError('unknownName');
  const { offer, redemption } = invitation;
  const isMember = state.nodes.some((node) => {
    return node.pid === redemption?.pid && node.standing === 'member';
  });
  // Withdrawing a used invitation would look like success, and leave its holder connected.
  if (redemption !== undefined && (offer.role !== 'node' || isMember)) {
    const command =
      offer.role === 'node'
        ? omnikv`member remove ${redemption.pid}`
        : omnikv`access revoke ${offer.name}`;
    throw new OmnikvError('OMNIKV_ACCESS_UNCHANGED', 'the invitation was already used', {
      suggestions: [command],
    });
  }
  await changeAccess(client, { kind: 'withdraw', id: nameOrId });
  return 'invitation';
}
