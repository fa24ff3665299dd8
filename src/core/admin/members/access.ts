/** Invites nodes and clients, revokes access, and reserves node ids. The requests need the admin role. */

import { omnikv } from '../../base/advice/index.ts';
import { assert } from '../../base/assert.ts';
import { hexOf } from '../../base/bytes.ts';
import type { Client, SendOptions } from '../../client/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import {
  checkOffer,
  INVITATION_ID_BYTES,
  invitationOf,
  type Invitation,
  type Offer,
  type User,
} from '../../store/kv/model/access.ts';
import { denialError } from '../../store/kv/model/denials.ts';
import type { AccessChange } from '../../store/kv/operations/access.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';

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

/**
 * Gives up nodes that are not members yet. The leader removes an invited node itself once its
 * invitation is withdrawn, so that it cannot admit the node at the same time.
 */
export async function abandonJoiningNodes(client: Client, pids: readonly number[]): Promise<void> {
  const { state } = await client.send({ kind: 'accessState' });
  for (const { id } of pids.flatMap((pid) => invitationOf(state, pid) ?? [])) {
    await changeAccess(client, { kind: 'withdraw', id });
  }
  for (const { pid, standing } of state.nodes) {
    if (standing !== 'reserved' || !pids.includes(pid)) continue;
    await changeAccess(client, { kind: 'remove', pid });
  }
}

/** Starts the log's counter of ids, which the leader of a cluster with a port would do a moment later. */
export async function recordRoster(client: Client, members: readonly number[]): Promise<void> {
  const { state } = await client.send({ kind: 'accessState' });
  if (state.lastPid === 0) await changeAccess(client, { kind: 'roster', members });
}

/**
 * Takes ids above `abovePid` from the log's counter, for nodes that `member add` creates (M15).
 * Returns undefined if the cluster does not use the network, and so has no counter.
 */
export async function reserveNodeIds(
  client: Client,
  { count, abovePid }: { readonly count: number; readonly abovePid: number },
): Promise<readonly number[] | undefined> {
  const { state } = await client.send({ kind: 'accessState' });
  if (state.lastPid === 0) return undefined;
  const pids: number[] = [];
  while (pids.length < count) {
    const reply = await changeAccess(client, { kind: 'reserve', abovePid });
    assert(reply.kind === 'reserved', 'a reservation that is not denied succeeds');
    pids.push(reply.pid);
  }
  return pids;
}

export async function changeAccess(client: Client, change: AccessChange) {
  const reply = await client.send({ kind: 'access', change }, { isOneShot: true });
  if (reply.kind === 'accessDenied') throw denialError(reply.reason);
  return reply;
}
