/**
 * Invites nodes and clients, creates Redis users, revokes access, and reserves node ids. The requests
 * need the admin role.
 */

import { createHash } from 'node:crypto';

import { omnikv } from '../../base/advice/index.ts';
import { assert } from '../../base/assert.ts';
import { hexOf } from '../../base/bytes.ts';
import type { Client, SendOptions } from '../../client/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import {
  checkOffer,
  checkUser,
  INVITATION_ID_BYTES,
  invitationOf,
  SALT_BYTES,
  type Invitation,
  type Offer,
  type User,
  type UserOffer,
} from '../../store/kv/model/access.ts';
import { denialError } from '../../store/kv/model/denials.ts';
import type { AccessChange } from '../../store/kv/operations/access.ts';
import { MAX_PASSWORD_BYTES, MIN_CHOSEN_PASSWORD_LENGTH } from '../../base/limits.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import { nowMs, sleep } from '../../base/platform/node/real-time.ts';
import { encodeBatch, ownUnit } from '../../../features/redis/engine/batch/batch.ts';
import { decodeResults } from '../../../features/redis/engine/batch/results.ts';
import { lastAnswerOf } from '../../../features/redis/engine/batch/answers.ts';
import { HIDDEN } from '../../../features/redis/engine/batch/hidden-commands.ts';
import { readWhole } from '../../../features/redis/client/large-batches.ts';
import { scrypt } from '../../base/platform/node/scrypt.ts';

export interface CreatedInvitation {
  readonly id: string;
  /** The argument of `omnikv join`, which is secret. */
  readonly invitation: string;
  readonly expiresAtMs: number;
}

export type InvitationState = 'open' | 'expired' | 'used';

const PASSWORD_BYTES = 24;
const LOGIN_POLL_MS = 20;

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

interface NewPassword {
  /** A random password, which needs no escapes in a URL. Undefined if the password was chosen. */
  readonly random: string | undefined;
  readonly passwordHash: string;
  readonly salt: string | undefined;
}

/** Returns a random password unless one is `chosen`. The cluster gets only a hash. */
export async function createUser(
  client: Client,
  user: UserOffer,
  chosen?: string,
): Promise<string | undefined> {
  const violation = checkUser(user);
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
  const { random, passwordHash, salt } = await newPassword(chosen);
  const change = { kind: 'password', user, passwordHash, nowMs: Date.now() } as const;
  await changeAccess(
    client,
    salt === undefined ? change : { ...change, kind: 'chosenPassword', salt },
  );
  return random;
}

/** Like `createUser`, for an existing user whose first password stays valid. */
export async function addSecondPassword(
  client: Client,
  name: string,
  { chosen, timeoutMs }: { readonly chosen: string | undefined; readonly timeoutMs: number },
): Promise<{ readonly user: User; readonly password: string | undefined }> {
  const [user, second] = await recordsOf(client, name);
  if (second !== undefined) throw denialError('hasTwoPasswords');
  const { random, ...hashed } = await newPassword(chosen);
  // Each chosen password has its own salt, so the log cannot tell that two are equal.
  if (chosen !== undefined && (await logsIn(client, user!, sha256Of(chosen), timeoutMs))) {
    const message = `this is the current password of ${name}, which would then survive its revocation`;
    throw new OmnikvError('OMNIKV_ACCESS_UNCHANGED', message, {
      suggestions: [
        'Put the new password into the file, or omit --password-file to get a random one.',
      ],
    });
  }
  await changeAccess(client, { kind: 'secondPassword', name, ...hashed, nowMs: Date.now() });
  return { user: user!, password: random };
}

/** Asks the leader as a gateway does. The leader has no result until it has hashed the password. */
async function logsIn(
  client: Client,
  user: User,
  digest: string,
  timeoutMs: number,
): Promise<boolean> {
  const batch = encodeBatch([ownUnit([HIDDEN.logIn.encode([user.name, digest])])]);
  const deadlineMs = nowMs() + timeoutMs;
  do {
    const [result] = decodeResults(await readWhole(client, batch, {})).results;
    if (result?.kind === 'reply') return HIDDEN.logIn.decode(lastAnswerOf(result)) !== null;
    await sleep(LOGIN_POLL_MS);
  } while (nowMs() < deadlineMs);
  throw new OmnikvError('OMNIKV_TIMEOUT', 'the leader has not compared the two passwords in time');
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
async function recordsOf(client: Client, name: string): Promise<readonly User[]> {
  const records = (await listUsers(client)).filter((user) => user.name === name);
  if (records.length === 0) throw denialError('unknownUser');
  return records;
}

/** A chosen password may be in a dictionary, so the cluster gets a hash that is slow to test (N31). */
async function newPassword(password: string | undefined): Promise<NewPassword> {
  if (password === undefined) {
    const random = hexOf(nodeRandom.bytes(PASSWORD_BYTES));
    return { random, passwordHash: sha256Of(random), salt: undefined };
  }
  const isLongEnough = Array.from(password).length >= MIN_CHOSEN_PASSWORD_LENGTH;
  if (
    !isLongEnough ||
    /[\r\n]/.test(password) ||
    Buffer.byteLength(password) > MAX_PASSWORD_BYTES
  ) {
    const message = `a password is one line of at least ${MIN_CHOSEN_PASSWORD_LENGTH} characters and at most ${MAX_PASSWORD_BYTES} bytes`;
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: ['Omit --password-file to get a random password.'],
    });
  }
  const salt = hexOf(nodeRandom.bytes(SALT_BYTES));
  return { random: undefined, passwordHash: await scrypt(sha256Of(password), salt), salt };
}

function sha256Of(password: string): string {
  return createHash('sha256').update(password).digest('hex');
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

async function changeAccess(client: Client, change: AccessChange) {
  const reply = await client.send({ kind: 'access', change }, { isOneShot: true });
  if (reply.kind === 'accessDenied') throw denialError(reply.reason);
  return reply;
}
