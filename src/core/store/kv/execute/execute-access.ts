/**
 * Executes changes of the access state: the clients' credentials ("grants"), the invitations, the
 * Redis users, and the roster, which lists the members and the joining nodes.
 *
 * Invariants: a node id is given out once (M15); an invitation admits one key, except that the
 * invitation of a node which can never vote opens again (M16); a name has one holder, with at most
 * two passwords (N33); and every list stays within its limit.
 */

import { MAX_PID } from '../../../base/limits.ts';
import type { Configuration } from '../../../base/membership.ts';
import type { AccessState, Denial, Invitation, Redemption, RosterNode } from '../model/access.ts';
import {
  MAX_GRANTS,
  MAX_INVITATIONS,
  MAX_ROSTER_NODES,
  MAX_USERS,
} from '../model/format-constants.ts';
import type { Access, AccessChange } from '../operations/access.ts';
import type { ReplyTo } from '../operations/index.ts';
import { afterAccessChange, afterGrant, executeStep, isPresented } from './execute-authority.ts';

export interface AccessContext {
  /** The log index of the entry. */
  readonly index: number;
  /** From the last effective stop sign; undefined if the members never changed. */
  readonly configuration: Configuration | undefined;
}

export interface AccessResult {
  readonly state: AccessState;
  readonly reply: ReplyTo<Access>;
}

type ChangeOf<Kind extends AccessChange['kind']> = Extract<AccessChange, { kind: Kind }>;

export function executeAccess(
  state: AccessState,
  change: AccessChange,
  context: AccessContext,
): AccessResult {
  const result = executeChange(state, change, context);
  return result.state === state ? result : { ...result, state: afterAccessChange(result.state) };
}

function executeChange(
  state: AccessState,
  change: AccessChange,
  context: AccessContext,
): AccessResult {
  switch (change.kind) {
    case 'invite':
      return invite(state, change, context);
    case 'redeem':
    case 'redeemUnder':
      return redeem(state, change, context);
    case 'authority': {
      const next = executeStep(state, change.step, context.index);
      return typeof next === 'string' ? denied(state, next) : changed(next);
    }
    case 'password':
    case 'chosenPassword':
      return addUser(state, change, context);
    case 'secondPassword':
      return addPassword(state, change, context);
    case 'revokePassword':
      return revokePassword(state, change);
    case 'revoke':
      return revoke(state, change.name);
    case 'withdraw': {
      const invitations = state.invitations.filter(({ id }) => id !== change.id);
      const isKnown = invitations.length < state.invitations.length;
      return isKnown ? changed({ ...state, invitations }) : denied(state, 'unknownInvitation');
    }
    case 'address': {
      const { pid, address } = change;
      if (!hasNode(state, pid)) return denied(state, 'unknownNode');
      const nodes = state.nodes.map((node) => (node.pid === pid ? { ...node, address } : node));
      return changed({ ...state, nodes });
    }
    case 'roster': {
      if (state.lastPid > 0) return changed(state);
      const { members } = change;
      const lastPid = members.reduce((highest, pid) => Math.max(highest, pid), 0);
      return changed(withMembers(state, context.configuration ?? { members, lastPid }));
    }
    case 'reserve': {
      const added = withNewNode(state, change.abovePid, {
        address: undefined,
        standing: 'reserved',
      });
      if (typeof added === 'string') return denied(state, added);
      return { state: added, reply: { kind: 'reserved', pid: added.lastPid } };
    }
    case 'remove':
      return remove(state, change.pid, context);
  }
}

function invite(
  state: AccessState,
  { id, offer, nowMs, expiresAtMs }: ChangeOf<'invite'>,
  context: AccessContext,
): AccessResult {
  if (state.invitations.some((other) => other.id === id)) return denied(state, 'used');
  if (offer.role === 'node') {
    const { replaces } = offer;
    if (replaces !== undefined && !hasNode(state, replaces)) return denied(state, 'unknownNode');
  } else if (hasName(state, offer.name)) return denied(state, 'nameTaken');
  const invitations = [...state.invitations];
  // Finished invitations stay until their space is needed, so that errors can say what happened.
  if (invitations.length === MAX_INVITATIONS) {
    const at = invitations.findIndex((each) => isFinished(each, nowMs, context));
    if (at < 0) return denied(state, 'tooManyInvitations');
    invitations.splice(at, 1);
  }
  invitations.push({ id, offer, expiresAtMs, redemption: undefined });
  return changed({ ...state, invitations });
}

/** The invitation of a joining node is not finished, because the leader needs it to admit it. */
function isFinished(invitation: Invitation, nowMs: number, context: AccessContext): boolean {
  const { redemption, expiresAtMs } = invitation;
  return redemption === undefined ? expiresAtMs <= nowMs : redemption.pid <= lastMemberPid(context);
}

function redeem(
  state: AccessState,
  change: ChangeOf<'redeem' | 'redeemUnder'>,
  context: AccessContext,
): AccessResult {
  const invitation = state.invitations.find(({ id }) => id === change.id);
  if (invitation === undefined) return denied(state, 'unknownInvitation');
  const authorityId = change.kind === 'redeem' ? undefined : change.authorityId;
  if (!isPresented(state, authorityId)) return denied(state, 'otherAuthority');
  const { offer, redemption } = invitation;
  const { keyHash, address, nowMs } = change;
  if (redemption !== undefined && !isRetry(redemption, keyHash, context)) {
    return denied(state, 'used');
  }
  if (redemption === undefined && invitation.expiresAtMs <= nowMs) return denied(state, 'expired');
  if (offer.role === 'node' && address === undefined) return denied(state, 'needsAddress');
  if (offer.role !== 'node' && address !== undefined) return denied(state, 'needsNoAddress');
  if (redemption !== undefined) return redeemed(state, invitation, redemption);
  const serial = context.index;
  if (offer.role !== 'node') {
    if (hasName(state, offer.name)) return denied(state, 'nameTaken');
    if (state.grants.length === MAX_GRANTS) return denied(state, 'tooManyGrants');
    const grants = [...state.grants, { ...offer, serial, sinceMs: nowMs }];
    const granted = afterGrant({ ...state, grants }, serial, keyHash);
    return redeemed(granted, invitation, { keyHash, serial, pid: 0 });
  }
  const added = withNewNode(state, change.abovePid, { address, standing: 'invited' });
  if (typeof added === 'string') return denied(state, added);
  return redeemed(added, invitation, { keyHash, serial, pid: added.lastPid });
}

/** Adds a node with the next id, which is the `lastPid` of the result. */
function withNewNode(
  state: AccessState,
  abovePid: number,
  node: Omit<RosterNode, 'pid'>,
): AccessState | Denial {
  if (state.lastPid === 0) return 'noRoster';
  const pid = Math.max(state.lastPid, abovePid) + 1;
  if (state.nodes.length >= MAX_ROSTER_NODES || pid > MAX_PID) return 'tooManyNodes';
  return { ...state, lastPid: pid, nodes: [...state.nodes, { pid, ...node }] };
}

/**
 * The same key gets the same answer again, in case the first one was lost. That ends when the node
 * can have voted, because a host that lost its data must not get its old id back (M16).
 */
function isRetry(redemption: Redemption, keyHash: string, context: AccessContext): boolean {
  const mayHaveVoted = redemption.pid !== 0 && redemption.pid <= lastMemberPid(context);
  return redemption.keyHash === keyHash && !mayHaveVoted;
}

function redeemed(
  state: AccessState,
  { id, offer }: Invitation,
  redemption: Redemption,
): AccessResult {
  const invitations = state.invitations.map((each) => {
    return each.id === id ? { ...each, redemption } : each;
  });
  const { serial, pid } = redemption;
  return { state: { ...state, invitations }, reply: { kind: 'redeemed', offer, serial, pid } };
}

function addUser(
  state: AccessState,
  change: ChangeOf<'password' | 'chosenPassword'>,
  { index }: AccessContext,
): AccessResult {
  const { user, passwordHash, nowMs } = change;
  const { users = [] } = state;
  if (hasName(state, user.name)) return denied(state, 'nameTaken');
  if (users.length === MAX_USERS) return denied(state, 'tooManyUsers');
  const salted = change.kind === 'chosenPassword' && { salt: change.salt };
  const added = { ...user, serial: index, sinceMs: nowMs, passwordHash, ...salted };
  return changed({ ...state, users: [...users, added] });
}

function addPassword(
  state: AccessState,
  { name, passwordHash, salt, nowMs }: ChangeOf<'secondPassword'>,
  { index }: AccessContext,
): AccessResult {
  const { users = [] } = state;
  const [first, second] = users.filter((user) => user.name === name);
  if (first === undefined) return denied(state, 'unknownUser');
  if (second !== undefined) return denied(state, 'hasTwoPasswords');
  if (users.length === MAX_USERS) return denied(state, 'tooManyUsers');
  const added = { ...first, serial: index, sinceMs: nowMs, passwordHash, salt };
  return changed({ ...state, users: [...users, added] });
}

function revokePassword(
  state: AccessState,
  { name, which }: ChangeOf<'revokePassword'>,
): AccessResult {
  const { users = [] } = state;
  const [first, second] = users.filter((user) => user.name === name);
  if (second === undefined) return denied(state, first ? 'hasOnePassword' : 'unknownUser');
  const revoked = which === 'old' ? first : second;
  return changed({ ...state, users: users.filter((user) => user !== revoked) });
}

function revoke(state: AccessState, name: string): AccessResult {
  const grants = state.grants.filter((grant) => grant.name !== name);
  const invitations = state.invitations.filter(({ offer }) => {
    return offer.role === 'node' || offer.name !== name;
  });
  if (!hasName(state, name) && invitations.length === state.invitations.length) {
    return denied(state, 'unknownName');
  }
  const users = state.users?.filter((user) => user.name !== name) ?? [];
  return changed({ ...state, grants, invitations, users: users.length > 0 ? users : undefined });
}

function remove(state: AccessState, pid: number, { configuration }: AccessContext): AccessResult {
  const node = state.nodes.find((each) => each.pid === pid);
  // A stop sign may have admitted a joining node after the leader proposed to remove it. Without a
  // stop sign, no member has left.
  const isMember = configuration?.members.includes(pid) ?? node?.standing === 'member';
  if (node === undefined || isMember) return denied(state, 'unknownNode');
  const invitations = state.invitations.map((invitation) => {
    const reopens = invitation.redemption?.pid === pid && node.standing !== 'member';
    return reopens ? { ...invitation, redemption: undefined } : invitation;
  });
  return changed({ ...state, nodes: state.nodes.filter((each) => each !== node), invitations });
}

/** The state after a stop sign has taken effect. A cluster without a roster keeps none. */
export function afterStopSign(state: AccessState, next: Configuration): AccessState {
  return state.lastPid === 0 ? state : withMembers(state, next);
}

function withMembers(
  state: AccessState,
  { members, lastPid }: Pick<Configuration, 'members' | 'lastPid'>,
): AccessState {
  const nodes = new Map(state.nodes.map((node) => [node.pid, node]));
  for (const pid of members) {
    nodes.set(pid, { pid, address: nodes.get(pid)?.address, standing: 'member' });
  }
  return {
    ...state,
    lastPid: Math.max(state.lastPid, lastPid),
    nodes: [...nodes.values()].sort((a, b) => a.pid - b.pid),
  };
}

/** The highest id that a stop sign has named. No node up to it can still become a member (M5). */
function lastMemberPid({ configuration }: AccessContext): number {
  return configuration?.lastPid ?? 0;
}

function hasNode({ nodes }: AccessState, pid: number): boolean {
  return nodes.some((node) => node.pid === pid);
}

function hasName({ grants, users = [] }: AccessState, name: string): boolean {
  return [...grants, ...users].some((holder) => holder.name === name);
}

function changed(state: AccessState): AccessResult {
  return { state, reply: { kind: 'accessChanged' } };
}

function denied(state: AccessState, reason: Denial): AccessResult {
  return { state, reply: { kind: 'accessDenied', reason } };
}
