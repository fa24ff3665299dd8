/**
 * Executes the steps of a rotation of the certificate authority. The conditions of each step are
 * checked here, when its entry is applied, so that no command can race them.
 *
 * Invariant: any two listed nodes can connect, whichever entries each has missed. No node presents
 * the next authority before all have confirmed that they trust it, and no node stops trusting the
 * current one before all have confirmed that they present the next (N37).
 */

import type { AccessState, CertificateAccess, Denial, Grant, Roster } from '../model/access.ts';
import {
  NEVER_ROTATED,
  presentedIn,
  renewalOf,
  type AuthorityState,
  type KeyHolders,
  type Phase,
  type Renewal,
  type Rotation,
} from '../model/authority.ts';
import { MAX_RETIRED_AUTHORITIES } from '../model/format-constants.ts';
import type { AuthorityStep, StepOf } from '../operations/authority.ts';

type State = CertificateAccess & Pick<AccessState, 'authority'>;

/** The ids of former nodes are searched this far below the highest one. */
const MAX_FORMER_NODES = 1_024;

export function executeStep(
  state: AccessState,
  step: AuthorityStep,
  index: number,
): AccessState | Denial {
  const { authority = NEVER_ROTATED } = state;
  const { phase, rotation } = authority;
  if ('nextId' in step) {
    if (step.nextId !== phase?.next?.id) return 'phaseChanged';
    return rotation!.isReady ? renew(state, step, index) : 'nodesBehind';
  }
  // A confirmation from before `switch --back` must not count for a later switch (N38).
  if (step.phaseIdx !== (phase?.idx ?? 0)) return 'phaseChanged';
  if (step.kind === 'rotate') return rotate(state, step, index);
  if (phase === undefined) return 'phaseChanged';
  switch (step.kind) {
    case 'confirm': {
      const confirmed = [...new Set([...authority.confirmed, step.pid])];
      return { ...state, authority: { ...authority, confirmed } };
    }
    case 'switch':
      if (phase.name !== 'both') return 'phaseChanged';
      if (nodesBehind(state).length > 0) return 'nodesBehind';
      if (!step.isForced && grantsBehind(state).length > 0) return 'clientsBehind';
      return present(state, { ...phase, idx: index, name: 'switched' });
    case 'back':
      if (phase.name !== 'switched') return 'phaseChanged';
      return present(state, { ...phase, idx: index, name: 'both' });
    case 'finish':
      if (phase.name !== 'switched') return 'phaseChanged';
      return nodesBehind(state).length === 0 ? finish(state, phase, index) : 'nodesBehind';
  }
}

function rotate(state: AccessState, step: StepOf<'rotate'>, index: number): AccessState | Denial {
  const { authority = NEVER_ROTATED, nodes, lastPid } = state;
  const { current, next, nowMs } = step;
  if (lastPid === 0) return 'noRoster';
  // Clients may already have certificates of an authority that is ready.
  if (authority.rotation?.isReady === true) return 'phaseChanged';
  const isCurrent = authority.phase === undefined || authority.phase.current.id === current.id;
  const isNew = next.id !== current.id && next.name !== current.name;
  if (!isCurrent || !isNew || authority.retired.includes(next.id)) return 'phaseChanged';
  const phase = { idx: index, name: 'both', current, next } as const;
  const nextKeyHolders = { pids: nodes.map(({ pid }) => pid), abovePid: lastPid };
  const rotation = { startedAtMs: nowMs, isReady: false, renewals: [], nextKeyHolders };
  return { ...state, authority: { ...authority, phase, confirmed: [], rotation } };
}

/** The key of an unused invitation derives from the authority that is no longer presented. */
function present(state: AccessState, phase: Phase): AccessState {
  const invitations = state.invitations.filter(({ redemption }) => redemption !== undefined);
  return { ...state, invitations, authority: { ...state.authority!, phase, confirmed: [] } };
}

function finish(state: AccessState, { current, next }: Phase, index: number): AccessState {
  const { rotation, retired } = state.authority!;
  const behind = new Set(grantsBehind(state));
  const authority: AuthorityState = {
    phase: { idx: index, name: 'finished', current: next!, next: undefined },
    confirmed: [],
    rotation: undefined,
    keyHolders: rotation!.nextKeyHolders,
    retired: [...retired, current.id].slice(-MAX_RETIRED_AUTHORITIES),
    inheritedId: undefined,
  };
  return { ...state, grants: state.grants.filter((grant) => !behind.has(grant)), authority };
}

function renew(
  state: AccessState,
  step: StepOf<'issue' | 'renewed' | 'lapsed'>,
  idx: number,
): AccessState | Denial {
  const { serial } = step;
  if (!state.grants.some((grant) => grant.serial === serial)) return 'unknownName';
  const known = renewalOf(state.authority!.rotation, serial);
  if (step.kind === 'issue') {
    if (known !== undefined) return known.keyHash === step.keyHash ? state : 'otherKey';
    return withRenewal(state, { serial, keyHash: step.keyHash, status: 'issued', idx });
  }
  if (known === undefined) return 'otherKey';
  const isOutdated = step.kind === 'lapsed' && known.idx !== step.renewedIdx;
  return isOutdated ? state : withRenewal(state, { ...known, status: step.kind, idx });
}

function withRenewal(state: AccessState, renewal: Renewal): AccessState {
  const rotation = state.authority!.rotation!;
  const others = rotation.renewals.filter(({ serial }) => serial !== renewal.serial);
  const renewals = [...others, renewal];
  return { ...state, authority: { ...state.authority!, rotation: { ...rotation, renewals } } };
}

/**
 * Whether a node that signs with this authority may redeem an invitation. Its new node or client
 * would otherwise get a certificate that the others no longer accept (N41).
 */
export function isPresented({ authority }: AccessState, id: string | undefined): boolean {
  return authority?.phase === undefined || presentedIn(authority.phase).id === id;
}

/** A client that is invited after the switch has a certificate of the next authority at once. */
export function afterGrant(state: AccessState, serial: number, keyHash: string): AccessState {
  if (state.authority?.phase?.name !== 'switched') return state;
  return withRenewal(state, { serial, keyHash, status: 'renewed', idx: serial });
}

/**
 * Follows every change of the access state. Forgets the nodes and credentials that have left, and
 * notes when the next authority becomes ready, which the removal of a node can cause too.
 */
export function afterAccessChange(state: AccessState): AccessState {
  const { authority, nodes, grants } = state;
  if (authority === undefined) return state;
  const confirmed = authority.confirmed.filter((pid) => nodes.some((node) => node.pid === pid));
  const serials = new Set(grants.map(({ serial }) => serial));
  const rotation: Rotation | undefined = authority.rotation && {
    ...authority.rotation,
    isReady: authority.rotation.isReady || nodesBehind(state).length === 0,
    renewals: authority.rotation.renewals.filter(({ serial }) => serials.has(serial)),
  };
  return { ...state, authority: { ...authority, confirmed, rotation } };
}

/** The members and joining nodes that have not confirmed the phase. */
export function nodesBehind({ nodes, authority }: State): readonly number[] {
  if (authority?.phase === undefined) return [];
  return nodes.map(({ pid }) => pid).filter((pid) => !authority.confirmed.includes(pid));
}

/** The credentials that do not count as renewed in an open rotation. */
export function grantsBehind({ grants, authority }: State): readonly Grant[] {
  if (authority?.rotation === undefined) return [];
  const renewed = authority.rotation.renewals.filter(({ status }) => status === 'renewed');
  const serials = new Set(renewed.map(({ serial }) => serial));
  return grants.filter(({ serial }) => !serials.has(serial));
}

/** The holders of a key that have left the cluster, ascending. */
export function formerHolders({ lastPid, nodes }: Roster, holders: KeyHolders): readonly number[] {
  const firstPid = Math.max(holders.abovePid, lastPid - MAX_FORMER_NODES) + 1;
  const later = Array.from({ length: lastPid - firstPid + 1 }, (_, offset) => firstPid + offset);
  return [...holders.pids, ...later].filter((pid) => !nodes.some((node) => node.pid === pid));
}
