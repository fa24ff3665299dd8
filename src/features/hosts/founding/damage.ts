/**
 * The decisions by which a node with damaged data replaces itself under `omnikv run --members`. They
 * are pure.
 *
 * The damaged files may hold the last copy of a write, so they stay in place until the node's own
 * cluster has redeemed an invitation that replaces it. That redemption is a log entry which was
 * decided without this node, so an accept quorum of other nodes has every earlier entry (M24).
 */

import { messageCodec, type Welcome } from '../certificates/index.ts';
import { oneOf, pid, record, text } from '../../../core/base/codec/fields.ts';
import { addressField, type Roster } from '../../../core/store/kv/model/access.ts';
import { wait } from './decisions.ts';
import type { Answer } from './messages.ts';

/** A second damage within this time suggests a failing disk. */
export const REPEATED_DAMAGE_MS = 24 * 60 * 60 * 1_000;

export const REPEATED_DAMAGE =
  'this is the second damage within a day, so the disk is probably failing';

/** The damaged node, as its configuration files name it. This is also its question to the others. */
export interface DamagedNode {
  readonly clusterId: string;
  readonly pid: number;
  readonly address: string;
}

export interface DamageAnswer {
  /** `rejected`: the answering node's cluster will never replace the damaged node. */
  readonly kind: 'invited' | 'wait' | 'rejected';
  /** The invitation, or the reason. */
  readonly text: string;
}

/** The data of an earlier node of the directory, whose cluster has agreed to replace that node. */
export interface DamagedCopy {
  readonly clusterId: string;
  readonly pid: number;
  /** The Unix time of that agreement. */
  readonly atMs: number;
}

const FAILURE = 'cannot exchange messages about damaged data';

export const damagedNodeCodec = messageCodec(
  record<DamagedNode>({ clusterId: text(32, 'cluster id'), pid, address: addressField }),
  FAILURE,
);

export const damageAnswerCodec = messageCodec(
  record<DamageAnswer>({
    kind: oneOf<DamageAnswer['kind']>({ invited: 1, wait: 2, rejected: 3 }, 'answer'),
    text: text(16 * 1024, 'text'),
  }),
  FAILURE,
);

/** The answer to every other node. If a damaged node were empty, three would found a cluster (M23). */
export function answerWhileDamaged(): Answer {
  return wait('its data is damaged');
}

/** The copies that the next replacement deletes. A copy from another cluster is never one (M26). */
function supersededCopies<Copy extends DamagedCopy>(
  own: DamagedNode,
  copies: readonly Copy[],
): readonly Copy[] {
  return copies.filter((copy) => copy.clusterId === own.clusterId && copy.pid !== own.pid);
}

/** Whether the directory was damaged before, so recently that the node must stop instead (M27). */
export function isRepeatedDamage(
  own: DamagedNode,
  copies: readonly DamagedCopy[],
  nowMs: number,
): boolean {
  // The clock may have been set back since.
  const isRecent = ({ atMs }: DamagedCopy): boolean => Math.abs(nowMs - atMs) < REPEATED_DAMAGE_MS;
  return supersededCopies(own, copies).some(isRecent);
}

export interface AnsweringNode {
  readonly clusterId: string;
  /** The members as this node knows them, which may lag. Empty if it is not a member itself. */
  readonly members: readonly number[];
  /** The leader's roster from a linearizable read, or why that read failed. */
  readonly roster: Roster | string;
  /** Whether a node with the damaged node's id is running, for example from a copy of its volume. */
  readonly isReachable: boolean;
}

/** The answer of a node that has data. `invite` asks for an invitation that replaces `damaged`. */
export function answerToDamaged(
  damaged: DamagedNode,
  { clusterId, members, roster, isReachable }: AnsweringNode,
): DamageAnswer | { readonly kind: 'invite' } {
  const node = `node ${damaged.pid}`;
  if (clusterId !== damaged.clusterId) {
    return { kind: 'rejected', text: `it belongs to another cluster, ${clusterId}` };
  }
  if (typeof roster === 'string') return later(`it reaches no quorum: ${roster}`);
  if (roster.lastPid === 0) return later('its log lists no nodes yet');
  const logged = roster.nodes.filter(({ standing }) => standing === 'member');
  if (!logged.some((each) => each.pid === damaged.pid)) {
    return { kind: 'rejected', text: notAMember(damaged) };
  }
  // The roster keeps a removed node for a moment, and this node may not know a new one yet.
  if (!members.includes(damaged.pid)) return later(`it does not know ${node} as a member`);
  if (isReachable) return later(`${node} is still running`);
  // The leader would replace the member at the address, and not the damaged one.
  const other = logged.find((each) => each.address === damaged.address && each.pid !== damaged.pid);
  if (other !== undefined) return later(`node ${other.pid} has the address ${damaged.address}`);
  return { kind: 'invite' };
}

/** The answer has no field for its reason, so every release must keep these words. */
function notAMember({ pid: id }: DamagedNode): string {
  return `node ${id} is not a member of the cluster`;
}

function later(reason: string): DamageAnswer {
  return { kind: 'wait', text: reason };
}

export type DamageStep =
  | { readonly kind: 'join'; readonly invitation: string }
  | { readonly kind: 'wait' | 'stop'; readonly reason: string };

/** The next step of a damaged node. `answers` holds one round of answers, by address. */
export function nextStepWhileDamaged(answers: ReadonlyMap<string, DamageAnswer>): DamageStep {
  const all = [...answers];
  const invited = all.find(([, { kind }]) => kind === 'invited');
  if (invited !== undefined) return { kind: 'join', invitation: invited[1].text };
  const rejections = all.filter(([, { kind }]) => kind === 'rejected');
  const reasons = (rejections.length > 0 ? rejections : all).map(([address, answer]) => {
    return `${address}: ${answer.text}`;
  });
  return { kind: rejections.length > 0 ? 'stop' : 'wait', reason: reasons.join('; ') };
}

export type WithdrawnStep =
  | { readonly kind: 'join'; readonly invitation: string }
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'end'; readonly reason: string };

/**
 * The next step of a node that has withdrawn, and whose memory may be the last copy of a write (M32).
 * A rejection is no reason to end, unless one of the node's own members has gone on without it, and so
 * has every write. A member that this node's half has abandoned answers alike, but lacks that half's (M18).
 */
export function nextStepWhileWithdrawn(
  own: DamagedNode,
  answers: ReadonlyMap<string, DamageAnswer>,
  known: { readonly memberAddresses: readonly string[]; readonly isRepeated: boolean },
): WithdrawnStep {
  const isRemoved = known.memberAddresses.some((address) => {
    const answer = answers.get(address);
    return answer?.kind === 'rejected' && answer.text === notAMember(own);
  });
  if (isRemoved) return { kind: 'end', reason: notAMember(own) };
  if (known.isRepeated) return { kind: 'wait', reason: REPEATED_DAMAGE };
  const step = nextStepWhileDamaged(answers);
  return step.kind === 'join' ? step : { kind: 'wait', reason: step.reason };
}

/**
 * Why the result of a redemption does not allow the damaged files to move, or undefined if it does.
 * A restored cluster lacks their log, and a cluster that has abandoned the node may have been
 * abandoned by it in turn (M25).
 */
export function whyNotReplaced(
  own: DamagedNode,
  { clusterId, offer, roster }: Pick<Welcome, 'clusterId' | 'offer' | 'roster'>,
): string | undefined {
  if (clusterId !== own.clusterId) return `the invitation is from another cluster, ${clusterId}`;
  const isReplaced = offer.role === 'node' && offer.replaces === own.pid;
  if (!isReplaced) return `the invitation does not replace node ${own.pid}`;
  const isMember = roster.nodes.some((each) => each.pid === own.pid && each.standing === 'member');
  return isMember ? undefined : `node ${own.pid} is no longer a member of the cluster`;
}

export type Release<Copy> =
  | { readonly kind: 'deleteCopy'; readonly copy: Copy }
  | { readonly kind: 'mark' }
  | { readonly kind: 'deleteIfNoSpace' };

/**
 * What the node does to its files after the redemption, and before it moves them aside. Older copies
 * go first, because they free space. The mark precedes any deletion of the node's own files, which a
 * start after a crash would otherwise take for lost data.
 */
export function planRelease<Copy extends DamagedCopy>(
  own: DamagedNode,
  copies: readonly Copy[],
): readonly Release<Copy>[] {
  const older = supersededCopies(own, copies).map(
    (copy) => ({ kind: 'deleteCopy', copy }) as const,
  );
  return [...older, { kind: 'mark' }, { kind: 'deleteIfNoSpace' }];
}
