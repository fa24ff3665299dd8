/** Describes the certificate authority and its rotation. */

import { advice, elsewhere, omnikv, type Advice } from '../../core/base/advice/index.js';
import { ROTATION_WARNING_MS } from '../../core/base/limits.js';
import { nodeList } from '../../core/management/admin/diagnosis/describe-diagnosis.js';
import type { AuthorityOverview, ClusterStatus } from '../../core/management/admin/index.js';
import { authorityOf } from '../../core/management/admin/status/authority-status.js';
import type { JsonObject } from '../terminal/output.js';

const PHASES = {
  both: 'the nodes trust both authorities, and present the old one',
  switched: 'the nodes present the new authority, and reject clients of the old one',
  finished: 'no rotation is open',
};
const MAX_NAMED_NODES = 8;

export function authorityLines(
  { phase, clientsBehind }: AuthorityOverview,
  nodesBehind: readonly { readonly pid: number; readonly reason: string }[],
): string[] {
  if (phase === undefined) return ['the authority was never rotated'];
  const { name, current, next } = phase;
  return [
    `${name}: ${PHASES[name]}`,
    ...(next ? [`old: ${current.name}`, `new: ${next.name}`] : [`authority: ${current.name}`]),
    ...nodesBehind.map(({ pid, reason }) => `waiting for node ${pid}: ${reason}`),
    ...(clientsBehind.length > 0 ? [`not renewed: ${clientsBehind.join(', ')}`] : []),
  ];
}

export function nextRotationStep(overview: AuthorityOverview): Advice | undefined {
  const { phase, isReady, nodesBehind, clientsBehind } = overview;
  if (phase?.next === undefined) return undefined;
  if (!isReady)
    return advice`if the node that created the new key is lost, ${omnikv`authority rotate`} starts again`;
  if (nodesBehind.length > 0) return 'next: start, repair or remove the nodes that are awaited';
  if (phase.name === 'switched')
    return advice`next: ${omnikv`authority finish`}, or ${omnikv`authority switch --back`} if a client fails`;
  return clientsBehind.length > 0
    ? advice`next: ${elsewhere(omnikv`authority renew`)} for ${clientsBehind.join(', ')}; gateways and archivers renew by themselves`
    : advice`next: ${omnikv`authority switch`}`;
}

export function authorityToJson(overview: AuthorityOverview): JsonObject {
  const { phase, startedAtMs, isReady } = overview;
  return {
    phase: phase?.name ?? null,
    authority: phase?.current.name ?? null,
    nextAuthority: phase?.next?.name ?? null,
    startedAt: startedAtMs === undefined ? null : new Date(startedAtMs).toISOString(),
    isReady,
    waitingNodes: overview.nodesBehind,
    waitingClients: overview.clientsBehind,
    formerKeyHolders: overview.formerKeyHolders,
    formerNextKeyHolders: overview.formerNextKeyHolders,
  };
}

/** The warning about former nodes that can still act as a node, if there are any. */
export function keyHolderNotes(
  current: readonly number[],
  next: readonly number[] | undefined,
): Advice[] {
  const subject = (pids: readonly number[]): string => {
    if (pids.length > MAX_NAMED_NODES) return `${pids.length} former nodes`;
    return `former ${nodeList(pids)}`;
  };
  if (next !== undefined && next.length > 0) {
    return [
      `${subject(next)} may have the new authority's key too; finish this rotation, and then rotate again`,
    ];
  }
  if (current.length === 0) return [];
  const remedy = next === undefined ? omnikv`authority rotate` : 'finishing the open rotation';
  return [
    advice`${subject(current)} had the authority's key, with which a host can act as any node; ${remedy} retires it`,
  ];
}

/** The notes of `status`. They say nothing about whether the cluster serves. */
export function authorityNotes(status: ClusterStatus, nowMs: number): Advice[] {
  const { formerKeyHolders = [], rotation } = authorityOf(status) ?? {};
  const ageMs = nowMs - (rotation?.startedAtMs ?? nowMs);
  const days = Math.floor(ageMs / 86_400_000);
  return [
    ...keyHolderNotes(formerKeyHolders, rotation?.formerKeyHolders),
    ...(ageMs >= ROTATION_WARNING_MS
      ? [
          advice`a rotation of the authority began ${days} days ago, and the old key still works; ${omnikv`authority`} shows the next step`,
        ]
      : []),
    ...status.nodes.flatMap(({ pid, status: node }) => {
      const problem = node?.authority?.problem;
      return problem === undefined
        ? []
        : `node ${pid} holds up the rotation of the authority: ${problem}`;
    }),
  ];
}
